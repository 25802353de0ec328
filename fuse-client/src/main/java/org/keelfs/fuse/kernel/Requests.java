package org.keelfs.fuse.kernel;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.activity.WaitingCall;
import org.keelfs.client.api.SystemCall;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Getxattr;
import org.keelfs.fuse.kernel.protocol.FuseStructs.ReadIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.WriteIn;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Tracks the requests that have moved to threads of their own, in order to interrupt them and to
 * report how long they have waited. Thread-safe.
 *
 * <p>The kernel sends FUSE_INTERRUPT once, for the first signal of any kind. However, applications
 * do not expect EINTR from calls that a local file system never interrupts, and many mistake it for
 * a disk error. An ordinary signal therefore interrupts only a wait for a lock. All other waits are
 * interrupted when the process is being killed, which is polled until the request is done.
 *
 * <p>The kernel sends no interrupt for background requests, such as asynchronous I/O, or for the
 * FLUSH of an exiting process. Their processes are therefore polled even without one. The
 * write-back of mapped pages is never interrupted, whichever process has begun it.
 *
 * <p>One reader may receive an interrupt before another reader has registered the request here.
 * Such early interrupts are remembered for a while. Request numbers are never reused, so an old one
 * does no harm.
 */
final class Requests {
    /** Early interrupts to remember. More than the readers can have in progress. */
    private static final int EARLY_MAX = 256;

    /** Interval between checks of /proc for a request that has received no signal. */
    private static final long POLL_INTERVAL_NS = 500_000_000;

    /**
     * A killed process gets its reply after this time, even if the call is blocked where no
     * interrupt reaches it.
     */
    private static final long ABANDON_NS = 3_000_000_000L;

    /**
     * How long an exiting process waits for its last close(2). The wait is limited because such a
     * process cannot be killed.
     */
    private static final long EXIT_NS = 30_000_000_000L;

    /** How long a killed process waits for its close(2). */
    private static final long CLOSE_NS = 2_000_000_000L;

    /** A read or write is considered stalled after this time. */
    private static final long STALLED_NS = 1_000_000_000;

    /**
     * Stalled requests are exempted from the background limit only while their buffers total less
     * than this.
     */
    private static final long STALLED_BYTES_MAX = 256L << 20;

    /**
     * One request in progress. It guards its own interrupts: none arrives after {@link
     * Requests#leave}.
     */
    static final class Ticket {
        private final long unique;
        private final Thread thread;
        private final int pid;
        private final int uid;
        private final int opcode;
        private final InodeId inode;
        private final boolean mayWaitForEver;
        private final boolean isDirectRead;

        /** The kernel has marked these mapped pages as clean, so an error would lose them. */
        private final boolean isPageWriteBack;

        private final @Nullable Name name;
        private final long sinceNs;
        private final int bufferBytes;
        private final boolean isSync;
        private boolean done;
        private volatile boolean answered;
        private final Runnable abandonment;
        private volatile @Nullable Long interruptedNs;

        /** Confined to the thread of {@link Requests#interruptKilled}. */
        private long lookedNs;

        private Ticket(Exchange x, Thread thread) {
            this.unique = x.unique();
            this.thread = thread;
            this.pid = x.pid();
            this.uid = x.uid();
            this.sinceNs = x.sinceNs();
            this.lookedNs = sinceNs;
            this.abandonment = x.abandonment();
            this.opcode = x.opcode();
            this.inode = x.inode();
            this.bufferBytes = Serving.bufferBytes(x);
            this.isSync =
                    opcode == Opcode.GETXATTR
                            && new String(x.stringAt(Getxattr.SIZE), StandardCharsets.UTF_8)
                                    .startsWith(MountInspector.SYNC);
            this.mayWaitForEver = opcode == Opcode.SETLKW;
            // The kernel passes a lock owner when it reads for a system call, but not when it
            // fills a page.
            this.isDirectRead =
                    opcode == Opcode.READ
                            && (x.intAt(ReadIn.READ_FLAGS) & ReadIn.READ_LOCKOWNER) != 0;
            this.isPageWriteBack =
                    opcode == Opcode.WRITE
                            && (x.intAt(WriteIn.WRITE_FLAGS) & WriteIn.WRITE_CACHE) != 0;
            this.name =
                    switch (opcode) {
                        case Opcode.LOOKUP, Opcode.UNLINK, Opcode.RMDIR -> x.nameAt(0);
                        default -> null;
                    };
        }

