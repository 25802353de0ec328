package org.keelfs.node.store;

import java.nio.ByteBuffer;

/**
 * A compact encoding of runs with their locations, for SHARE and MERGE records. Each word is stored
 * as its difference from the corresponding word of the previous run, as a zigzag varint. A chunk
 * that was written at random takes about 12 bytes for each sector, and never more than 50.
 */
final class PackedRuns {
    private static final int DIGIT_BITS = 7;
    private static final int MORE = 1 << DIGIT_BITS;

    private PackedRuns() {}

    static int bytes(long[] words) {
        int bytes = 0;
        for (int at = 0; at < words.length; at++) {
            bytes +=
                    Math.ceilDiv(
                            Long.SIZE - Long.numberOfLeadingZeros(difference(words, at) | 1),
                            DIGIT_BITS);
        }
        return bytes;
    }

    static void encode(long[] words, ByteBuffer out) {
        for (int at = 0; at < words.length; at++) {
            long rest = difference(words, at);
            for (; rest >>> DIGIT_BITS != 0; rest >>>= DIGIT_BITS) {
                out.put((byte) (rest | MORE));
            }
            out.put((byte) rest);
        }
    }

    /** Decodes runs. The caller must have verified the checksum of the bytes. */
    static long[] decode(ByteBuffer in, int runCount) {
        long[] words = new long[runCount * RunWords.WORDS];
        for (int at = 0; at < words.length; at++) {
            long zigzag = 0;
            int shift = 0;
            byte digit;
            do {
                digit = in.get();
                zigzag |= (long) (digit & (MORE - 1)) << shift;
                shift += DIGIT_BITS;
            } while (digit < 0);
            words[at] = turned(before(words, at) + ((zigzag >>> 1) ^ -(zigzag & 1)), at);
        }
        return words;
    }

    private static long difference(long[] words, int at) {
        long difference = turned(words[at], at) - before(words, at);
        return (difference << 1) ^ (difference >> (Long.SIZE - 1));
    }

    private static long before(long[] words, int at) {
        return at < RunWords.WORDS ? 0 : turned(words[at - RunWords.WORDS], at);
    }

    /**
     * Swaps the halves of word 0 to keep the difference small, because neighbouring runs differ in
     * the first sector, and less often in the count.
     */
    private static long turned(long word, int at) {
        return at % RunWords.WORDS == 0 ? Long.rotateLeft(word, Integer.SIZE) : word;
    }
}
