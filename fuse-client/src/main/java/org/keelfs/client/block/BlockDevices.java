package org.keelfs.client.block;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.DeviceNames;
import org.keelfs.namespace.Modes;

/**
 * Creates, changes and attaches the block devices of a volume, which are the regular files in its
 * directory {@code block-devices}. A device is either single (written by one host) or shared (by
 * many). Changes are durable when a method returns. Methods throw {@link FsException} with a
 * one-line message for the user. Used by one thread.
 */
public final class BlockDevices {
    private static final int DIRECTORY_MODE = 0755;
    private static final int DEVICE_MODE = 0600;

    private final BlockParts parts;
    private final FileSystem files;
    private final Volume volume;
    private final Call call;

    /**
     * @param call the user; its calls may wait
     */
    public BlockDevices(BlockParts parts, Call call) {
        this.parts = parts;
        this.files = parts.files();
        this.call = call;
        this.volume = new Volume(files, call);
    }

    /**
     * Creates a device that reads as zeros.
     *
     * @param size in bytes, a multiple of the sector size
     */
    public void create(String name, long size, boolean shared) {
        requireSectors(size);
        make(
                name,
                file -> {
                    file.truncate(size);
                    file.fsync();
                    if (shared) {
                        parts.checked().setShared(call, file.inode(), true);
                    }
                });
    }

    /** Creates a single-host device as a point-in-time copy of another device. */
    public void snapshot(String name, String newName) {
        InodeId source = find(name).inode();
        make(newName, file -> parts.checked().cloneFile(call, source, file.inode()));
    }

    /**
     * Creates a device's file, and links it only once it is complete, so that an interrupted
     * command leaves nothing behind.
     */
    private void make(String name, Consumer<VolumeFile> fill) {
        Name entry = entry(name);
        InodeId directory = directory();
        if (volume.lookup(directory, entry) != null) {
            throw new FsException(Errno.EEXIST, "there is a device " + name + " already");
        }
        try (VolumeFile file = volume.createUnnamed(directory, DEVICE_MODE)) {
            fill.accept(file);
            files.link(call, file.inode(), directory, entry);
            file.fsync();
        }
    }

    /**
     * Changes the size. A device may grow while hosts use it.
     *
     * @param mayShrink whether the bytes beyond the new end may be discarded
     */
    public void resize(String name, long size, boolean mayShrink) {
        requireSectors(size);
        Attributes device = find(name);
        if (size >= device.size()) {
            grow(device, size);
        } else if (!mayShrink) {
            throw new FsException(
                    Errno.EINVAL,
                    name + " would lose the bytes beyond its new end; add --shrink to allow that");
        } else if (device.isSharedDevice()) {
            throw new FsException(
                    Errno.EINVAL,
                    "a shared device cannot shrink; first run: keelfs block set "
                            + name
                            + " --single");
        } else {
            try (DeviceLock lock = alone(name, device)) {
                setSize(lock.inode(), size);
            }
        }
        sync();
    }

    /**
     * Extends a device. Unlike truncate(2), this cannot undo a larger size that another command has
     * just set.
     */
    private void grow(Attributes device, long size) {
        if (device.isSharedDevice()) {
            setSize(device.inode(), size); // The server refuses a smaller size.
        } else if (size > device.size()) {
            long handle = files.open(call, device.inode(), OpenFlags.READ_WRITE).handle();
            try {
                files.fallocate(call, device.inode(), handle, 0, size - 1, 1);
                files.fsync(call, device.inode(), handle, false);
            } finally {
                files.release(call, device.inode(), handle, 0, false);
            }
        }
    }

    private void setSize(InodeId inode, long size) {
        var _ = files.setAttributes(call, inode, AttributeChange.ofSize(size, 0));
    }

    /** Changes the mode of a device that no host uses. */
    public void setShared(String name, boolean shared) {
        Attributes device = find(name);
        if (device.isSharedDevice() == shared) {
            return;
        }
        if (shared && device.size() % SectorRun.SECTOR_BYTES != 0) {
            throw new FsException(
                    Errno.EINVAL,
                    "the size of " + name + " is not a multiple of 4K; resize it first");
        }
        try (DeviceLock lock = alone(name, device)) {
            parts.checked().setShared(call, lock.inode(), shared);
        }
    }

    /** Removes a device that no host uses. */
    public void remove(String name) {
        try (DeviceLock _ = alone(name, find(name))) {
            files.unlink(call, directory(), entry(name));
            sync();
        }
    }

