package org.keelfs.base;

/** Formats a host and a port as {@code host:port}. */
public final class Endpoints {
    private Endpoints() {}

    /** Formats an endpoint as in a URL, with an IPv6 address in brackets (RFC 3986). */
    public static String of(String host, int port) {
        return of(host, Integer.toString(port));
    }

    /** Formats an endpoint whose port is text from a configuration file. */
    public static String of(String host, String port) {
        return (host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host) + ":" + port;
    }
}
