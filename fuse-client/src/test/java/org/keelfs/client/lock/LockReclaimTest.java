package org.keelfs.client.lock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/** The last server may have taken an unanswered conversion, and granted a lock to another mount. */
class LockReclaimTest {
    private static final SessionId SESSION = new SessionId(1);
    private final LockedInode inode =
            new LockedInode(InodeId.ROOT, new ConcurrentHashMap<>(), _ -> {}, MountRecord.NONE);

    private static RangeLock lock(LockKind kind, boolean exclusive, long start, long end) {
        return new RangeLock(new LockOwner(SESSION, kind, 7), exclusive, start, end, 0);
    }

    private List<RangeLock> reclaimed(RangeLock held, RangeLock unanswered) {
        inode.own.put(held);
        inode.sent =
                new LockedInode.Sent(
                        new LockOp.Lock(unanswered, false, 0),
                        SESSION.value(),
                        inode.own.held(unanswered));
        return inode.toReclaim();
    }

    @Test
    void aRangeWhoseDowngradeIsUnansweredIsReclaimedAsAReadLock() {
        assertEquals(
                List.of(lock(LockKind.POSIX, true, 0, 4), lock(LockKind.POSIX, false, 5, 9)),
                reclaimed(lock(LockKind.POSIX, true, 0, 9), lock(LockKind.POSIX, false, 5, 20)));
    }

    @Test
    void aRangeWhoseUpgradeIsUnansweredIsReclaimedAsItWas() {
        RangeLock held = lock(LockKind.POSIX, false, 0, 9);
        assertEquals(List.of(held), reclaimed(held, lock(LockKind.POSIX, true, 0, 9)));
    }

    @Test
    void aFlockWhoseConversionIsUnansweredIsNotReclaimed() {
        assertEquals(
                List.of(),
                reclaimed(
                        lock(LockKind.FLOCK, false, 0, RangeLock.END_MAX),
                        lock(LockKind.FLOCK, true, 0, RangeLock.END_MAX)));
    }
}
