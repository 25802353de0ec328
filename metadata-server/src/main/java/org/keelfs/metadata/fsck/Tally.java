package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A compact counter of references to sequentially allocated ids. Nearly all ids have zero or one
 * reference, which takes one bit each, or 12 MB for 100 million. Counts up to 255 take a byte each.
 */
final class Tally {
    private static final int PAGE_BITS = 16;

    /** For each page the binary digits of its counts, the lowest digit first. */
    private final Map<Long, List<BitSet>> pages = new HashMap<>();

    void add(long number) {
        List<BitSet> digits = pages.computeIfAbsent(number >>> PAGE_BITS, _ -> new ArrayList<>());
        boolean carry = true;
        for (int i = 0; carry; i++) {
            if (i == digits.size()) {
                digits.add(new BitSet());
            }
            carry = digits.get(i).get(inPage(number));
            digits.get(i).flip(inPage(number));
        }
    }

    int of(long number) {
        int count = 0;
        for (BitSet digit : pages.getOrDefault(number >>> PAGE_BITS, List.of()).reversed()) {
            count = 2 * count + (digit.get(inPage(number)) ? 1 : 0);
        }
        return count;
    }

    private static int inPage(long number) {
        return (int) (number & ((1 << PAGE_BITS) - 1));
    }
}
