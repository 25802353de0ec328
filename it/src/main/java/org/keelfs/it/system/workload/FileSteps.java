package org.keelfs.it.system.workload;

import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;
import static org.keelfs.it.system.workload.VolumeModel.CHUNK_BYTES;

import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Random calls on one open file. Each step locks the affected part of the {@link FileModel}, makes
 * the call, and then checks the result against the model or updates the model.
 */
final class FileSteps {
    private static final Name XATTR = Name.of("user.x");
    private static final int PUNCH_HOLE = OpenFlags.FALLOC_PUNCH_HOLE | OpenFlags.FALLOC_KEEP_SIZE;
    private static final List<Integer> FALLOCATE_MODES =
            List.of(
                    0,
                    PUNCH_HOLE,
                    PUNCH_HOLE,
                    OpenFlags.FALLOC_ZERO_RANGE,
                    OpenFlags.FALLOC_ZERO_RANGE | OpenFlags.FALLOC_KEEP_SIZE);

    private final VolumeModel volume;
    private final SplittableRandom random;
    private final UserProcess process;
    private final Descriptor descriptor;
    private final InodeId inode;
    private final FileModel file;

    FileSteps(
            VolumeModel volume,
            SplittableRandom random,
            UserProcess process,
            Descriptor descriptor) {
        this.volume = volume;
        this.random = random;
        this.process = process;
        this.descriptor = descriptor;
        this.inode = descriptor.inode();
        this.file = volume.file(inode);
    }

    /** An offset near the boundary of a chunk, where most special cases are. */
    private long offset() {
        long near =
                (long) random.nextInt(volume.chunks) * CHUNK_BYTES
                        + random.nextInt(-12_000, 24_000);
        return Math.max(0, isAligned() ? near & -PAGE_BYTES : near);
    }

    private boolean isAligned() {
        return volume.isMostlyDirect ? random.nextInt(30) > 0 : random.nextInt(3) == 0;
    }

    private int length() {
        if (random.nextInt(60) == 0) {
            return random.nextInt(1, 300_000);
        }
        return isAligned() ? PAGE_BYTES * random.nextInt(1, 4) : random.nextInt(1, 9_000);
    }

    /**
     * Makes a change. After an error other than EDQUOT, the state of the file is unknown, so the
     * model becomes inexact.
     */
    void change(Runnable call) {
        try {
            call.run();
            if (volume.syncsEachChange && file.exact) {
                descriptor.fsync(false);
            }
        } catch (FailedCall e) {
            file.exact &= e.errno() == Errno.EDQUOT && !e.request().equals("fsync");
            throw e;
        }
    }

    void read() {
        long offset = random.nextInt(5) == 0 ? Math.max(0, file.size - 5_000) : offset();
        volume.read(descriptor, file, offset, 3 * length());
    }

    void write() {
        long offset = offset();
        byte[] bytes = newBytes();
        try (Held _ = file.turnToWrite(offset, bytes.length)) {
            boolean extending = offset + bytes.length > file.size;
            change(() -> file.write(offset, bytes, descriptor.write(offset, bytes, extending)));
        }
    }

    void append() {
        byte[] bytes = newBytes();
        try (Held _ = file.turn(true)) {
            long size = file.size;
            change(() -> file.write(size, bytes, descriptor.append(size, bytes)));
        }
    }

    /**
     * Returns the data for a write. The first byte identifies the write in the journal, and the
     * random bytes reveal misplaced sectors.
     */
    private byte[] newBytes() {
        byte[] bytes = new byte[length()];
        Arrays.fill(bytes, (byte) random.nextInt(1, 128));
        for (int i = 100; i < bytes.length; i += 512) {
            bytes[i] = (byte) random.nextInt();
        }
        return bytes;
    }

    void store() {
        long offset = offset() & -PAGE_BYTES;
        try (Held _ = file.turn(offset, offset + PAGE_BYTES, true)) {
            if (descriptor.mayRead() && offset + PAGE_BYTES <= file.size) {
                change(() -> descriptor.store(offset, page -> storeInto(offset, page)));
            }
        }
    }

    private void storeInto(long offset, byte[] page) {
        volume.compare(inode, file, offset, PAGE_BYTES, page);
        if (page.length == PAGE_BYTES) {
            Arrays.fill(page, 7, 900, (byte) random.nextInt(1, 128));
            file.write(offset, page, PAGE_BYTES);
            file.mapped.add(offset);
        }
    }

    void truncate(boolean huge) {
        long size =
                huge && file.size < VolumeModel.DATA_BYTES_MAX
                        ? random.nextLong(130L << 20, 300L << 20)
                        : offset();
        try (Held _ = file.turn(true)) {
            change(
                    () -> {
                        resize(size);
                        file.resize(size);
                    });
        }
    }

    private void resize(long size) {
        switch (size > Math.max(file.size, VolumeModel.DATA_BYTES_MAX) ? random.nextInt(3) : 0) {
            case 1 -> descriptor.fallocate(0, 0, size);
            case 2 -> descriptor.write(size - 1, new byte[1], true);
            default -> descriptor.truncate(size);
        }
    }

    void fallocate() {
        int mode = FALLOCATE_MODES.get(random.nextInt(FALLOCATE_MODES.size()));
        int length = (random.nextInt(5) == 0 ? CHUNK_BYTES : 0) + length();
        long offset = offset();
        try (Held _ = file.turnToWrite(offset, length)) {
            change(
                    () -> {
                        descriptor.fallocate(mode, offset, length);
                        if (mode != 0) {
                            file.zero(offset, length);
                        }
                        if ((mode & OpenFlags.FALLOC_KEEP_SIZE) == 0) {
                            file.size = Math.max(file.size, offset + length);
                        }
                    });
        }
    }

