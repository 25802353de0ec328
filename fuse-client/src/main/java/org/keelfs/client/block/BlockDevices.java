package org.keelfs.client.block;

import java.util.List;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.rights.CheckedFileSystem;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.DeviceNames;
import org.keelfs.namespace.Modes;

/**
 * The block devices of a volume: the regular files in its directory {@code block-devices}. Changes
 * are durable when a method returns. Methods throw {@link FsException} with a line for the user.
 * Used by one thread.
 */
public final class BlockDevices {
    private static final int DIRECTORY_MODE = 0755;
    private static final int DEVICE_MODE = 0600;

    private final BlockParts parts;
    private final CheckedFileSystem files;
    private final Call call;

    /**
     * @param call the user; its calls may wait
     */
    public BlockDevices(BlockParts parts, Call call) {
        this.parts = parts;
        this.files = parts.files();
        this.call = call;
    }

    /**
     * Makes a device of zeros.
     *
     * @param size bytes, whole sectors
     */
    public void create(String name, long size, boolean shared) {
        requireSectors(size);
        make(
                name,
                (inode, handle) -> {
                    setSize(inode, handle, size);
                    files.fsync(call, inode, handle, false);
                    if (shared) {
                        files.setShared(call, inode, true);
                    }
                });
    }

    /** Makes a single device with the contents that another one has at one moment. */
    public void snapshot(String name, String newName) {
        InodeId source = find(name).inode();
        make(newName, (inode, _) -> files.cloneFile(call, source, inode));
    }

    /** The file has no name until it is whole. So an interrupted command leaves nothing. */
    private void make(String name, ObjLongConsumer<InodeId> fill) {
        Name entry = entry(name);
        InodeId directory = directory();
        if (lookup(directory, entry) != null) {
            throw new FsException(Errno.EEXIST, "there is a device " + name + " already");
        }
        Created created = files.createUnnamed(call, directory, DEVICE_MODE, OpenFlags.READ_WRITE);
        InodeId inode = created.entry().attributes().inode();
        long handle = created.opened().handle();
        try {
            fill.accept(inode, handle);
            parts.names().link(call, inode, directory, entry);
            files.fsync(call, inode, handle, false);
        } finally {
            files.release(call, inode, handle, 0, false);
        }
    }

    /**
     * Changes the size. A device may grow while hosts use it.
     *
     * @param mayShrink whether the bytes behind the new end may be dropped
     */
    public void resize(String name, long size, boolean mayShrink) {
        requireSectors(size);
        Attributes device = find(name);
        if (size >= device.size()) {
            grow(device, size);
        } else if (!mayShrink) {
            throw new FsException(
                    Errno.EINVAL,
                    name + " would lose the bytes behind its new end; add --shrink to allow that");
        } else if (device.isSharedDevice()) {
            throw new FsException(
                    Errno.EINVAL,
                    "a shared device cannot shrink; first run: keelfs block set "
                            + name
                            + " --single");
        } else {
            try (DeviceLock lock = alone(name, device)) {
                setSize(lock.inode(), 0, size);
            }
        }
        sync();
    }

    /** Unlike truncate(2), this cannot undo a larger size that another command has just set. */
    private void grow(Attributes device, long size) {
        if (device.isSharedDevice()) {
            setSize(device.inode(), 0, size); // The server refuses a smaller size.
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

    private void setSize(InodeId inode, long handle, long size) {
        var _ =
                files.setAttributes(
                        call,
                        inode,
                        new AttributeChange(
                                null, null, null, size, null, null, null, handle, false));
    }

    /** Changes the mode of a device that no host uses. */
    public void setShared(String name, boolean shared) {
        Attributes device = find(name);
        if (device.isSharedDevice() == shared) {
            return;
        }
        if (shared && device.size() % SectorRun.SECTOR_BYTES != 0) {
            throw new FsException(
                    Errno.EINVAL, "the size of " + name + " is no multiple of 4K; resize it first");
        }
        try (DeviceLock lock = alone(name, device)) {
            files.setShared(call, lock.inode(), shared);
        }
    }

    /** Removes a device that no host uses. */
    public void remove(String name) {
        try (DeviceLock _ = alone(name, find(name))) {
            parts.names().unlink(call, directory(), entry(name));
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
     * Begins to use a device for a long time.
     *
     * @throws FsException EBUSY that names the host which has a single device
     */
    public Attachment attach(String name, boolean readOnly) {
        parts.session().renew(); // A host that is refused shall hear the name of this one.
        Attachment attachment = open(name, readOnly);
        if (attachment instanceof SharedDevice shared) {
            shared.prepare(!readOnly);
        }
        return attachment;
    }

    /** The same for a few requests: a shared device opens only the chunks that they need. */
    public Attachment open(String name, boolean readOnly) {
        Attributes device = find(name);
        // A SHARED epoch lets each host write. A user who may only read gets the device as a plain
        // file.
        if (device.isSharedDevice() && (!readOnly || files.mayWrite(call, device.inode()))) {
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

    /** Only under the lock is it certain that the device keeps its name and its mode. */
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
        Attributes directory = lookup(InodeId.ROOT, Name.of(DeviceNames.DIRECTORY));
        Attributes device =
                directory == null || !directory.isDirectory()
                        ? null
                        : lookup(directory.inode(), entry);
        return device == null || !device.isRegular() ? null : device;
    }

    /** Makes the directory if need be. */
    private InodeId directory() {
        Name name = Name.of(DeviceNames.DIRECTORY);
        if (lookup(InodeId.ROOT, name) == null) {
            try {
                var _ = parts.names().makeDirectory(call, InodeId.ROOT, name, DIRECTORY_MODE);
            } catch (FsException e) {
                if (e.errno() != Errno.EEXIST) {
                    throw e;
                }
            }
        }
        Attributes directory = parts.names().lookup(call, InodeId.ROOT, name).attributes();
        if (!directory.isDirectory()) {
            throw new FsException(
                    Errno.ENOTDIR, "/" + DeviceNames.DIRECTORY + " of the volume is no directory");
        }
        return directory.inode();
    }

    private @Nullable Attributes lookup(InodeId parent, Name name) {
        try {
            return parts.names().lookup(call, parent, name).attributes();
        } catch (FsException e) {
            if (e.errno() != Errno.ENOENT) {
                throw e;
            }
            return null;
        }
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
