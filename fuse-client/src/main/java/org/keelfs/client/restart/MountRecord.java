package org.keelfs.client.restart;

import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.LongBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A set of {@link Fact}s in memory that outlives the process of a mount. Each part of the mount
 * adds a fact before it sends the reply that depends on it, so that a successor finds the fact no
 * matter when this process is killed. Updating the set takes no system call. Guarded by its own
 * monitor, under which no other lock is taken.
 *
 * <p>The memory is an array of slots of eight 64-bit words, in the byte order of the host. The
 * first word of a slot is 0 while the slot is free, and is written last. A nonzero first word in
 * slot 0 means that the record is incomplete, because there was no memory for a fact.
 */
public final class MountRecord {
    private static final Logger LOG = LoggerFactory.getLogger(MountRecord.class);

    /** For a client that has no successor. It records nothing. */
    public static final MountRecord NONE = new MountRecord(null);

    private static final int SLOT_WORDS = 8;

    /** 64 KiB. The size doubles whenever all slots are in use. */
    private static final int FIRST_SLOTS = 1_024;

    /** The memory that the processes of one mount share. */
    public interface Memory {
        /**
         * Returns all of the memory, after extending it with zeros to at least this many words.
         *
         * @throws IOException if it cannot be extended
         */
        LongBuffer map(int wordsMin) throws IOException;
    }

    /**
     * What an earlier process has recorded. A fact may appear twice, or in two versions.
     *
     * @param isComplete false if that process could not record some fact
     */
    public record Facts(List<Fact> all, boolean isComplete) {
        /** The facts of one kind. */
        public <T extends Fact> Stream<T> of(Class<T> kind) {
            return all.stream().filter(kind::isInstance).map(kind::cast);
        }
    }

    private final @Nullable Memory memory;
    private final Map<Fact, Integer> slots = new HashMap<>();
    private final BitSet used = new BitSet();
    private final BitSet inherited = new BitSet();
    private LongBuffer words = LongBuffer.allocate(0);

    /** No slot below this one is free. */
    private int firstFree = 1;

    /** Creates a record that must not be changed before {@link #take}. */
    public MountRecord(@Nullable Memory memory) {
        this.memory = memory;
    }

    /** False for {@link #NONE}, so that callers can skip the work of building facts. */
    public boolean isKept() {
        return memory != null;
    }

    /**
     * Reads the facts of a process that may still be running. Only those that it does not change in
     * the meantime are reliable.
     */
    public synchronized Facts peek() throws IOException {
        LongBuffer all = map(FIRST_SLOTS);
        var facts = new ArrayList<Fact>();
        var slot = new long[SLOT_WORDS];
        for (int at = SLOT_WORDS; at < all.capacity(); at += SLOT_WORDS) {
            all.get(at, slot);
            if (slot[0] != 0) {
                facts.add(FactCodec.decode(slot));
            }
        }
        return new Facts(facts, all.get(0) == 0);
    }

    private LongBuffer map(int slotsMin) throws IOException {
        Invariant.check(memory != null, "a record without memory is read");
        return memory.map(slotsMin * SLOT_WORDS);
    }

    /**
     * Makes this process the only writer, and returns the facts of its predecessor, which must have
     * exited. They stay in the memory until {@link #forgetInherited}, in case this process is
     * killed before it has added its own.
     */
    public synchronized Facts take() throws IOException {
        words = map(FIRST_SLOTS);
        for (int slot = 1; slot * SLOT_WORDS < words.capacity(); slot++) {
            inherited.set(slot, words.get(slot * SLOT_WORDS) != 0);
        }
        used.or(inherited);
        return peek();
    }

    /** Removes the facts that {@link #take} has returned, apart from those added again since. */
    public synchronized void forgetInherited() {
        inherited.stream().forEach(this::free);
        inherited.clear();
    }

    /** Adds a fact, unless the record has it. If memory is short, the record becomes incomplete. */
    public void add(Fact fact) {
        if (memory == null) {
            return;
        }
        synchronized (this) {
            Invariant.check(words.capacity() > 0, "a fact is added before the record is taken");
            int slot = used.nextClearBit(firstFree);
            if (slots.containsKey(fact) || !tryReach(slot)) {
                return;
            }
            long[] encoded = FactCodec.encode(fact);
            words.put(slot * SLOT_WORDS + 1, encoded, 1, encoded.length - 1);
            VarHandle.storeStoreFence();
            words.put(slot * SLOT_WORDS, encoded[0]);
            VarHandle.storeStoreFence();
            used.set(slot);
            firstFree = slot + 1;
            slots.put(fact, slot);
        }
    }

    private boolean tryReach(int slot) {
        if (slot * SLOT_WORDS >= words.capacity() && words.get(0) == 0) {
            try {
                words = map(2 * slot);
            } catch (IOException e) {
                words.put(0, 1);
                LOG.error(
                        "This mount can no longer be restarted, and will not survive a crash: its record cannot grow: {}",
                        e.getMessage());
            }
        }
        return slot * SLOT_WORDS < words.capacity();
    }

    /** Removes a fact, if the record has it. */
    public void remove(Fact fact) {
        if (memory == null) {
            return;
        }
        synchronized (this) {
            if (slots.remove(fact) instanceof Integer slot) {
                free(slot);
            }
        }
    }

    /** Replaces one version of a fact with the next, so that at no time the record lacks both. */
    public void replace(@Nullable Fact old, Fact next) {
        add(next);
        if (old != null && !old.equals(next)) {
            remove(old);
        }
    }

    private void free(int slot) {
        words.put(slot * SLOT_WORDS, 0);
        VarHandle.storeStoreFence();
        used.clear(slot);
        firstFree = Math.min(firstFree, slot);
    }

    /** Whether every fact so far has found a slot. */
    public synchronized boolean isComplete() {
        return words.capacity() > 0 && words.get(0) == 0;
    }
}
