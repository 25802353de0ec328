package org.keelfs.security.capability;

import org.keelfs.register.RegisterRequest;

/** Bits of {@code Capability.rights}. */
public final class CapabilityRights {
    /** Allows READ, PROBE and STAMPS. */
    public static final int READ = 1;

    /** Allows WRITE. */
    public static final int WRITE = 2;

    /**
     * Allows PROMISE, STAMPS, FETCH, STAGE, INSTALL and repairs. A sealer decides the contents of
     * the chunk.
     */
    public static final int SEAL = 4;

    /**
     * Rights for healing. A node gets them only in the epoch 0, in which they change nothing. Only
     * they allow the epoch 0, which no later epoch ends.
     */
    public static final int HEAL = 8;

    /**
     * Allows to write each sector of a fragment once: a WRITE of bytes with the fragment's one
     * timestamp.
     */
    public static final int FILL = 16;

    /**
     * What a node gets at its peers in a real epoch. With SEAL for one peer, the two would be a
     * majority.
     */
    public static final int OF_PEER = READ;

    private CapabilityRights() {}

    /** The rights of which each one allows this request. */
    public static int allowing(RegisterRequest request) {
        return switch (request) {
            case RegisterRequest.Read _ -> READ;
            case RegisterRequest.Probe _ -> READ | WRITE;
            // The client that may seal decides the values anyway.
            case RegisterRequest.Write write -> write.repair() ? WRITE | SEAL : WRITE;
            case RegisterRequest.Stamps _ -> READ | SEAL | HEAL;
            case RegisterRequest.Promise _,
                    RegisterRequest.Fetch _,
                    RegisterRequest.Stage _,
                    RegisterRequest.Install _ ->
                    SEAL | HEAL;
        };
    }
}