        private WaitingCall operation(long nowNs) {
            String what = mayWaitForEver ? "lock" : Opcode.name(opcode).toLowerCase(Locale.ROOT);
            return new WaitingCall(
                    unique,
                    isSync ? "sync" : what,
                    inode,
                    name,
                    pid,
                    uid,
                    mayWaitForEver,
                    nowNs - sinceNs);
        }

        /**
         * Returns whether the kernel may hold the directory's lock until this request gets its
         * reply.
         */
        private boolean mayLock(InodeId directory) {
            return switch (opcode) {
                case Opcode.GETATTR, Opcode.STATX -> false;
                case Opcode.RENAME, Opcode.RENAME2, Opcode.RMDIR -> true;
                default -> inode.equals(directory);
            };
        }

        private synchronized void interrupt() {
            if (!done) {
                interruptedNs =
                        interruptedNs == null ? Long.valueOf(System.nanoTime()) : interruptedNs;
                thread.interrupt();
            }
        }

        /**
         * Returns whether no process needs the reply any more, although the kernel has sent no
         * interrupt.
         */
        private boolean isOrphaned(long nowNs) {
            if (pid == 0 || isPageWriteBack || nowNs - lookedNs < POLL_INTERVAL_NS) {
                return false;
            }
            lookedNs = nowNs;
            if (opcode == Opcode.READ && !isDirectRead) {
                // Read-ahead outlives its process. The next reader of the page requests it again.
                return Processes.isBeingKilled(pid);
            }
            // A thread that has exited proves nothing, because another thread may collect its
            // asynchronous I/O.
            return (isDirectRead || opcode == Opcode.WRITE || opcode == Opcode.FLUSH)
                    && (Processes.isSurelyBeingKilled(pid)
                            || (opcode == Opcode.FLUSH
                                    && nowNs - sinceNs > EXIT_NS
                                    && Processes.isExiting(pid)));
        }

        private synchronized void end() {
            done = true;
        }

        private synchronized boolean isDone() {
            return done;
        }
    }

    private final ConcurrentHashMap<Long, Ticket> waiting = new ConcurrentHashMap<>();

    /** Requests whose process got a signal that does not kill it. */
    private final ConcurrentHashMap.KeySetView<Ticket, Boolean> signalled =
            ConcurrentHashMap.newKeySet();

    final ParkedRequests parked = new ParkedRequests();
    final StaleRetries retries = new StaleRetries(SystemCall::of);

    private volatile long closeGivenUpNs = System.nanoTime() - CLOSE_NS;

    private final long[] early = new long[EARLY_MAX];
    private int earlyNext;

    /** The current thread serves the request from now on. */
    Ticket enter(Exchange x) {
        var ticket = new Ticket(x, Thread.currentThread());
        waiting.put(x.unique(), ticket);
        if (wasInterruptedEarly(x.unique())) {
            onSignal(ticket);
        }
        return ticket;
    }

    /**
     * Marks a request as replied to. Call this before writing the reply, which wakes the
     * application, because that may query the waiting requests before this thread runs again.
     */
    void onAnswer(Exchange x) {
        Ticket ticket = waiting.get(x.unique());
        if (ticket != null) {
            ticket.answered = true;
        }
    }

    /** After this the thread gets no interrupt for the request. */
    void leave(Exchange x, Ticket ticket) {
        waiting.remove(x.unique());
        ticket.end();
        signalled.remove(ticket);
    }

    /** FUSE_INTERRUPT: a signal arrived for the process that waits for this request. */
    void interrupt(long unique) {
        Ticket ticket = waiting.get(unique);
        if (ticket == null) {
            rememberEarly(unique);
            ticket = waiting.get(unique);
        }
        if (ticket != null) {
            onSignal(ticket);
        }
    }

