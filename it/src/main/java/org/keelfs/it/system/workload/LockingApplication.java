package org.keelfs.it.system.workload;

import static org.keelfs.client.api.OpenFlags.EXCLUSIVE;
import static org.keelfs.client.api.OpenFlags.READ_ONLY;
import static org.keelfs.client.api.OpenFlags.READ_WRITE;
import static org.keelfs.client.api.OpenFlags.WRITE_ONLY;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.host.VirtualTime.US;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.system.cluster.FaultInjector;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.IntervalLock;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.it.system.workload.FaultTrigger.Moment;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Models an application such as git or SQLite, whose instances update one file under a lock: lock,
 * read, write, fsync, unlock. The simulator does not serialize its calls, so the file system's
 * locks are its only protection.
 *
 * <p>The file is a set of bits, and each update sets a new one. The invariant is that of
 * docs/operations/outages.md: <b>an update that was acknowledged after fsync is never lost</b>,
 * whichever host disappears at whichever step. In particular, a host that returns must not replace
 * the file with a copy that it read under a lock that it has since lost.
 *
 * <p>A mount stores what was written under a file lock before the lock passes to another host. An
 * update without fsync is therefore also treated as acknowledged once another host has acquired the
 * lock in an orderly handover.
 */
final class LockingApplication {
    /** How the instances exclude each other. */
    enum Locking {
        FLOCK,
        FCNTL,
        LOCK_FILE,
        LOCK_DIRECTORY;

        boolean isByName() {
            return this == LOCK_FILE || this == LOCK_DIRECTORY;
        }
    }

    /** An update under a file lock that has not been synced. */
    private record Unsynced(int bit, MountHost mount, long beganNs) {}

    /** No lock is broken or given up sooner than 8 s after the start of a mount's fault. */
    private static final long ORDERLY_HAND_OVER_NS = 5 * S;

    private static final Name LOCK = Name.of("lock");
    private static final Name STATE = Name.of("state");

    private final Journal journal;
    private final FaultInjector faults;
    private final FaultTrigger trigger;
    private final SplittableRandom random;
    private final Locking locking;
    private final boolean byRename;

    /** Whether the lock is on the state itself, as in a database, and not on a separate file. */
    private final boolean locksState;

    /** Added to the access mode when the state is opened. */
    private final int openFlags;

    private final InodeId directory;
    private final LockByName byName;
    private final BitSet acknowledged = new BitSet();
    private final List<Unsynced> unsynced = new ArrayList<>();

    /** Shared by the updates, and exclusive for the removal of a stale lock. */
    private final IntervalLock running = new IntervalLock();

    private int runningCount;
    private int updateCount;

    /** Creates the application's directory, with a random kind of lock and of update. */
    LockingApplication(
            Journal journal,
            FaultInjector faults,
            FaultTrigger trigger,
            SplittableRandom random,
            List<Locking> kinds,
            boolean isDirect,
            UserProcess process,
            String name) {
        this.journal = journal;
        this.faults = faults;
        this.trigger = trigger;
        this.random = random;
        this.locking = kinds.get(random.nextInt(kinds.size()));
        this.byRename = !isDirect && random.nextBoolean();
        this.locksState = !byRename && !locking.isByName() && random.nextBoolean();
        this.openFlags = isDirect ? OpenFlags.DIRECT | OpenFlags.DATA_SYNC : 0;
        this.directory = process.mkdir(InodeId.ROOT, Name.of(name));
        this.byName = new LockByName(journal, directory, locking == Locking.LOCK_DIRECTORY, false);
        journal.add(name + " uses " + this);
        if (!locking.isByName()) {
            process.create(directory, LOCK, WRITE_ONLY).close();
        }
        try (Descriptor state = process.create(directory, STATE, WRITE_ONLY)) {
            state.write(0, new byte[PAGE_BYTES], true);
            state.fsync(false);
        }
    }

    /** Makes one update, unless another instance holds the lock file or lock directory. */
    void update(MountHost mount, UserProcess process) {
        boolean locked;
        try (Held _ = running.lock(false)) {
            runningCount++;
            try {
                locked =
                        locking.isByName()
                                ? updateUnderName(mount, process)
                                : updateUnderFileLock(mount, process);
            } finally {
                runningCount--;
            }
        }
        if (!locked && runningCount == 0) {
            removeStaleLock(process);
        }
    }

    private boolean updateUnderFileLock(MountHost mount, UserProcess process) {
        boolean flock = locking == Locking.FLOCK;
        try (Descriptor lock =
                locksState
                        ? process.open(directory, STATE, READ_WRITE | openFlags)
                        : process.open(directory, LOCK, READ_WRITE)) {
            lock.lock(flock, FileLock.Type.EXCLUSIVE, true);
            acknowledgeHandedOver(mount);
            if (locksState) {
                readAndWrite(mount, process, lock);
            } else {
                updateInSomeProcess(mount, process);
            }
            if (random.nextBoolean()) {
                lock.lock(flock, FileLock.Type.UNLOCK, false);
            }
        }
        return true;
    }

