package org.keelfs.client.vfs;

import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.client.lock.LockedInodes;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.namespace.QueuedCommand;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.WriteBackCommand;

/**
 * Resumes a suspended session (docs/design/suspension.md). It asks the server what other hosts have
 * changed during the suspension, and passes the conflicts to {@link LostChanges}. Applications are
 * blocked until it finishes and may hold the locks of their files, so no step takes such a lock.
 */
record Resumption(
        VfsParts parts,
        LeaseReturns returns,
        LockedInodes locks,
        LostChanges lost,
        WriteBacks writeBacks) {
    /**
     * Runs the resumption. Returns early if the server has changed, in which case the next attempt
     * starts from the beginning.
     */
    void run(RestartedServer server) {
        returns.dropShared();
        Set<InodeId> queued =
                parts.writer().queued().stream()
                        .flatMap(QueuedCommand::written)
                        .collect(Collectors.toCollection(LinkedHashSet::new));
        Set<InodeId> needed = new LinkedHashSet<>(queued);
        parts.leases().held().stream().filter(this::mayHaveChanges).forEach(needed::add);
        if (!server.beginResume(needed)) {
            return;
        }
        Map<InodeId, LeaseVerdict> verdicts = returns.judgeAll(server, queued);
        if (!server.isThere()) {
            return;
        }
        Function<InodeId, LeaseVerdict> verdictOf =
                inode -> verdicts.getOrDefault(inode, LeaseVerdict.LOST);
        locks.reclaimAll(
                server,
                inode -> verdictOf.apply(inode) != LeaseVerdict.KEPT,
                inode -> lost.onConflict(inode, "its file locks are lost"));
        if (!server.isThere()) {
            return;
        }

        parts.writer().replay(command -> hasConflict(command, verdictOf), lost);
        verdicts.forEach(
                (inode, verdict) -> {
                    if (verdict == LeaseVerdict.LOST) {
                        lost.loseLease(inode, false);
                    } else if (verdict != LeaseVerdict.KEPT && !queued.contains(inode)) {
                        lost.refresh(inode);
                    }
                });
        // The command sender may have processed the last reply in the meantime.
        queued.stream().filter(inode -> !parts.writer().isPending(inode)).forEach(lost::refresh);
        server.resume(
                needed.stream()
                        .filter(
                                inode ->
                                        verdictOf.apply(inode) != LeaseVerdict.KEPT
                                                && lost.isOwnedFile(inode))
                        .toList());
    }

    /**
     * Returns whether a queued command conflicts with what other hosts have done. A write-back
     * belongs to its file's data, and conflicts only with other data. Any other command conflicts
     * with every change to an inode that it modifies. For a directory this includes unrelated
     * entries, because another host may have taken and released a lock by creating and removing a
     * name, which leaves no other trace.
     */
    private static boolean hasConflict(
            QueuedCommand queued, Function<InodeId, LeaseVerdict> verdictOf) {
        boolean isData = queued.command() instanceof WriteBackCommand;
        return queued.written()
                .map(verdictOf)
                .anyMatch(
                        verdict ->
                                verdict == LeaseVerdict.LOST
                                        || (verdict == LeaseVerdict.CHANGED && !isData));
    }

    private boolean mayHaveChanges(InodeId inode) {
        return parts.leases().holds(inode, LeaseMode.WRITE)
                && (parts.leases().isInUse(inode)
                        || parts.data().isDirty(inode)
                        || (parts.states().ifPresent(inode) instanceof FileState state
                                && (state.hasPendingModification() || state.mayHaveDirtyPages())));
    }
}
