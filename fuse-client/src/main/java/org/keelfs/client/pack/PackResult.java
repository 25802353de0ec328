package org.keelfs.client.pack;

/**
 * The result of packing one chunk.
 *
 * @param dataBytes size of the data sectors that this call packed
 * @param storedBytes size of the fragments that this call wrote
 */
public record PackResult(Fate fate, long dataBytes, long storedBytes) {
    /** What has happened to the chunk. */
    public enum Fate {
        /** It has a new pack. */
        PACKED,
        /** It shares the pack of an equal chunk. */
        DEDUPLICATED,
        /** It was packed before. */
        ALREADY_PACKED,
        /** It was packed before, and its pack now moves to another disk class. */
        RECLASSIFIED,
        /** It has too little data, or does not exist. */
        TOO_SMALL
    }

    static PackResult unchanged(Fate fate) {
        return new PackResult(fate, 0, 0);
    }
}
