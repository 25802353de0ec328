package org.keelfs.it.system.workload;

import static org.keelfs.client.api.OpenFlags.DATA_SYNC;
import static org.keelfs.client.api.OpenFlags.DIRECT;
import static org.keelfs.client.api.OpenFlags.READ_ONLY;
import static org.keelfs.client.api.OpenFlags.READ_WRITE;
import static org.keelfs.client.api.OpenFlags.WRITE_ONLY;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.it.system.kernel.UserProcess.Listed;
import org.keelfs.it.system.workload.VolumeModel.Slot;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Random calls by path, which check and update the slots of the {@link VolumeModel}. */
final class NameSteps {
    /** Now and then so many files are saved in a row that the mount allocates spare chunks. */
    private static final int SAVE_RUN = 24;

    /** The errors that a call by path can get when it races with a change by another process. */
    private static final Set<Errno> OF_RACES =
            Set.of(Errno.ENOENT, Errno.EEXIST, Errno.ESTALE, Errno.ENOTEMPTY);

    private static final List<Integer> OPEN_FLAGS =
            List.of(
                    READ_WRITE,
                    READ_WRITE,
                    READ_WRITE,
                    READ_WRITE | DIRECT,
                    READ_WRITE | DATA_SYNC,
                    READ_ONLY,
                    WRITE_ONLY);

    private final VolumeModel volume;
    private final SplittableRandom random;
    private final UserProcess process;

    NameSteps(VolumeModel volume, SplittableRandom random, UserProcess process) {
        this.volume = volume;
        this.random = random;
        this.process = process;
    }

