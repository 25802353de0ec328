package org.keelfs.schema;

import org.keelfs.model.ErasureCode;
import org.keelfs.model.Stripes;

/**
 * The properties of an erasure-coded chunk (pack) that are chosen by the process that creates it.
 *
 * @param streamSectors size in sectors after compression, including the index
 * @param dataSectors number of sectors of the chunk that hold data
 * @param wrappedKey the data key, wrapped by the volume's master key; must not be modified
 * @param fingerprint 32 bytes by which identical chunks find this pack; empty without deduplication
 */
public record PackForm(
        ErasureCode code,
        int streamSectors,
        int dataSectors,
        byte[] wrappedKey,
        byte[] fingerprint) {
    /** Sectors of the index at the end of the stream. */
    public static final int INDEX_SECTORS = 2;

    public Stripes stripes() {
        return new Stripes(code, streamSectors);
    }

    /** Sectors of all fragments together. */
    public long storedSectors() {
        return (long) code.fragments() * stripes().fragmentSectors();
    }

    /** Whether a chunk of this many sectors can have this form. */
    public boolean fits(int chunkSectors) {
        return dataSectors >= 0
                && dataSectors <= chunkSectors
                && streamSectors >= INDEX_SECTORS
                && streamSectors <= dataSectors + INDEX_SECTORS;
    }

    public PackForm withFingerprint(byte[] other) {
        return new PackForm(code, streamSectors, dataSectors, wrappedKey, other);
    }
}
