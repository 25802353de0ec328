package org.keelfs.base;

/** Writes a host and a port as one word. */
public final class Endpoints {
    private Endpoints() {}

    /** As in a URL: an IPv6 address stands in brackets (RFC 3986). */
    public static String of(String host, int port) {
        return of(host, Integer.toString(port));
    }

    /** The same with a port from a configuration file. */
    public static String of(String host, String port) {
        return (host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host) + ":" + port;
    }
}