    /** Throws EBUSY if a host uses a device of this name. */
    public void requireUnused(String name) {
        Attributes device = DeviceNames.isName(name) ? findOrNull(name) : null;
        List<String> users = device == null ? List.of() : users(device.inode());
        if (!users.isEmpty()) {
            throw new FsException(Errno.EBUSY, name + " is in use by " + String.join(", ", users));
        }
    }

    /** The hosts that use a device, as {@code keelfs status} names them. */
    public List<String> users(InodeId device) {
        return DeviceLock.holders(parts, device).stream()
                .map(one -> one.getHolder() + (one.getDisconnected() ? " (disconnected)" : ""))
                .toList();
    }

    /**
     * Attaches a device for long-term use.
     *
     * @throws FsException EBUSY, naming the host that has a single-host device attached
     */
    public Attachment attach(String name, boolean readOnly) {
        parts.session().renew(); // Renew first, so that a refused host is told this host's name.
        Attachment attachment = open(name, readOnly);
        if (attachment instanceof SharedDevice shared) {
            shared.prepare(!readOnly);
        }
        return attachment;
    }

    /**
     * Attaches a device for a few requests. Unlike {@link #attach}, it opens only those chunks of a
     * shared device that the requests need.
     */
    public Attachment open(String name, boolean readOnly) {
        Attributes device = find(name);
        // A SHARED epoch lets every host write, so a user with only read permission gets the
        // device as a plain file.
        if (device.isSharedDevice()
                && (!readOnly || parts.checked().mayWrite(call, device.inode()))) {
            files.access(call, device.inode(), Modes.READ | Modes.WRITE);
            Supplier<DeviceLock> lock =
                    () -> lock(name, device, OpenFlags.READ_ONLY, FileLock.Type.SHARED);
            return new SharedDevice(parts, lock.get(), lock);
        }
        return new SingleDevice(
                files,
                call,
                name,
                readOnly
                        ? lock(name, device, OpenFlags.READ_ONLY, FileLock.Type.SHARED)
                        : lock(name, device, OpenFlags.READ_WRITE, FileLock.Type.EXCLUSIVE));
    }

    private DeviceLock alone(String name, Attributes device) {
        return lock(name, device, OpenFlags.READ_ONLY, FileLock.Type.EXCLUSIVE);
    }

    /**
     * Locks a device and checks it again, because only under the lock is it certain to keep its
     * name and its mode.
     */
    private DeviceLock lock(String name, Attributes device, int flags, FileLock.Type type) {
        var lock = new DeviceLock(parts, call, name, device.inode(), flags, type);
        try {
            Attributes now = find(name);
            if (!now.inode().equals(device.inode())
                    || now.isSharedDevice() != device.isSharedDevice()) {
                throw new FsException(
                        Errno.ESTALE, name + " was replaced, or has changed its mode");
            }
            return lock;
        } catch (FsException e) {
            lock.close();
            throw e;
        }
    }

    private Attributes find(String name) {
        Attributes device = findOrNull(name);
        if (device == null) {
            throw new FsException(
                    Errno.ENOENT, "there is no device " + name + " (see keelfs block list)");
        }
        return device;
    }

    private @Nullable Attributes findOrNull(String name) {
        Name entry = entry(name);
        Attributes directory = volume.lookup(InodeId.ROOT, Name.of(DeviceNames.DIRECTORY));
        Attributes device =
                directory == null || !directory.isDirectory()
                        ? null
                        : volume.lookup(directory.inode(), entry);
        return device == null || !device.isRegular() ? null : device;
    }

    /** Returns the directory of the devices, creating it if necessary. */
    private InodeId directory() {
        Name name = Name.of(DeviceNames.DIRECTORY);
        Attributes directory = volume.findOrMakeDirectory(InodeId.ROOT, name, DIRECTORY_MODE);
        if (!directory.isDirectory()) {
            throw new FsException(
                    Errno.ENOTDIR,
                    "/" + DeviceNames.DIRECTORY + " of the volume is not a directory");
        }
        return directory.inode();
    }

    private void sync() {
        files.fsyncDirectory(call, InodeId.ROOT, 0, false);
    }

    private static Name entry(String name) {
        if (!DeviceNames.isName(name)) {
            throw new FsException(
                    Errno.EINVAL,
                    "the name of a device has up to 64 letters, digits, '.', '_' and '-', and begins with a letter or digit");
        }
        return Name.of(name);
    }

    private static void requireSectors(long size) {
        if (size <= 0 || size % SectorRun.SECTOR_BYTES != 0) {
            throw new FsException(Errno.EINVAL, "the size of a device is a multiple of 4K");
        }
    }
}
