package org.keelfs.client.mount;

import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Fact.ServingProcess;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.vfs.CrashRecovery;
import org.keelfs.client.vfs.Inheritance;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.RestartsValue;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;

/**
 * Makes this process the one that serves a mount (docs/design/restart.md). Exactly one of {@link
 * #asFirst}, {@link #afterRestart} and {@link #afterCrash} is called, before any request is served.
 * The other methods are thread-safe.
 */
public final class SessionTakeover {
    private static final ServingProcess NONE = new ServingProcess(0, 0, 0, 0, 0, 0);

    /** How long {@code keelfs status} has a line for a restart, and for a crash. */
    private static final Duration RESTART_SHOWN = Duration.ofHours(1);

    private static final Duration CRASH_SHOWN = Duration.ofDays(1);

    private final SessionParts parts;
    private final MountRecord record;
    private final Inheritance inheritance;
    private volatile ServingProcess self = NONE;

    SessionTakeover(SessionParts parts) {
        this.parts = parts;
        this.record = parts.record();
        this.inheritance = parts.vfs().inheritance();
    }

    /** The latest process that these facts name. */
    static ServingProcess latest(Facts facts) {
        return facts.of(ServingProcess.class)
                .max(Comparator.comparingInt(ServingProcess::predecessors))
                .orElse(NONE);
    }

    /** Begins the record of a new mount. */
    public void asFirst(long pid) throws IOException {
        if (record.isKept()) {
            Facts _ = record.take();
            become(new ServingProcess(pid, 0, 0, 0, 0, 0));
            parts.identity().keepIn(record);
        }
    }

    private void become(ServingProcess next) {
        record.replace(self, next);
        self = next;
    }

    private Facts takeRecord() throws IOException {
        Facts facts = record.take();
        FsException.require(facts.isComplete(), Errno.ENOSPC, "the mount's record is incomplete");
        parts.identity().inherit(facts.of(Fact.Identity.class).findFirst().orElseThrow());
        parts.identity().keepIn(record);
        facts.of(Fact.Exported.class).forEach(record::add);
        return facts;
    }

    /**
     * Continues the session that the previous process has released. Applications notice nothing.
     *
     * @param discard deletes the released session. It runs before this process uses the session,
     *     after which no other process may take it.
     */
    public void afterRestart(long pid, ReleasedSession released, Runnable discard)
            throws IOException {
        Facts facts = takeRecord();
        ServingProcess old = latest(facts);
        become(
                new ServingProcess(
                        pid,
                        old.restarts() + 1,
                        old.crashes(),
                        System.currentTimeMillis(),
                        old.crashedMs(),
                        old.lostFiles()));
        long trial = parts.session().id();
        long _ = parts.io().counterAbove(released.getLastCounter());
        parts.session()
                .continueSession(
                        released,
                        parts.identity().id(),
                        () -> {
                            inheritance.afterRestart(facts, self, released);
                            record.forgetInherited();
                            discard.run();
                        });
        closeTrial(trial);
    }

    /**
     * Replaces the session of a process that has crashed. Waits until the directory entries and
     * attributes that the kernel got from that process have expired, and waits for the servers.
     *
     * @param sinceDeath how long ago that process ended, at least
     * @param onLost receives the inodes that have lost changes or locks, each with its directory or
     *     with 0. It is called again later for each file that has lost a mapped page, and must not
     *     wait.
     */
    public void afterCrash(long pid, Duration sinceDeath, Consumer<Map<InodeId, Long>> onLost)
            throws IOException {
        long diedMs = System.currentTimeMillis() - sinceDeath.toMillis();
        long diedNs = System.nanoTime() - sinceDeath.toNanos();
        Facts facts = takeRecord();
        ServingProcess old = latest(facts);
        // The status shows this crash only when its losses are known.
        int lostBefore = ifRecent(old.crashedMs(), CRASH_SHOWN) == 0 ? 0 : old.lostFiles();
        become(
                new ServingProcess(
                        pid,
                        old.restarts(),
                        old.crashes() + 1,
                        old.sinceMs(),
                        old.crashedMs(),
                        lostBefore));
        CrashRecovery recovery = inheritance.afterCrash(facts, self);

        parts.session().renewCrashed(parts.identity().id());
        inheritance.pinOpenFiles();
        Poll.pause(parts.session().kernelTerm().minusNanos(System.nanoTime() - diedNs));
        long trial = parts.session().id();
        parts.session().replaceSession(parts.identity().id(), recovery.estate(), recovery::inherit);
        inheritance.pinOpenFiles();
        closeTrial(trial);

        // Until now, another crash would have repeated this takeover with the same facts.
        Map<InodeId, Long> damaged = recovery.damaged();
        if (!damaged.isEmpty()) {
            countLost(damaged.size(), diedMs);
        }
        record.forgetInherited();
        onLost.accept(damaged);
        var _ =
                recovery.dropPages(
                                inode -> {
                                    if (!damaged.containsKey(inode)) {
                                        countLost(1, diedMs);
                                        onLost.accept(Map.of(inode, 0L));
                                    }
                                })
                        .thenRun(() -> countLost(0, diedMs));
    }

    private synchronized void countLost(int files, long diedMs) {
        ServingProcess now = self;
        become(
                new ServingProcess(
                        now.pid(),
                        now.restarts(),
                        now.crashes(),
                        diedMs,
                        diedMs,
                        now.lostFiles() + files));
    }

    /** The inodes whose changes are lost if no process takes over from the one with these facts. */
    static List<InodeId> unsaved(Facts facts) {
        return Stream.of(
                        facts.of(Fact.UnsavedWrite.class).map(Fact.UnsavedWrite::inode),
                        facts.of(Fact.QueuedChange.class).map(Fact.QueuedChange::inode))
                .flatMap(inodes -> inodes)
                .distinct()
                .toList();
    }

    private void closeTrial(long sessionId) {
        parts.session().execute(() -> parts.session().closeFormer(sessionId));
    }

    /** This process and its history. All values are 0 for a mount that keeps no record. */
    ServingProcess self() {
        return self;
    }

    /** The history of the mount, for the status. */
    RestartsValue report() {
        ServingProcess now = self;
        return RestartsValue.newBuilder()
                .setRestarts(now.restarts())
                .setCrashes(now.crashes())
                .setLastMs(ifRecent(now.sinceMs(), RESTART_SHOWN))
                .setCrashedMs(ifRecent(now.crashedMs(), CRASH_SHOWN))
                .setLostFiles(now.lostFiles())
                .build();
    }

    private static long ifRecent(long timeMs, Duration limit) {
        return System.currentTimeMillis() - timeMs < limit.toMillis() ? timeMs : 0;
    }
}