    void copyFrom(Descriptor source) {
        copy(source, offset(), offset(), length());
    }

    void cloneFrom(Descriptor source) {
        long from = (long) random.nextInt(Math.max(1, volume.chunks - 1)) * CHUNK_BYTES;
        long to = (long) random.nextInt(volume.chunks) * CHUNK_BYTES;
        copy(source, from, to, CHUNK_BYTES * random.nextInt(1, 3));
    }

    private void copy(Descriptor source, long from, long to, int length) {
        if (source.inode().equals(inode) || !source.mayRead()) {
            return;
        }
        FileModel other = volume.file(source.inode());
        boolean sourceFirst = source.inode().value() < inode.value();
        try (Held _ = sourceFirst ? other.turn(false) : file.turn(true);
                Held _ = sourceFirst ? file.turn(true) : other.turn(false)) {
            change(
                    () -> {
                        int count = (int) descriptor.copyFrom(source, from, to, length);
                        volume.check(
                                other.exact,
                                count == 0 ? from >= other.size : from + count <= other.size,
                                "length of a copy",
                                () -> count + " bytes from " + from + " of " + other.size);
                        file.exact &= other.exact;
                        file.write(to, Arrays.copyOf(other.read(from, count), count), count);
                    });
        }
    }

    void fsync() {
        change(() -> descriptor.fsync(random.nextBoolean()));
    }

    void stat() {
        if (random.nextInt(3) == 0) {
            statBlocks();
            return;
        }
        long part =
                List.of(FileModel.END - 1, FileModel.END - 1, FileModel.OWNER, FileModel.MODE)
                        .get(random.nextInt(4));
        try (Held _ = file.turn(part, part + 1, false)) {
            Attributes found = process.stat(inode);
            if (part == FileModel.OWNER) {
                checkAttribute("owner", found.uid(), file.uid);
            } else if (part == FileModel.MODE) {
                checkAttribute("mode", found.mode(), file.mode);
            } else {
                checkAttribute("size", found.size(), file.size);
            }
        }
    }

    private void statBlocks() {
        try (Held _ = file.turn(false)) {
            long shown = process.stat(inode).allocatedSectors();
            volume.checkBlocks(file.exact, inode, shown, file.sectorsMin());
        }
    }

    private void checkAttribute(String name, long found, long right) {
        volume.check(
                file.exact, found == right, name, () -> inode + " has " + found + ", not " + right);
    }

    /** SEEK_DATA may report data in a hole, but must not skip any. */
    void seek() {
        long offset = offset();
        try (Held _ = file.turn(false)) {
            long data = descriptor.seekData(offset);
            byte[] skipped =
                    file.read(offset, data < 0 ? 50_000 : Math.clamp(data - offset, 0, 50_000));
            volume.check(
                    file.exact,
                    Arrays.equals(skipped, new byte[skipped.length]),
                    "SEEK_DATA",
                    () -> inode + " has data between " + offset + " and " + data);
        }
    }

    void chown() {
        int uid = 1000 + random.nextInt(3);
        set(
                FileModel.OWNER,
                "chown " + uid,
                AttributeChange.ofOwner(uid, null),
                () -> file.uid = uid);
    }

    void chmod() {
        int mode = 0600 | random.nextInt(0200);
        set(FileModel.MODE, "chmod " + mode, AttributeChange.ofMode(mode), () -> file.mode = mode);
    }

    private void set(long part, String what, AttributeChange change, Runnable updateModel) {
        try (Held _ = file.turn(part, part + 1, true)) {
            change(
                    () -> {
                        process.setAttributes(inode, what, change);
                        updateModel.run();
                    });
        }
    }

    void xattr() {
        int length = random.nextInt(1, 100);
        try (Held _ = file.turn(FileModel.XATTR, FileModel.XATTR + 1, true)) {
            if (random.nextBoolean()) {
                checkAttribute(
                        "extended attribute", process.xattrLength(inode, XATTR), file.xattrLength);
                return;
            }
            change(
                    () -> {
                        process.setXattr(inode, XATTR, new byte[length]);
                        file.xattrLength = length;
                    });
        }
    }

    /**
     * Writes under an exclusive lock, or reads the attributes under a shared one.
     *
     * @param locksHold false once an absent host may have lost a lock that it believes to have
     */
    void lock(BooleanSupplier locksHold) {
        boolean exclusive = random.nextInt(3) > 0;
        boolean flock = inode.value() % 2 == 0; // The two kinds of lock do not exclude each other.
        var type = exclusive ? FileLock.Type.EXCLUSIVE : FileLock.Type.SHARED;
        if (!descriptor.lock(flock, type, random.nextInt(3) > 0)) {
            return;
        }
        volume.check(
                locksHold.getAsBoolean(),
                exclusive ? file.lockHolders == 0 : file.lockHolders >= 0,
                "grant of a lock",
                () -> inode + " has two holders");
        file.lockHolders += exclusive ? -1 : 1;
        try {
            if (exclusive) {
                write();
            } else {
                stat();
            }
        } finally {
            file.lockHolders -= exclusive ? -1 : 1;
            descriptor.lock(flock, FileLock.Type.UNLOCK, false);
        }
    }
}
