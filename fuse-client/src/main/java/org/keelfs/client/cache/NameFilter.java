package org.keelfs.client.cache;

import java.util.BitSet;
import org.keelfs.model.Name;

/**
 * Recognizes most names that are absent from a directory, without caching its entries. It is a
 * Bloom filter [1] with two bits per name, so for a directory with a million names it fails to
 * recognize one absent name in 70. Guarded by itself.
 *
 * <p>[1] Bloom: Space/time trade-offs in hash coding with allowable errors, 1970.
 */
final class NameFilter {
    private static final int BITS = 1 << 24;

    /** A filter takes as much memory as this many cached entries. */
    static final int ENTRIES = BITS / 8 / 250;

    private final BitSet bits = new BitSet(BITS);

    synchronized void add(Name name) {
        long hash = hash(name);
        bits.set(first(hash));
        bits.set(second(hash));
    }

    /** Returns false only if this name was never added. */
    synchronized boolean mayHave(Name name) {
        long hash = hash(name);
        return bits.get(first(hash)) && bits.get(second(hash));
    }

    /** FNV-1a, then the finalizer of MurmurHash3, as short names differ in few bits. */
    private static long hash(Name name) {
        long hash = 0xcbf29ce484222325L;
        for (byte b : name.bytes()) {
            hash = (hash ^ (b & 0xff)) * 0x100000001b3L;
        }
        hash = (hash ^ (hash >>> 33)) * 0xff51afd7ed558ccdL;
        hash = (hash ^ (hash >>> 33)) * 0xc4ceb9fe1a85ec53L;
        return hash ^ (hash >>> 33);
    }

    private static int first(long hash) {
        return (int) hash & (BITS - 1);
    }

    private static int second(long hash) {
        return (int) (hash >>> 32) & (BITS - 1);
    }
}
