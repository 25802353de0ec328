package org.keelfs.client.restart;

import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.LongBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.keelfs.base.Invariant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the encoded facts of a {@link MountRecord} in slots of eight 64-bit words, and makes each
 * change of them atomic against a kill. The next release reads this layout. Guarded by the record.
 *
 * <p>The first word of a slot is 0 while the slot is free. Otherwise it has the kind of the fact,
 * two flags, and the number of the change that has begun or ended the fact. A change takes effect
 * with the single store of its number into slot 0, the header. A fact of more than eight words
 * continues in further slots, each of which the last word of the previous one names.
 */
final class Slots {
    private static final Logger LOG = LoggerFactory.getLogger(Slots.class);

    private static final int WORDS = 8;

    /** 64 KiB. The size doubles whenever all slots are in use. */
    static final int FIRST_WORDS = 1_024 * WORDS;

    // The words of the header. A record of 0.3.0 has only the first.
    private static final int INCOMPLETE = 0;
    private static final int COMMITTED = 1;
    private static final int SIZE = 2;
    static final int SLABS = 3;
    static final int TAKEOVERS = 4;

    // The parts of a slot's first word.
    private static final long KIND = 0xFF;
    private static final long ENDED = 0x100;
    private static final long CONTINUES = 0x200;
    private static final int CHANGE_SHIFT = 10;

    private static final int NEXT = WORDS - 1;
    private static final int PART_WORDS = WORDS - 2;

    /** A stack of slot numbers. */
    private static final class Numbers {
        int[] all = new int[16];
        int count;

        void push(int slot) {
            if (count == all.length) {
                all = Arrays.copyOf(all, 2 * count);
            }
            all[count++] = slot;
        }
    }

    private final SharedMemory memory;
    private final Numbers free = new Numbers();
    private final Numbers ended = new Numbers();
    private LongBuffer words;

    /** The number of the change in progress. */
    private long change;

    Slots(SharedMemory memory) throws IOException {
        this.memory = memory;
        this.words = memory.words(FIRST_WORDS);
        this.words = memory.words(Math.max(FIRST_WORDS, Math.toIntExact(words.get(SIZE))));
        this.change = words.get(COMMITTED) + 1;
    }

    boolean isComplete() {
        return words.get(INCOMPLETE) == 0;
    }

    /** The facts that fit into one slot, including those of a change in progress. */
    Stream<long[]> heads() {
        return IntStream.range(1, words.capacity() / WORDS)
                .filter(slot -> (words.get(slot * WORDS) & CONTINUES) == 0)
                .mapToObj(this::read);
    }

    /** Undoes the change that a kill has interrupted, and begins one that ends all facts. */
    List<long[]> recover() {
        var facts = new ArrayList<long[]>();
        var used = new BitSet();
        words.put(SIZE, words.capacity());
        for (int slot = 1; slot < words.capacity() / WORDS; slot++) {
            long head = words.get(slot * WORDS);
            boolean isCommitted = head >>> CHANGE_SHIFT < change;
            if (head != 0 && isCommitted == ((head & ENDED) == 0)) {
                facts.add(read(slot));
                end(slot);
                for (int part = slot; part != 0; part = next(slot, part)) {
                    used.set(part);
                }
            } else {
                words.put(slot * WORDS, 0);
            }
        }
        for (int slot = words.capacity() / WORDS - 1; slot > 0; slot--) {
            if (!used.get(slot)) {
                free.push(slot);
            }
        }
        return facts;
    }

    private int next(int first, int part) {
        return (words.get(first * WORDS) & CONTINUES) == 0
                ? 0
                : (int) words.get(part * WORDS + NEXT);
    }

    private long[] read(int slot) {
        long head = words.get(slot * WORDS);
        var fact = new long[WORDS];
        if ((head & CONTINUES) == 0) {
            words.get(slot * WORDS, fact);
        } else {
            int length = 1;
            for (int part = slot; part != 0; part = next(slot, part), length += PART_WORDS) {
                Invariant.check(length < words.capacity(), "the slots of a fact form a cycle");
                fact =
                        fact.length < length + PART_WORDS
                                ? Arrays.copyOf(fact, 2 * fact.length)
                                : fact;
                words.get(part * WORDS + 1, fact, length, PART_WORDS);
            }
        }
        fact[0] = head & KIND;
        return fact;
    }

    /** Adds a fact to the change in progress. Returns its slot, or 0 if memory is short. */
    int begin(long[] fact) {
        int parts = fact.length <= WORDS ? 1 : Math.ceilDiv(fact.length - 1, PART_WORDS);
        while (free.count < parts) {
            if (!tryGrow()) {
                return 0;
            }
        }
        int slot = 0;
        if (fact.length <= WORDS) {
            slot = free.all[--free.count];
            words.put(slot * WORDS + 1, fact, 1, fact.length - 1);
        } else {
            for (int from = 1 + (parts - 1) * PART_WORDS; from > 0; from -= PART_WORDS) {
                int part = free.all[--free.count];
                words.put(part * WORDS + 1, fact, from, Math.min(PART_WORDS, fact.length - from));
                words.put(part * WORDS + NEXT, slot);
                slot = part;
            }
        }
        words.put(slot * WORDS, change << CHANGE_SHIFT | (parts > 1 ? CONTINUES : 0) | fact[0]);
        return slot;
    }

    private boolean tryGrow() {
        if (!isComplete()) {
            return false;
        }
        int before = words.capacity();
        try {
            words = memory.words(2 * before);
        } catch (IOException e) {
            words.put(INCOMPLETE, 1);
            LOG.error(
                    "This mount can no longer be restarted, and will not survive a crash: its record cannot grow: {}",
                    e.getMessage());
            return false;
        }
        words.put(SIZE, words.capacity());
        for (int slot = words.capacity() / WORDS - 1; slot >= before / WORDS; slot--) {
            free.push(slot);
        }
        return true;
    }

    /** Removes the fact in this slot with the change in progress. Slot 0 stands for none. */
    void end(int slot) {
        if (slot == 0) {
            return;
        }
        long head = words.get(slot * WORDS);
        if (head >>> CHANGE_SHIFT == change && (head & ENDED) == 0) {
            release(slot);
        } else {
            words.put(slot * WORDS, change << CHANGE_SHIFT | ENDED | (head & (CONTINUES | KIND)));
            ended.push(slot);
        }
    }

    private void release(int slot) {
        for (int part = slot; part != 0; part = next(slot, part)) {
            free.push(part);
        }
        words.put(slot * WORDS, 0);
    }

    /** Makes the change in progress take effect. */
    void commit() {
        VarHandle.storeStoreFence();
        words.put(COMMITTED, change++);
        VarHandle.storeStoreFence();
        while (ended.count > 0) {
            release(ended.all[--ended.count]);
        }
    }

    long[] copy() {
        var copy = new long[words.capacity()];
        words.get(0, copy);
        copy[SIZE] = copy.length;
        copy[SLABS] = 0;
        return copy;
    }
}
