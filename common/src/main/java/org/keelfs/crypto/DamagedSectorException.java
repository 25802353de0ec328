package org.keelfs.crypto;

/**
 * Thrown when a stored sector differs from what was written. The reader then fetches the sector
 * from another replica.
 */
public final class DamagedSectorException extends Exception {
    private static final long serialVersionUID = 1L;

    /**
     * @param sector index in the chunk
     */
    public DamagedSectorException(int sector) {
        super("sector " + sector + " fails its authentication tag", null, false, false);
    }
}
