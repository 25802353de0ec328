package org.keelfs.client.mount;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;

/**
 * Prepares a planned restart (docs/design/restart.md). The record and the dirty pages are all that
 * a successor needs, so this only delivers or passes on what would otherwise be missing from
 * reports.
 */
public final class SessionRelease {
    private static final Duration RENEWAL_MAX = Duration.ofSeconds(1);
    private static final Duration RESCUE_MAX = Duration.ofSeconds(10);
    private static final Duration POLL = Duration.ofMillis(20);

    private final SessionParts parts;

    SessionRelease(SessionParts parts) {
        this.parts = parts;
    }

    /**
     * Returns the handover, while applications continue.
     *
     * @throws FsException with the reason why the mount must continue in this process
     */
    public ReleasedSession describe() {
        FsException.require(
                parts.record().isComplete(), Errno.ENOSPC, "the mount's record is incomplete");
        long beganNs = System.nanoTime();
        while (parts.vfs().lostFiles().heldBytes() > 0) {
            FsException.require(
                    System.nanoTime() - beganNs < RESCUE_MAX.toNanos(),
                    Errno.EAGAIN,
                    "unsynced data is being saved to lost+found");
            Poll.pause(POLL);
        }
        var released =
                ReleasedSession.newBuilder()
                        .addAllNames(parts.cache().namesOf(parts.vfs().inUse()));
        parts.vfs().conflicts().describe(released);
        parts.io().spares().giveBackAll();
        // The renewal delivers the audit records and the missed writes.
        CompletableFuture.runAsync(parts.session()::renew, parts.session()::execute)
                .completeOnTimeout(null, RENEWAL_MAX.toNanos(), TimeUnit.NANOSECONDS)
                .join();
        return released.setPausedNs(System.nanoTime()).build();
    }
}
