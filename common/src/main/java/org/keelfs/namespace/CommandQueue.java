package org.keelfs.namespace;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.InodeId;
import org.keelfs.schema.QuotaRow;

/**
 * The write-back queue of a mount's namespace commands. These commands have already been reported
 * as complete to applications, but the server has not yet received them. They form one sequence and
 * are sent in order, one batch at a time, so a crash of the mount loses a suffix and never a
 * command in the middle (DESIGN, "Metadata operations"). Confined to its driver's lock.
 *
 * <p>A command waits only for the metadata server, so full or unreachable storage nodes never delay
 * a namespace change.
 *
 * @param <P> what the driver sends for a command
 */
public final class CommandQueue<P> {
    /**
     * Maximum number of commands in a batch; the server refuses more. This way one log record
     * delays other work by some ten milliseconds at most.
     */
    public static final int BATCH_COMMANDS_MAX = 1024;

    /** Maximum size of a batch. A batch and its replies stay far below the size of a frame. */
    public static final int BATCH_BYTES_MAX = 256 * 1024;

    /** With this many commands a batch is sent at once. */
    static final int BIG_COMMANDS = 256;

    /**
     * Maximum number of queued commands, about 1 KiB each. Beyond this limit, applications block.
     */
    public static final int COMMANDS_MAX = (int) QuotaRow.MOUNT_ALLOWANCE.files();

    /**
     * Maximum size of the queued commands. Extended attributes and symlink targets make some
     * commands large.
     */
    static final long BYTES_MAX = 8L << 20;

    /**
     * Age at which a command is sent. Long enough to collect a batch, and short compared with the 5
     * s that DESIGN promises.
     */
    static final long AGE_NS = 200_000_000L;

    /**
     * A command that has completed locally but has not been acknowledged by the server.
     *
     * @param number its position in the sequence, from 1
     * @param payload for the driver
     * @param expected the outcome that the server must return
     * @param touched inodes that the command changed or that its outcome depends on
     * @param truncated number of the inode that the command truncates, or null
     * @param bytes approximate size in a message
     * @param sinceNs time of the reply to the application
     */
    public record Item<P>(
            long number,
            P payload,
            CommandOutcome expected,
            List<InodeId> touched,
            @Nullable InodeId truncated,
            int bytes,
            long sinceNs) {}

    /** The next commands to send, in order. */
    public record Batch<P>(List<Item<P>> items) {}

    private final ArrayDeque<Item<P>> waiting = new ArrayDeque<>();

    /** For each inode, the last unacknowledged command that touches it. */
    private final Map<InodeId, Long> lastTouching = new LinkedHashMap<>();

    /** For each inode, the last unacknowledged command that truncates it. */
    private final Map<InodeId, Long> lastTruncation = new LinkedHashMap<>();

    private @Nullable Batch<P> inFlight;
    private long lastNumber;
    private long answered;
    private long wanted;
    private long waitingBytes;

    /** Appends a command and returns its number. */
    public long add(
            P payload,
            CommandOutcome expected,
            List<InodeId> touched,
            @Nullable InodeId truncated,
            int bytes,
            long nowNs) {
        long number = ++lastNumber;
        waiting.add(new Item<>(number, payload, expected, touched, truncated, bytes, nowNs));
        waitingBytes += bytes;
        for (InodeId inode : touched) {
            lastTouching.put(inode, number);
        }
        if (truncated != null) {
            lastTruncation.put(truncated, number);
        }
        return number;
    }

    /** Returns whether the next command has to wait for space in the queue. */
    public boolean isFull() {
        return waiting.size() >= COMMANDS_MAX || waitingBytes >= BYTES_MAX;
    }

    /** Number of the last command, or 0 before the first. */
    public long lastNumber() {
        return lastNumber;
    }

    /** Returns the number up to which all commands are acknowledged or lost. */
    public long answered() {
        return answered;
    }

    public boolean isEmpty() {
        return answered == lastNumber;
    }

