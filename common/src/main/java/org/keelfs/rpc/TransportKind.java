package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;

/** The protocol of the connections that a process makes. A port for clients accepts both. */
public enum TransportKind {
    TCP,
    QUIC;

    /** The kind with this name in lower case, or null. */
    public static @Nullable TransportKind named(String name) {
        return switch (name) {
            case "tcp" -> TCP;
            case "quic" -> QUIC;
            default -> null;
        };
    }
}
