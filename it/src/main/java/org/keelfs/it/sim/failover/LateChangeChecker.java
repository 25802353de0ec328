package org.keelfs.it.sim.failover;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The contents of the files of a run with suspensions, and the promises on late changes
 * (docs/design/suspension.md). Each file is one register, which refuses writes below its highest
 * epoch.
 */
final class LateChangeChecker {
    /** Bytes in the buffer of a mount. */
    static final class BufferedWrite {
        final long session;
        final long inode;
        final long sinceNs;
        boolean underLock;

        /** What forbids the write now, or null. */
        private @Nullable String overtakenBy;

        /** Whether another session has tried to change the file. */
        private boolean contested;

        BufferedWrite(long session, long inode, long sinceNs) {
            this.session = session;
            this.inode = inode;
            this.sinceNs = sinceNs;
        }
    }

    /** A command that a mount decided at one version of an inode, and that made another. */
    private record AppliedChange(long session, long inode, long decidedAt, long version) {
        boolean overwrites(AppliedChange other) {
            return session != other.session
                    && inode == other.inode
                    && decidedAt < other.version
                    && other.version < version;
        }
    }

    /** The first file has the lock that guards the others. */
    final List<Long> files = new ArrayList<>();

    final List<SimFileLock> locks = new ArrayList<>();

    private final FailoverChecker checker;
    private final List<BufferedWrite> buffered = new ArrayList<>();
    private final List<AppliedChange> applied = new ArrayList<>();
    private final Map<Long, Long> promisedEpochs = new HashMap<>();

    LateChangeChecker(FailoverChecker checker) {
        this.checker = checker;
    }

    BufferedWrite onBuffered(long session, long inode, long nowNs) {
        buffered.add(new BufferedWrite(session, inode, nowNs));
        return buffered.getLast();
    }

    private Stream<BufferedWrite> ofOthers(long session, long inode) {
        return buffered.stream().filter(write -> write.inode == inode && write.session != session);
    }

    /** A session sends a call that may change the file. */
    void onAttempt(long session, long inode) {
        ofOthers(session, inode).forEach(write -> write.contested = true);
    }

    /** Returns whether the nodes accept this epoch. */
    boolean promise(long inode, long epoch) {
        return promisedEpochs.merge(inode, epoch, Math::max) == epoch;
    }

    /**
     * @param leased false: the write was on its way when its lease ran out, and counts before all
     *     later ones
     */
    void onStored(BufferedWrite write, boolean leased) {
        checker.require(
                write.overtakenBy == null,
                FailoverPromise.NO_LATE_CHANGE_OVER_ANOTHER,
                () ->
                        "session %d stores inode %d after %s"
                                .formatted(write.session, write.inode, write.overtakenBy));
        ofOthers(write.session, write.inode)
                .filter(other -> leased || buffered.indexOf(other) < buffered.indexOf(write))
                .forEach(other -> other.overtakenBy = "a write of session " + write.session);
        buffered.remove(write);
    }

    void onReadUnderLock(long session, long inode) {
        checker.require(
                locks.stream().filter(SimFileLock::isUsable).count() == 1,
                FailoverPromise.CACHES_ARE_COHERENT,
                () -> "two mounts have the lock");
        ofOthers(session, inode)
                .filter(write -> write.underLock)
                .forEach(write -> write.overtakenBy = "a locked read of session " + session);
    }

    /**
     * @param lockLost whether the mount has lost or given up a lock since the write
     */
    void onDropped(BufferedWrite write, boolean lockLost) {
        checker.require(
                write.contested || lockLost,
                FailoverPromise.ONLY_CONFLICTS_ARE_LOST,
                () ->
                        "session %d drops its bytes of inode %d"
                                .formatted(write.session, write.inode));
        buffered.remove(write);
    }

    void onApplied(long session, long inode, long decidedAt, long version) {
        var change = new AppliedChange(session, inode, decidedAt, version);
        for (AppliedChange other : applied) {
            checker.require(
                    !change.overwrites(other) && !other.overwrites(change),
                    FailoverPromise.NO_LATE_CHANGE_OVER_ANOTHER,
                    () -> change + " crosses " + other);
        }
        applied.add(change);
    }
}
