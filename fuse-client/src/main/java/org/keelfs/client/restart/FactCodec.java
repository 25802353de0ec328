package org.keelfs.client.restart;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.restart.Fact.Exported;
import org.keelfs.client.restart.Fact.HeldLock;
import org.keelfs.client.restart.Fact.Identity;
import org.keelfs.client.restart.Fact.JobStop;
import org.keelfs.client.restart.Fact.KnownJob;
import org.keelfs.client.restart.Fact.ListingEnd;
import org.keelfs.client.restart.Fact.LockedRange;
import org.keelfs.client.restart.Fact.LostData;
import org.keelfs.client.restart.Fact.LostLock;
import org.keelfs.client.restart.Fact.OpenHandle;
import org.keelfs.client.restart.Fact.PendingLock;
import org.keelfs.client.restart.Fact.QueuedChange;
import org.keelfs.client.restart.Fact.RecentLock;
import org.keelfs.client.restart.Fact.ServingProcess;
import org.keelfs.client.restart.Fact.StalePages;
import org.keelfs.client.restart.Fact.StartedBy;
import org.keelfs.client.restart.Fact.UnsavedWrite;
import org.keelfs.client.restart.Fact.WriteError;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Converts a fact to the 64-bit words of its slot in the {@link MountRecord}, and back. The first
 * word is the kind of the fact, and its components follow in the order of their declaration. The
 * next release reads these words, so the number and the layout of a kind must never change.
 * Stateless.
 */
final class FactCodec {
    // The flags of a lock.
    private static final long FLOCK = 1;
    private static final long EXCLUSIVE = 2;

    private FactCodec() {}

    static long[] encode(Fact fact) {
        return switch (fact) {
            case ServingProcess f ->
                    new long[] {
                        1,
                        f.pid(),
                        f.restarts(),
                        f.crashes(),
                        f.sinceMs(),
                        f.crashedMs(),
                        f.lostFiles()
                    };
            case Identity f -> new long[] {2, f.high(), f.low()};
            case Exported _ -> new long[] {3};
            case OpenHandle f ->
                    new long[] {
                        4,
                        f.handle(),
                        f.inode().value(),
                        f.flags(),
                        f.cached() ? 1 : 0,
                        f.job(),
                        f.errorsSeen()
                    };
            case ListingEnd f -> new long[] {5, f.handle(), f.position()};
            case HeldLock(long handle, int job, LockOwner owner) ->
                    new long[] {
                        6, handle, job, owner.session().value(), flags(owner), owner.number()
                    };
            case LostLock f -> new long[] {7, f.handle()};
            case UnsavedWrite f ->
                    new long[] {8, f.inode().value(), f.parent(), f.job(), f.thread()};
            case QueuedChange f ->
                    new long[] {9, f.number(), f.inode().value(), f.parent(), f.job()};
            case WriteError f ->
                    new long[] {
                        10,
                        f.inode().value(),
                        f.last().number(),
                        f.count(),
                        f.told(),
                        f.toldToOthers(),
                        f.toldToOwner()
                    };
            case KnownJob f -> new long[] {11, f.job(), f.parent()};
            case StartedBy f -> new long[] {12, f.process(), f.job()};
            case JobStop f -> new long[] {13, f.job(), f.handle()};
            case LostData f -> new long[] {14, f.job(), f.process(), f.inode().value()};
            case LockedRange f -> encode(15, f.inode(), f.lock());
            case StalePages f -> new long[] {16, f.inode().value()};
            case PendingLock f -> encode(17, f.inode(), f.lock());
            case RecentLock f -> new long[] {18, f.inode().value(), f.job()};
        };
    }

    private static long[] encode(int kind, InodeId inode, RangeLock lock) {
        return new long[] {
            kind,
            inode.value(),
            lock.owner().session().value(),
            flags(lock.owner()) | (lock.exclusive() ? EXCLUSIVE : 0),
            lock.owner().number(),
            lock.start(),
            lock.end(),
            lock.process()
        };
    }

    private static RangeLock lock(long[] w) {
        return new RangeLock(owner(w[2], w[3], w[4]), (w[3] & EXCLUSIVE) != 0, w[5], w[6], w[7]);
    }

    private static long flags(LockOwner owner) {
        return owner.kind() == LockKind.FLOCK ? FLOCK : 0;
    }

    private static LockOwner owner(long session, long flags, long number) {
        return new LockOwner(
                new SessionId(session),
                (flags & FLOCK) != 0 ? LockKind.FLOCK : LockKind.POSIX,
                number);
    }

    /**
     * @throws FsException EINVAL for a kind that this release does not know
     */
    static Fact decode(long[] w) {
        return switch ((int) w[0]) {
            case 1 -> new ServingProcess(w[1], (int) w[2], (int) w[3], w[4], w[5], (int) w[6]);
            case 2 -> new Identity(w[1], w[2]);
            case 3 -> new Exported();
            case 4 ->
                    new OpenHandle(
                            w[1], new InodeId(w[2]), (int) w[3], w[4] != 0, (int) w[5], (int) w[6]);
            case 5 -> new ListingEnd(w[1], w[2]);
            case 6 -> new HeldLock(w[1], (int) w[2], owner(w[3], w[4], w[5]));
            case 7 -> new LostLock(w[1]);
            case 8 -> new UnsavedWrite(new InodeId(w[1]), w[2], (int) w[3], (int) w[4]);
            case 9 -> new QueuedChange(w[1], new InodeId(w[2]), w[3], (int) w[4]);
            case 10 ->
                    new WriteError(
                            new InodeId(w[1]),
                            Errno.of((int) w[2]),
                            (int) w[3],
                            (int) w[4],
                            (int) w[5],
                            (int) w[6]);
            case 11 -> new KnownJob((int) w[1], (int) w[2]);
            case 12 -> new StartedBy((int) w[1], (int) w[2]);
            case 13 -> new JobStop((int) w[1], w[2]);
            case 14 -> new LostData((int) w[1], (int) w[2], new InodeId(w[3]));
            case 15 -> new LockedRange(new InodeId(w[1]), lock(w));
            case 16 -> new StalePages(new InodeId(w[1]));
            case 17 -> new PendingLock(new InodeId(w[1]), lock(w));
            case 18 -> new RecentLock(new InodeId(w[1]), (int) w[2]);
            default ->
                    throw new FsException(
                            Errno.EINVAL,
                            "the mount's record has an entry of the unknown kind " + w[0]);
        };
    }
}