    private void onSignal(Ticket ticket) {
        if (ticket.mayWaitForEver || (!isSpared(ticket) && Processes.isBeingKilled(ticket.pid))) {
            giveUp(ticket);
            return;
        }
        signalled.add(ticket);
        if (ticket.isDone()) {
            signalled.remove(ticket);
        }
    }

    /** Interrupts requests whose process is being killed. Called often. */
    void interruptKilled() {
        long nowNs = System.nanoTime();
        for (Ticket ticket : waiting.values()) {
            Long interruptedNs = ticket.interruptedNs;
            if (interruptedNs == null) {
                if (!isSpared(ticket) && ticket.isOrphaned(nowNs)) {
                    giveUp(ticket);
                }
            } else if (nowNs - interruptedNs > ABANDON_NS
                    && !ticket.answered
                    && !ticket.mayWaitForEver
                    && ticket.pid != 0) {
                ticket.answered = true;
                ticket.interrupt();
                ticket.abandonment.run();
            }
        }
        for (Ticket ticket : signalled) {
            if (!isSpared(ticket) && Processes.isBeingKilled(ticket.pid)) {
                giveUp(ticket);
                signalled.remove(ticket);
            }
        }
    }

    /**
     * Whether a killed process still waits for this request. In close mode, its close(2) is the
     * last chance to store a file before a sync(2). Once one has taken too long, its other files do
     * not wait.
     */
    private boolean isSpared(Ticket ticket) {
        long nowNs = System.nanoTime();
        return ticket.opcode == Opcode.FLUSH
                && nowNs - ticket.sinceNs < CLOSE_NS
                && nowNs - closeGivenUpNs > CLOSE_NS;
    }

    private void giveUp(Ticket ticket) {
        if (ticket.opcode == Opcode.FLUSH) {
            closeGivenUpNs = System.nanoTime();
        }
        ticket.interrupt();
    }

    private synchronized void rememberEarly(long unique) {
        early[earlyNext] = unique;
        earlyNext = (earlyNext + 1) % EARLY_MAX;
    }

    private synchronized boolean wasInterruptedEarly(long unique) {
        for (long candidate : early) {
            if (candidate == unique) {
                return true;
            }
        }
        return false;
    }

    /** Interrupts all waits for locks, because the mount has terminated. */
    void interruptLockWaits() {
        for (Ticket ticket : waiting.values()) {
            if (ticket.mayWaitForEver) {
                ticket.interrupt();
            }
        }
    }

    /**
     * Interrupts all requests. Called shortly after the mount has terminated, when nobody receives
     * the replies any more.
     */
    void interruptAll() {
        waiting.values().forEach(Ticket::interrupt);
    }

    /**
     * Whether the kernel may hold the directory's lock for a request that waits here. Requests for
     * the directory's attributes do not lock it.
     */
    boolean mayLock(InodeId directory) {
        for (Ticket ticket : waiting.values()) {
            if (ticket.mayLock(directory)) {
                return true;
            }
        }
        return false;
    }

    /** The number of stalled reads and writes, as far as {@link #STALLED_BYTES_MAX} allows. */
    int stalled() {
        long nowNs = System.nanoTime();
        long bytes = 0;
        int count = 0;
        for (Ticket ticket : waiting.values()) {
            if ((ticket.opcode == Opcode.READ || ticket.opcode == Opcode.WRITE)
                    && nowNs - ticket.sinceNs > STALLED_NS) {
                bytes += ticket.bufferBytes;
                count += bytes <= STALLED_BYTES_MAX ? 1 : 0;
            }
        }
        return count;
    }

    /** Number of requests in progress. */
    int size() {
        return waiting.size();
    }

    /** Returns the requests that have not been replied to yet. */
    List<WaitingCall> underWay() {
        long nowNs = System.nanoTime();
        return waiting.values().stream()
                .filter(ticket -> !ticket.answered)
                .map(ticket -> ticket.operation(nowNs))
                .toList();
    }
}