    private <T> T any(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    private FileSteps stepsOn(Descriptor descriptor) {
        return new FileSteps(volume, random, process, descriptor);
    }

    /**
     * Runs calls that the simulator does not serialize, and ignores the errors that races with
     * other processes can cause.
     */
    static void racing(Runnable calls) {
        try {
            calls.run();
        } catch (FailedCall e) {
            if (!OF_RACES.contains(e.errno())) {
                throw e;
            }
        }
    }

    /**
     * Changes one or two slots. After an error other than EDQUOT, their state is unknown, so they
     * become inexact.
     */
    private void change(Slot one, Slot other, Runnable calls) {
        try (Held _ = (one.index < other.index ? one : other).turn(true);
                Held _ = (one.index < other.index ? other : one).turn(true)) {
            boolean exact = one.exact && other.exact;
            one.exact = exact;
            other.exact = exact;
            if (!exact) {
                racing(calls);
                return;
            }
            try {
                calls.run();
                if (volume.syncsEachChange) {
                    process.fsyncDirectory(one.directory);
                    process.fsyncDirectory(other.directory);
                }
            } catch (FailedCall e) {
                one.exact = e.errno() == Errno.EDQUOT;
                other.exact = one.exact;
                throw e;
            }
        }
    }

    /**
     * Opens or creates a file.
     *
     * @param mayTruncate whether to use O_TRUNC at times
     */
    void open(boolean mayTruncate) {
        Slot slot = any(volume.slots);
        int flags =
                volume.isMostlyDirect && random.nextInt(30) > 0
                        ? READ_WRITE | DIRECT | DATA_SYNC
                        : any(OPEN_FLAGS);
        if (random.nextBoolean()) {
            process.permissions(slot.directory);
        }
        change(
                slot,
                slot,
                () -> {
                    InodeId found = volume.lookup(process, slot);
                    if (found == null) {
                        slot.inode = process.create(slot.directory, slot.name, flags).inode();
                    } else if (mayTruncate && OpenFlags.writes(flags) && random.nextInt(8) == 0) {
                        openTruncating(found, flags);
                    } else {
                        process.open(found, flags);
                    }
                });
    }

    private void openTruncating(InodeId inode, int flags) {
        FileModel file = volume.file(inode);
        try (Held _ = file.turn(true)) {
            try {
                stepsOn(process.open(inode, flags | OpenFlags.TRUNCATE))
                        .change(() -> file.resize(0));
            } catch (FailedCall e) {
                file.exact = false;
                throw e;
            }
        }
    }

    void rename() {
        Slot from = any(volume.slots);
        Slot to = any(volume.slots);
        change(
                from,
                to,
                () -> {
                    InodeId source = from.inode;
                    InodeId target = to.inode;
                    if (source == null || source.equals(target)) {
                        return;
                    }
                    int special =
                            target == null
                                    ? UserProcess.RENAME_NOREPLACE
                                    : UserProcess.RENAME_EXCHANGE;
                    int flags = random.nextInt(3) > 0 ? special : 0;
                    process.rename(from.directory, from.name, to.directory, to.name, flags);
                    from.inode = flags == UserProcess.RENAME_EXCHANGE ? target : null;
                    to.inode = source;
                });
    }

    void link() {
        Slot from = any(volume.slots);
        Slot to = any(volume.slots);
        change(
                from,
                to,
                () -> {
                    if (volume.lookup(process, from) instanceof InodeId inode) {
                        linkIfAbsent(inode, to);
                    }
                });
    }

    private void linkIfAbsent(InodeId inode, Slot slot) {
        if (volume.lookup(process, slot) == null) {
            process.link(inode, slot.directory, slot.name);
            slot.inode = inode;
        }
    }

    void unlink() {
        Slot slot = any(volume.slots);
        change(
                slot,
                slot,
                () -> {
                    if (volume.lookup(process, slot) != null) {
                        process.remove(slot.directory, slot.name, false);
                        slot.inode = null;
                    }
                });
    }

    void tmpfile() {
        Slot slot = any(volume.slots);
        try (Descriptor unnamed = process.createUnnamed(slot.directory)) {
            stepsOn(unnamed).write();
            change(slot, slot, () -> linkIfAbsent(unnamed.inode(), slot));
        }
    }

    void save() {
        for (int left = random.nextInt(SAVE_RUN) == 0 ? SAVE_RUN : 1; left > 0; left--) {
            saveOne();
        }
    }

    private void saveOne() {
        Slot slot = any(volume.slots);
        Name temporary = Name.of("new" + random.nextLong(Long.MAX_VALUE));
        Descriptor written =
                process.create(slot.directory, temporary, WRITE_ONLY | OpenFlags.EXCLUSIVE);
        try (written) {
            stepsOn(written).append();
        }
        change(
                slot,
                slot,
                () -> {
                    process.rename(slot.directory, temporary, slot.directory, slot.name, 0);
                    slot.inode = written.inode();
                });
    }

    /**
     * Writes and removes a temporary file. No other mount uses the directory, so this mount decides
     * the removal without the server.
     */
    void scratch(Name directoryName) {
        InodeId parent = volume.directories.getFirst();
        Name name = Name.of("tmp" + random.nextLong(Long.MAX_VALUE));
        racing(
                () -> {
                    InodeId directory =
                            process.lookup(parent, directoryName) instanceof InodeId found
                                    ? found
                                    : process.mkdir(parent, directoryName);
                    try (Descriptor written = process.create(directory, name, WRITE_ONLY)) {
                        stepsOn(written).append();
                    }
                    VirtualTime.sleep(VirtualTime.between(random, 10 * US, 5 * MS));
                    process.remove(directory, name, false);
                });
    }

    /**
     * Checks that a listing shows an existing entry exactly once if nobody changes that entry
     * during the listing.
     */
    void list() {
        Slot slot = any(volume.slots);
        try (Held _ = slot.turn(false)) {
            List<InodeId> found =
                    process.list(slot.directory, random.nextBoolean()).stream()
                            .filter(entry -> entry.name().equals(slot.name))
                            .map(Listed::inode)
                            .toList();
            volume.check(
                    slot.exact,
                    found.equals(slot.inode == null ? List.of() : List.of(slot.inode)),
                    "listing",
                    () -> slot.path + " is " + found + ", not " + slot.inode);
        }
    }

    /**
     * Changes the mode of a directory, or checks it. stat(2) must also never show an older version
     * than an earlier stat(2) on any host, although most changes of a shared directory recall no
     * lease.
     */
    void directory() {
        InodeId inode = any(volume.directories);
        VolumeModel.DirectoryModel model = volume.directory(inode);
        int step = random.nextInt(8);
        try (Held _ = model.turns.lock(step == 0)) {
            if (step == 0) {
                int mode = 0700 | random.nextInt(0100);
                model.mode = null;
                process.setAttributes(inode, "chmod " + mode, AttributeChange.ofMode(mode));
                if (volume.mayLose) {
                    process.fsyncDirectory(inode);
                }
                model.mode = mode;
                return;
            }
            long earlier = model.version;
            boolean isStat = step < 4;
            Attributes found = isStat ? process.stat(inode) : process.permissions(inode);
            volume.check(
                    model.mode != null,
                    Objects.equals(model.mode, found.mode()),
                    "mode of a directory",
                    () -> inode + " has " + found.mode() + ", not " + model.mode);
            volume.check(
                    isStat && !volume.mayLose,
                    found.version() >= earlier,
                    "version of a directory",
                    () -> inode + " has " + found.version() + " after " + earlier);
            model.version = Math.max(model.version, isStat ? found.version() : 0);
        }
    }

    /**
     * Changes subdirectories, which the model does not track. They serve to expose deadlocks, leaks
     * and fsck findings.
     */
    void tree() {
        InodeId parent = any(volume.directories);
        Name name = Name.of("t" + random.nextInt(2));
        Name leaf = Name.of("leaf");
        racing(
                () -> {
                    InodeId directory = process.lookup(parent, name);
                    if (directory == null) {
                        process.mkdir(parent, name);
                    } else if (random.nextInt(3) == 0) {
                        int flags = random.nextInt(3) == 0 ? UserProcess.RENAME_EXCHANGE : 0;
                        Name newName = Name.of("t" + random.nextInt(2));
                        process.rename(parent, name, any(volume.directories), newName, flags);
                    } else if (random.nextBoolean()) {
                        process.remove(parent, name, true);
                    } else if (process.lookup(directory, leaf) == null) {
                        process.symlink(directory, leaf, leaf.bytes());
                    } else {
                        process.remove(directory, leaf, false);
                    }
                });
    }

    /**
     * Reads what a backup tool or du(1) reads. This must not cause an absent host to lose anything.
     */
    void scan() {
        Slot slot = any(volume.slots);
        racing(
                () -> {
                    process.list(slot.directory, true);
                    try (Descriptor file = process.open(slot.directory, slot.name, READ_ONLY)) {
                        process.stat(file.inode());
                        file.read(0, 32 << 10);
                    }
                });
    }
}
