package org.keelfs.security.capability;

import org.keelfs.register.RegisterRequest;

/** The permission bits of {@code Capability.rights}. */
public final class CapabilityPermissions {
    /** Allows READ, PROBE and STAMPS. */
    public static final int READ = 1;

    /** Allows WRITE. */
    public static final int WRITE = 2;

    /**
     * Allows PROMISE, STAMPS, FETCH, STAGE, INSTALL and repairs. Its holder chooses the final
     * contents of the chunk.
     */
    public static final int SEAL = 4;

    /**
     * Permission to heal. A storage node gets it only for epoch 0, a pseudo-epoch that is read-only
     * and never becomes stale. No other permission is valid in that epoch.
     */
    public static final int HEAL = 8;

    /**
     * Allows writing each sector of a fragment once, by a WRITE of data with the fragment's single
     * timestamp.
     */
    public static final int FILL = 16;

    /**
     * The permissions that a storage node has on other nodes in any epoch but 0. They exclude SEAL,
     * because the node and one such peer would form a majority.
     */
    public static final int OF_PEER = READ;

    private CapabilityPermissions() {}

    /** Returns the mask of permissions of which any one allows this request. */
    public static int allowing(RegisterRequest request) {
        return switch (request) {
            case RegisterRequest.Read _ -> READ;
            case RegisterRequest.Probe _ -> READ | WRITE;
            // SEAL allows a repair, because a client that may seal decides the contents anyway.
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
