package org.keelfs.client.restart;

import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.LongBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;

/**
 * A set of {@link Fact}s in memory that outlives the process of a mount. Each part of the mount
 * records a fact before it sends the reply or the call that depends on it, so that a successor
 * finds the fact no matter when this process is killed. An update is atomic, and takes no system
 * call. Guarded by its own monitor, under which no other lock is taken.
 */
public final class MountRecord {
    /** For a client that has no successor. It records nothing. */
    public static final MountRecord NONE = new MountRecord(null);

    /** What an earlier process has recorded. */
    public record Facts(List<Fact> all) {
        /** The facts of one kind. */
        public <T extends Fact> Stream<T> of(Class<T> kind) {
            return all.stream().filter(kind::isInstance).map(kind::cast);
        }
    }

    /** A place for one fact at a time. It is cheaper than {@link #add} and {@link #remove}. */
    public final class Cell {
        /** The first slot of the fact, or 0. Written under the record's monitor. */
        private volatile int slot;

        private Cell() {}

        /** Replaces the fact. Does nothing before the record is {@link #take taken}. */
        public void set(Fact fact) {
            if (memory == null) {
                return;
            }
            long[] encoded = FactCodec.encode(fact);
            synchronized (MountRecord.this) {
                if (slots != null) {
                    slots.end(slot);
                    slot = slots.begin(encoded);
                    commitIfDue();
                }
            }
        }

        /** Removes the fact, if there is one. */
        public void clear() {
            if (slot == 0) {
                return;
            }
            synchronized (MountRecord.this) {
                if (slots != null) {
                    slots.end(slot);
                    slot = 0;
                    commitIfDue();
                }
            }
        }
    }

    private final @Nullable SharedMemory memory;
    private final Map<Fact, Cell> cells = new HashMap<>();

    /** Null until this process is the only writer. */
    private @Nullable Slots slots;

    /** The number of changes in progress. A takeover counts as one. */
    private int depth;

    /** Creates a record that ignores all updates before {@link #take}. */
    public MountRecord(@Nullable SharedMemory memory) {
        this.memory = memory;
    }

    /** False for {@link #NONE}, so that callers can skip the work of building facts. */
    public boolean isKept() {
        return memory != null;
    }

    /** The memory for the data cache, which belongs to the same state as the facts. */
    public SharedPages pages() {
        return new SharedPages(memory == null ? new PrivateMemory() : memory, this);
    }

    private SharedMemory memory() {
        Invariant.check(memory != null, "a record without memory is read");
        return memory;
    }

    private LongBuffer header() {
        try {
            return memory().words(Slots.FIRST_WORDS);
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot read the mount's record: " + e, e);
        }
    }

    /**
     * The process, the identity and the session of the mount, while another process may still serve
     * it.
     */
    public synchronized Facts peek() throws IOException {
        return new Facts(
                new Slots(memory())
                        .heads()
                        .filter(FactCodec::isOfMount)
                        .flatMap(FactCodec::decode)
                        .toList());
    }

    /**
     * Makes this process the only writer, and returns the facts of its predecessor, which must have
     * exited. No update takes effect before {@link #forgetInherited}, so if this process is killed
     * until then, the next one finds the same facts.
     *
     * @throws FsException if the record is incomplete or damaged
     */
    public synchronized Facts take() throws IOException {
        var taken = new Slots(memory());
        FsException.require(taken.isComplete(), Errno.ENOSPC, "the mount's record is incomplete");
        try {
            var facts = new Facts(taken.recover().stream().flatMap(FactCodec::decode).toList());
            slots = taken;
            depth = 1;
            return facts;
        } catch (RuntimeException e) {
            throw new FsException(Errno.EINVAL, "the mount's record is damaged: " + e, e);
        }
    }

    /** Replaces the facts that {@link #take} has returned by those that were recorded since. */
    public synchronized void forgetInherited() {
        depth--;
        commitIfDue();
    }

    /** Runs updates that a successor sees all or none of. They must take no other lock. */
    public void change(Runnable updates) {
        if (memory == null) {
            updates.run();
            return;
        }
        synchronized (this) {
            depth++;
            try {
                updates.run();
            } finally {
                depth--;
                commitIfDue();
            }
        }
    }

    private void commitIfDue() {
        if (depth == 0 && slots != null) {
            slots.commit();
        }
    }

    /** Returns an empty cell. */
    public Cell cell() {
        return new Cell();
    }

    /** Adds a fact, unless the record has it. */
    public void add(Fact fact) {
        if (memory == null) {
            return;
        }
        synchronized (this) {
            if (slots != null && !cells.containsKey(fact)) {
                var cell = new Cell();
                cell.set(fact);
                cells.put(fact, cell);
            }
        }
    }

    /** Removes a fact that was {@link #add added}, if the record has it. */
    public void remove(Fact fact) {
        if (memory == null) {
            return;
        }
        synchronized (this) {
            if (cells.remove(fact) instanceof Cell cell) {
                cell.clear();
            }
        }
    }

    /** Replaces one version of a fact with the next. */
    public void replace(@Nullable Fact old, Fact next) {
        change(
                () -> {
                    if (old != null) {
                        remove(old);
                    }
                    add(next);
                });
    }

    /** Whether every fact so far has found memory. */
    public synchronized boolean isComplete() {
        return slots != null && slots.isComplete();
    }

    /** Counts a takeover, and returns how many have begun since one last {@link #onSettled}. */
    public synchronized long countTakeover() {
        LongBuffer header = header();
        header.put(Slots.TAKEOVERS, header.get(Slots.TAKEOVERS) + 1);
        return header.get(Slots.TAKEOVERS);
    }

    /** This process has served the state that it inherited, so that state is not what crashes. */
    public synchronized void onSettled() {
        header().put(Slots.TAKEOVERS, 0);
    }

    synchronized int slabs() {
        return memory == null ? 0 : (int) header().get(Slots.SLABS);
    }

    synchronized void onSlabs(int count) {
        if (memory != null && count > slabs()) {
            header().put(Slots.SLABS, count);
            VarHandle.storeStoreFence();
        }
    }

    /** Returns a copy of the facts, without the pages, for {@link #load}. */
    public synchronized long[] copy() throws IOException {
        return new Slots(memory()).copy();
    }

    /** Fills a record that was never used with a {@link #copy}. */
    public synchronized void load(long[] copy) throws IOException {
        memory().words(copy.length).put(0, copy);
    }
}