    /** Returns the number of the last unacknowledged command that touches the inode, or 0. */
    public long lastTouching(InodeId inode) {
        return lastTouching.getOrDefault(inode, 0L);
    }

    /** Returns the unacknowledged commands, in order. */
    public List<Item<P>> unanswered() {
        List<Item<P>> all = new ArrayList<>(inFlight == null ? List.of() : inFlight.items);
        all.addAll(waiting);
        return all;
    }

    /**
     * Returns the number of the last unacknowledged command that truncates the inode, or 0. The
     * server must receive this command before it is asked where the file's data is.
     */
    public long lastTruncation(InodeId inode) {
        return lastTruncation.getOrDefault(inode, 0L);
    }

    /**
     * Records that a caller waits for the replies up to this number, so that these commands are
     * sent without delay.
     */
    public void want(long number) {
        wanted = Math.max(wanted, Math.min(number, lastNumber));
    }

    /**
     * Returns the time at which {@link #next} will have a batch, or {@link Long#MAX_VALUE} for
     * never.
     */
    public long nextDeadlineNs(long nowNs) {
        Item<P> first = waiting.peekFirst();
        if (first == null || inFlight != null) {
            return Long.MAX_VALUE;
        }
        boolean now = wanted >= first.number || waiting.size() >= BIG_COMMANDS;
        return now ? nowNs : first.sinceNs + AGE_NS;
    }

    /**
     * Returns the next batch to send, or null. Only one batch is in flight at a time, because two
     * could overtake each other.
     */
    public @Nullable Batch<P> next(long nowNs) {
        if (nextDeadlineNs(nowNs) > nowNs) {
            return null;
        }
        List<Item<P>> items = new ArrayList<>();
        long bytes = 0;
        for (Item<P> item : waiting) {
            bytes += item.bytes;
            if (!items.isEmpty()
                    && (items.size() == BATCH_COMMANDS_MAX || bytes > BATCH_BYTES_MAX)) {
                break;
            }
            items.add(item);
        }
        for (Item<P> item : items) {
            waiting.removeFirst();
            waitingBytes -= item.bytes;
        }
        inFlight = new Batch<>(List.copyOf(items));
        return inFlight;
    }

    /**
     * Records the server's reply to a batch. A reply to a batch that was already lost is ignored.
     */
    @SuppressWarnings(
            "ReferenceEquality") // Compared by identity: the queue may hold an equal batch.
    public void onAnswered(Batch<P> batch) {
        if (inFlight != batch) {
            return;
        }
        inFlight = null;
        for (Item<P> item : batch.items) {
            Invariant.check(item.number == answered + 1, "%d after %d", item.number, answered);
            answered = item.number;
            forget(item);
        }
    }

    private void forget(Item<P> item) {
        for (InodeId inode : item.touched) {
            lastTouching.remove(inode, item.number);
        }
        if (item.truncated != null) {
            lastTruncation.remove(item.truncated, item.number);
        }
    }

    /** Discards all commands because the session is lost. Returns the lost commands in order. */
    public List<Item<P>> onLost() {
        List<Item<P>> lost = unanswered();
        inFlight = null;
        waiting.clear();
        waitingBytes = 0;
        lastTouching.clear();
        lastTruncation.clear();
        answered = lastNumber;
        return lost;
    }

    /** Checks the invariants that hold between any two inputs. */
    public void invariants() {
        long number = answered;
        long bytes = 0;
        if (inFlight != null) {
            for (Item<P> item : inFlight.items) {
                Invariant.check(item.number == ++number, "a gap in flight");
            }
        }
        for (Item<P> item : waiting) {
            Invariant.check(item.number == ++number, "a gap in the queue");
            bytes += item.bytes;
        }
        Invariant.check(number == lastNumber, "commands are missing");
        Invariant.check(bytes == waitingBytes, "bytes are counted wrong");
        for (long touching : lastTouching.values()) {
            Invariant.check(touching > answered, "an answered command is remembered");
        }
    }
}
