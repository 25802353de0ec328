package org.keelfs.client.lease;

import org.keelfs.lease.LeaseMode;
import org.keelfs.wire.proto.MetadataProto;

/** Converts lease modes to and from their wire representation. */
public final class WireModes {
    private WireModes() {}

    static MetadataProto.LeaseMode toWire(LeaseMode mode) {
        return switch (mode) {
            case NONE -> MetadataProto.LeaseMode.NONE;
            case PERMISSIONS -> MetadataProto.LeaseMode.PERMISSIONS;
            case DIRECT -> MetadataProto.LeaseMode.DIRECT;
            case READ -> MetadataProto.LeaseMode.READ;
            case WRITE -> MetadataProto.LeaseMode.WRITE;
        };
    }

    public static LeaseMode fromWire(MetadataProto.LeaseMode mode) {
        return switch (mode) {
            case PERMISSIONS -> LeaseMode.PERMISSIONS;
            case DIRECT -> LeaseMode.DIRECT;
            case READ -> LeaseMode.READ;
            case WRITE -> LeaseMode.WRITE;
            case NONE, UNRECOGNIZED -> LeaseMode.NONE;
        };
    }
}
