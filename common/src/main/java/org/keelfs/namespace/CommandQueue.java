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
 * Commands that a mount has answered to its programs and that the server does not know yet. They
 * are one sequence, sent in order, one batch at a time. So a crash of the mount loses a suffix and
 * never a command in the middle (DESIGN, "Metadata operations"). Confined to its driver's lock.
 *
 * <p>A command waits for nothing but the server. So full or silent storage nodes never hold up a
 * change of names.
 *
 * @param <P> what the driver sends for a command
 */
public final class CommandQueue<P> {
    /**
     * Commands of one batch; the server refuses more. So one log record keeps others waiting for
     * some ten milliseconds at most.
     */
    public static final int BATCH_COMMANDS_MAX = 1024;

    /** Bytes of one batch. A batch with its answers stays far below a frame. */
    public static final int BATCH_BYTES_MAX = 256 * 1024;

    /** With this many commands a batch is sent at once. */
    static final int BIG_COMMANDS = 256;

    /** Commands that wait. Above this limit programs wait. About 1 KiB each. */
    public static final int COMMANDS_MAX = (int) QuotaRow.MOUNT_ALLOWANCE.files();

    /**
     * Bytes of commands that wait. Extended attributes and symlink targets make some commands
     * large.
     */
    static final long BYTES_MAX = 8L << 20;

    /**
     * Age at which a command is sent. Long enough to collect a batch, short against the 5 s that
     * DESIGN promises.
     */
    static final long AGE_NS = 200_000_000L;

    /**
     * A command that was answered before the server knows it.
     *
     * @param number its place, from 1
     * @param payload for the driver
     * @param expected the answer that the server has to give
     * @param touched inodes that the command changed or that its answer depends on
     * @param truncated number of the inode that the command truncates, or null
     * @param bytes approximate size in a message
     * @param sinceNs time of the answer to the program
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

    /** For each inode the last unanswered command that touches it. */
    private final Map<InodeId, Long> lastTouching = new LinkedHashMap<>();

    /** For each inode the last unanswered command that truncates it. */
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

    /** Whether the next command has to wait for room. */
    public boolean isFull() {
        return waiting.size() >= COMMANDS_MAX || waitingBytes >= BYTES_MAX;
    }

    /** Number of the last command, or 0 before the first. */
    public long lastNumber() {
        return lastNumber;
    }

    /** All commands up to this number are answered or lost. */
    public long answered() {
        return answered;
    }

    public boolean isEmpty() {
        return answered == lastNumber;
    }

    /** Number of the last unanswered command that touches the inode, or 0. */
    public long lastTouching(InodeId inode) {
        return lastTouching.getOrDefault(inode, 0L);
    }

    /** The unanswered commands, in order. */
    public List<Item<P>> unanswered() {
        List<Item<P>> all = new ArrayList<>(inFlight == null ? List.of() : inFlight.items);
        all.addAll(waiting);
        return all;
    }

    /**
     * Number of the last unanswered command that truncates the inode, or 0. The server must have
     * this command before it tells where the bytes of the file are.
     */
    public long lastTruncation(InodeId inode) {
        return lastTruncation.getOrDefault(inode, 0L);
    }

    /** A caller waits for the answers up to this number. */
    public void want(long number) {
        wanted = Math.max(wanted, Math.min(number, lastNumber));
    }

    /** When {@link #next} has a batch; {@link Long#MAX_VALUE} for never. */
    public long nextDeadlineNs(long nowNs) {
        Item<P> first = waiting.peekFirst();
        if (first == null || inFlight != null) {
            return Long.MAX_VALUE;
        }
        boolean now = wanted >= first.number || waiting.size() >= BIG_COMMANDS;
        return now ? nowNs : first.sinceNs + AGE_NS;
    }

    /**
     * The next batch to send, or null. There is one batch in flight at a time: two could overtake
     * each other.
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

    /** A batch is answered. An answer to a lost batch changes nothing. */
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

    /**
     * The session is lost, and no command will be sent any more. Returns the lost commands in
     * order.
     */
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

    /** Rules that hold between any two inputs. */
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
