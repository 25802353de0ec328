package org.keelfs.rpc;

/** The protocol of the connections that a process makes. A port for clients accepts both. */
public enum TransportKind {
    TCP,
    QUIC
}
