package org.keelfs.security.capability;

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

    private CapabilityRights() {}
}
