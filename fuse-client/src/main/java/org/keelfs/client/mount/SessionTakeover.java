package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.lease.WireModes;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Fact.ServingProcess;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.SharedPages;
import org.keelfs.client.vfs.Inheritance;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.RestartsValue;
import org.keelfs.wire.proto.RestartProto.InodeInUse;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes this process the one that serves a mount (docs/design/restart.md). Either {@link #asFirst}
 * or {@link #takeOver} is called, before any request is served. The other methods are thread-safe.
 */
public final class SessionTakeover {
    private static final ServingProcess NONE = new ServingProcess(0, 0, 0, 0, 0);
    private static final Logger LOG = LoggerFactory.getLogger(SessionTakeover.class);
    private static final Duration RETRY = Duration.ofSeconds(1);

    /**
     * A process that has served its requests for this long has not crashed on what it has
     * inherited.
     */
    private static final Duration SETTLED = Duration.ofSeconds(1);

    /** The kernel has resent all requests long before this time. */
    private static final Duration RESENT = Duration.ofMinutes(1);

    /** How long {@code keelfs status} has a line for a restart, and for a crash. */
    private static final Duration RESTART_SHOWN = Duration.ofHours(1);

    private static final Duration CRASH_SHOWN = Duration.ofDays(1);

    private final SessionParts parts;
    private final MountRecord record;
    private volatile boolean isRestoring;
    private volatile boolean hasSession;
    private volatile ServingProcess self = NONE;

    SessionTakeover(SessionParts parts, boolean isSuccessor) {
        this.parts = parts;
        this.record = parts.record();
        this.isRestoring = isSuccessor;
        this.hasSession = !isSuccessor;
    }

    /** The latest process that these facts name. */
    static ServingProcess latest(Facts facts) {
        return facts.of(ServingProcess.class)
                .max(Comparator.comparingInt(ServingProcess::predecessors))
                .orElse(NONE);
    }

    /** The inodes of which a record and its facts have changes that the servers may lack. */
    static List<InodeId> unsaved(MountRecord record, Facts facts) {
        return Stream.of(
                        record.pages().dirty().stream().map(SharedPages.DirtyPage::inode),
                        facts.of(Fact.PendingFile.class).map(Fact.PendingFile::inode),
                        facts.of(Fact.Queued.class)
                                .flatMap(queued -> queued.command().getTouchedList().stream())
                                .map(InodeId::new))
                .flatMap(inodes -> inodes)
                .distinct()
                .toList();
    }

    /** Begins the record of a new mount. */
    public void asFirst(long pid) {
        if (record.isKept()) {
            become(new ServingProcess(pid, 0, 0, 0, 0));
            keepMount();
        }
    }

    private void keepMount() {
        parts.identity().keepIn(record);
        record.add(new Fact.SpoolKey(ByteString.copyFrom(parts.keys().spoolKey())));
    }

    private void become(ServingProcess next) {
        record.replace(self, next);
        self = next;
    }

    /**
     * Whether the inherited state is not complete yet, so that nothing may act on it in the
     * background.
     */
    boolean isRestoring() {
        return isRestoring;
    }

    /** Whether this process has the session of the mount, rather than a trial session. */
    boolean hasSession() {
        return hasSession;
    }

    /**
     * Takes the record of the previous process, which must have ended.
     *
     * @param released its handover, or null if it has crashed
     * @throws FsException if no process can continue from this record
     */
    public Facts takeRecord(@Nullable ReleasedSession released) throws IOException {
        Facts facts = record.take();
        if (facts.of(Fact.Session.class).findAny().isPresent()) {
            return facts;
        }
        FsException.require(
                released != null && released.hasSession(),
                Errno.EINVAL,
                "its process of release 0.3.0 has crashed");
        return new Facts(
                Stream.concat(facts.all().stream(), factsOf(Objects.requireNonNull(released)))
                        .toList());
    }

    /** What 0.3.0 has in its handover instead of its record. */
    private static Stream<Fact> factsOf(ReleasedSession released) {
        return Stream.<Stream<Fact>>of(
                        Stream.of(
                                new Fact.Session(released.getSession()),
                                new Fact.NextCommand(
                                        released.getSession().getSession(),
                                        released.getNextCommand()),
                                new Fact.CounterBound(released.getLastCounter())),
                        released.getInodesList().stream()
                                .filter(InodeInUse::hasLease)
                                .map(InodeInUse::getLease)
                                .map(
                                        lease ->
                                                new Fact.Lease(
                                                        new InodeId(lease.getInode()),
                                                        WireModes.fromWire(lease.getMode()),
                                                        lease.getGeneration())),
                        released.getLocksList().stream()
                                .map(locks -> new Fact.LockedFile(new InodeId(locks.getInode()))),
                        released.getRemovedList().stream().map(Fact.Removed::new))
                .flatMap(each -> each);
    }

    /**
     * Continues the session of the previous process, and waits for the metadata server.
     * Applications notice nothing.
     *
     * @param facts the result of {@link #takeRecord}
     * @param discard deletes the handover, once the record no longer needs it
     */
    public void takeOver(
            long pid, Facts facts, @Nullable ReleasedSession released, Runnable discard) {
        ServingProcess old = latest(facts);
        long nowMs = System.currentTimeMillis();
        become(
                released == null
                        ? new ServingProcess(pid, old.restarts(), old.crashes() + 1, nowMs, nowMs)
                        : new ServingProcess(
                                pid, old.restarts() + 1, old.crashes(), nowMs, old.crashedMs()));
        parts.identity().inherit(facts.of(Fact.Identity.class).findFirst().orElseThrow());
        keepMount();
        facts.of(Fact.Exported.class).forEach(record::add);
        long _ =
                parts.io()
                        .counterAbove(
                                facts.of(Fact.CounterBound.class)
                                        .mapToLong(Fact.CounterBound::counter)
                                        .max()
                                        .orElse(0));
        long trial = parts.session().id();
        Inheritance inheritance = parts.vfs().inheritance();
        parts.session()
                .continueSession(
                        facts,
                        parts.identity().id(),
                        () -> {
                            parts.data().inherit();
                            inheritance.restore(facts, self, parts.receipts());
                            if (released != null) {
                                inheritance.restore(released);
                            }
                            inheritance.restoreNames(facts);
                            record.forgetInherited();
                            hasSession = true;
                            discard.run();
                            inheritance.completeLosses();
                        });
        parts.session().execute(() -> parts.session().closeFormer(trial));
        settle(inheritance);
        inheritance.begin(facts, parts.receipts());
        isRestoring = false;
    }

    private void settle(Inheritance inheritance) {
        while (true) {
            try {
                inheritance.settle();
                return;
            } catch (FsException e) {
                if (e.errno() == Errno.EINTR || parts.session().isClosed()) {
                    throw e;
                }
                LOG.warn("Waiting for the metadata server: {}", e.getMessage());
                Poll.pause(RETRY);
            }
        }
    }

    /**
     * Called when this process begins to serve requests. Never waits.
     *
     * @param onSettled runs when it has done so for a while
     */
    public void onServing(Runnable onSettled) {
        parts.session()
                .execute(
                        () -> {
                            try {
                                Poll.pause(SETTLED);
                                record.onSettled();
                                onSettled.run();
                                Poll.pause(RESENT);
                                parts.receipts().forgetInherited();
                            } catch (FsException e) {
                                LOG.debug(
                                        "The process ends soon after its takeover: {}",
                                        e.getMessage());
                            }
                        });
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
                .build();
    }

    private static long ifRecent(long timeMs, Duration limit) {
        return System.currentTimeMillis() - timeMs < limit.toMillis() ? timeMs : 0;
    }
}