    /** The new holder must see the unsynced updates of other hosts, unless it broke their lock. */
    private void acknowledgeHandedOver(MountHost holder) {
        List<Unsynced> ofOthers =
                unsynced.stream().filter(update -> !update.mount.equals(holder)).toList();
        unsynced.removeAll(ofOthers);
        for (Unsynced update : ofOthers) {
            if (VirtualTime.now() - update.beganNs < ORDERLY_HAND_OVER_NS
                    && faults.hasOnlyNewFaultsOfMountsSince(update.beganNs)) {
                journal.add("update " + update.bit + " in " + directory + " is handed over");
                acknowledged.set(update.bit);
                trigger.onMoment(Moment.HANDED_OVER, update.mount);
            }
        }
    }

    private boolean updateUnderName(MountHost mount, UserProcess process) {
        if (!byName.tryLock(process)) {
            return false;
        }
        trigger.onMoment(Moment.LOCKED, mount);
        updateInSomeProcess(mount, process);
        byName.unlock(process);
        return true;
    }

    /**
     * Removes the lock file or lock directory that a failed instance has left, as an administrator
     * would.
     */
    private void removeStaleLock(UserProcess process) {
        try (Held _ = running.lock(true)) {
            NameSteps.racing(() -> byName.unlock(process));
            process.fsyncDirectory(directory);
        }
    }

    /** Some applications leave the work to a child, which may start a new session as sudo does. */
    private void updateInSomeProcess(MountHost mount, UserProcess holder) {
        if (random.nextBoolean()) {
            readAndWrite(mount, holder, null);
            return;
        }
        UserProcess child = holder.fork(random.nextBoolean());
        try {
            readAndWrite(mount, child, null);
        } finally {
            child.exit();
        }
    }

    /**
     * @param locked the state if it has the lock. Closing another descriptor would release that
     */
    private void readAndWrite(MountHost mount, UserProcess process, @Nullable Descriptor locked) {
        long beganNs = VirtualTime.now();
        boolean wasPresent = !mount.wasAbsentSince(beganNs);
        var required = (BitSet) acknowledged.clone();
        BitSet bits = locked == null ? read(process) : BitSet.valueOf(locked.read(0, PAGE_BYTES));
        int own = updateCount++ % (PAGE_BYTES * Byte.SIZE);
        bits.set(own);
        trigger.onMoment(Moment.READ, mount);
        VirtualTime.sleep(VirtualTime.between(random, 10 * US, 200 * MS));
        byte[] bytes = Arrays.copyOf(bits.toByteArray(), PAGE_BYTES);
        // An unlock stores what was written under a file lock, but removing a lock file or lock
        // directory does not.
        boolean syncs = locking.isByName() || random.nextInt(4) > 0;
        if (byRename) {
            Name temporary = Name.of("new" + own);
            try (Descriptor file = process.create(directory, temporary, WRITE_ONLY | EXCLUSIVE)) {
                file.write(0, bytes, true);
                file.fsync(false);
            }
            trigger.onMoment(Moment.WRITTEN, mount);
            process.rename(directory, temporary, directory, STATE, 0);
            if (syncs) {
                process.fsyncDirectory(directory);
            }
        } else if (locked != null) {
            overwrite(mount, locked, bytes, syncs);
        } else {
            try (Descriptor file = process.open(directory, STATE, WRITE_ONLY | openFlags)) {
                overwrite(mount, file, bytes, syncs);
            }
        }
        if (syncs) {
            journal.add("update " + own + " in " + directory + " is acknowledged");
            requireAll(required, bits);
            acknowledged.set(own);
        } else if (wasPresent) {
            unsynced.add(new Unsynced(own, mount, beganNs));
        }
    }

    private void overwrite(MountHost mount, Descriptor file, byte[] bytes, boolean syncs) {
        file.write(0, bytes, false);
        trigger.onMoment(Moment.WRITTEN, mount);
        if (syncs) {
            file.fsync(false);
        }
    }

    private BitSet read(UserProcess process) {
        try (Descriptor file = process.open(directory, STATE, READ_ONLY | openFlags)) {
            return BitSet.valueOf(file.read(0, PAGE_BYTES));
        }
    }

    /** Checks the file after all instances have ended. */
    void verify(UserProcess process) {
        requireAll((BitSet) acknowledged.clone(), read(process));
    }

    private void requireAll(BitSet required, BitSet found) {
        required.andNot(found);
        journal.check(
                required.isEmpty(),
                "an acknowledged update is lost",
                () -> "the file in " + directory + " lacks " + required + "; it uses " + this);
    }

    @Override
    public String toString() {
        return locking
                + (locksState ? " on the state" : "")
                + (byRename ? " and renames" : " and writes in place");
    }
}
