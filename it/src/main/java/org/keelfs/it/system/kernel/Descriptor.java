package org.keelfs.it.system.kernel;

import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.kernel.KernelModel.DirtyPage;
import org.keelfs.model.InodeId;

/**
 * An open file of a {@link UserProcess}. Each method takes the locks that Linux takes for that
 * system call, and throws {@link FailedCall} for an error. Dirty mapped pages are written back
 * before each call on the contents, so that the calls see them.
 */
public final class Descriptor implements AutoCloseable {
    private final UserProcess process;
    private final KernelModel kernel;
    private final InodeId inode;
    private final long handle;
    private final int flags;
    private final boolean cached;

    Descriptor(UserProcess process, KernelModel kernel, InodeId inode, Opened opened, int flags) {
        this.process = process;
        this.kernel = kernel;
        this.inode = inode;
        this.handle = opened.handle();
        this.flags = flags;
        this.cached = !opened.directIo() && (flags & OpenFlags.DIRECT) == 0;
    }

    public InodeId inode() {
        return inode;
    }

    public boolean mayRead() {
        return (flags & OpenFlags.ACCESS_MASK) != OpenFlags.WRITE_ONLY;
    }

    public boolean mayWrite() {
        return OpenFlags.writes(flags);
    }

    /** Whether reads go through the page cache, which asks the daemon only for whole pages. */
    public boolean isCached() {
        return cached;
    }

    /** pread(2). The result is shorter than {@code length} only at the end of the file. */
    public byte[] read(long offset, int length) {
        kernel.writeBack(inode);
        try (Held _ = cached ? kernel.lockPages(inode, offset, offset + length) : Held.NONE) {
            return request("read", offset, length, cached);
        }
    }

    private byte[] request(String name, long offset, int length, boolean intoCache) {
        byte[] bytes = new byte[length];
        Arrays.fill(bytes, (byte) 0x55); // Shows a hole for which the daemon writes no zeros.
        int count =
                process.ask(
                        inode,
                        name + " " + offset + "+" + length,
                        (files, call) ->
                                files.read(
                                        call,
                                        inode,
                                        handle,
                                        offset,
                                        ByteBuffer.wrap(bytes),
                                        intoCache));
        return Arrays.copyOf(bytes, count);
    }

    /**
     * pwrite(2); returns the number of bytes written.
     *
     * @param extending whether the write ends after the end of the file
     */
    public int write(long offset, byte[] bytes, boolean extending) {
        return write(offset, bytes, extending, flags);
    }

    /**
     * write(2) with O_APPEND; returns the number of bytes written.
     *
     * @param size the size of the file as the kernel knows it
     */
    public int append(long size, byte[] bytes) {
        return write(size, bytes, true, flags | OpenFlags.APPEND);
    }

    private int write(long offset, byte[] bytes, boolean extending, int writeFlags) {
        long end = offset + bytes.length;
        String name = writeFlags == flags ? "write " : "append ";
        kernel.writeBack(inode);
        try (Held _ = kernel.lockInode(inode, cached || extending);
                Held _ = cached ? kernel.lockPages(inode, end - 1, end) : Held.NONE) {
            return process.ask(
                    inode,
                    name + offset + "+" + bytes.length + " of " + bytes[0],
                    (files, call) ->
                            files.write(
                                    call,
                                    inode,
                                    handle,
                                    offset,
                                    ByteBuffer.wrap(bytes),
                                    writeFlags,
                                    false,
                                    false));
        }
    }

    /**
     * Stores into a page of a shared mapping. The daemon sees only the page fault, and later the
     * write-back.
     *
     * @param change gets the page's bytes, or fewer if the file ends before the end of the page;
     *     the page then stays clean
     */
    public void store(long offset, Consumer<byte[]> change) {
        kernel.mappedBy(inode).add(process.pid());
        try (Held _ = kernel.lockPages(inode, offset, offset + PAGE_BYTES)) {
            DirtyPage page = kernel.dirtyPages(inode).get(offset);
            if (page == null) {
                page = new DirtyPage(request("fault", offset, PAGE_BYTES, true), handle);
            }
            change.accept(page.bytes());
            if (page.bytes().length == PAGE_BYTES) {
                kernel.dirtyPages(inode).put(offset, page);
            }
        }
    }

    /**
     * Stores into a page that the kernel has kept from an earlier read or write, so that the daemon
     * sees no page fault.
     */
    public void storeIntoCached(long offset, byte[] page) {
        kernel.mappedBy(inode).add(process.pid());
        try (Held _ = kernel.lockPages(inode, offset, offset + PAGE_BYTES)) {
            kernel.dirtyPages(inode).put(offset, new DirtyPage(page, handle));
        }
    }

    /** ftruncate(2). */
    public void truncate(long size) {
        kernel.writeBack(inode);
        try (Held _ = kernel.lockInode(inode, true);
                Held _ = kernel.blockWriteBack(inode)) {
            process.setAttributes(inode, "truncate " + size, AttributeChange.ofSize(size, handle));
        }
    }

    /** fallocate(2). */
    public void fallocate(int mode, long offset, long length) {
        try (Held _ = kernel.lockInode(inode, true)) {
            kernel.writeBack(inode);
            process.tell(
                    inode,
                    "fallocate mode " + mode + " " + offset + "+" + length,
                    (files, call) -> files.fallocate(call, inode, handle, mode, offset, length));
        }
    }

    /** copy_file_range(2) into this file; returns the number of bytes copied. */
    public long copyFrom(Descriptor source, long from, long to, long length) {
        try (Held _ = kernel.lockInode(source.inode, true)) {
            kernel.writeBack(source.inode);
        }
        try (Held _ = kernel.lockInode(inode, true)) {
            kernel.writeBack(inode);
            return process.ask(
                    inode,
                    "copy " + to + "+" + length + " from " + source.inode + " " + from,
                    (files, call) ->
                            files.copyFileRange(
                                    call,
                                    source.inode,
                                    source.handle,
                                    from,
                                    inode,
                                    handle,
                                    to,
                                    length));
        }
    }

    /** lseek(2) with SEEK_DATA; returns -1 if no data follows. */
    public long seekData(long offset) {
        try (Held _ = kernel.lockInode(inode, true)) {
            kernel.writeBack(inode);
            return process.ask(
                    inode,
                    "lseek " + offset,
                    (files, call) -> files.seek(call, inode, handle, offset, OpenFlags.SEEK_DATA));
        } catch (FailedCall e) {
            if (e.errno() != Errno.ENXIO) {
                throw e;
            }
            return -1;
        }
    }

    /** fsync(2) or fdatasync(2). */
    public void fsync(boolean dataOnly) {
        try (Held _ = kernel.lockInode(inode, true)) {
            kernel.writeBack(inode);
            process.tell(
                    inode, "fsync", (files, call) -> files.fsync(call, inode, handle, dataOnly));
        }
    }

    /**
     * Locks or unlocks the whole file; returns false if there is a conflicting lock.
     *
     * @param flock true for flock(2), false for fcntl(2)
     */
    public boolean lock(boolean flock, FileLock.Type type, boolean waits) {
        return lock(new FileLock(flock, type, 0, Long.MAX_VALUE, process.pid()), waits);
    }

    /** Locks or unlocks one byte with fcntl(2), and waits for a conflicting lock. */
    public void lockByte(long offset, FileLock.Type type) {
        lock(new FileLock(false, type, offset, offset, process.pid()), true);
    }

    private boolean lock(FileLock lock, boolean waits) {
        try {
            process.tell(
                    inode,
                    (waits ? "setlkw " : "setlk ") + lock.type(),
                    (files, call) ->
                            files.setLock(call, inode, handle, process.pid(), lock, waits));
            return true;
        } catch (FailedCall e) {
            if (waits || e.errno() != Errno.EAGAIN) {
                throw e;
            }
            return false;
        }
    }

    /** close(2), which also releases the locks. Does nothing the second time. */
    @Override
    public void close() {
        if (!process.descriptors().remove(this)) {
            return;
        }
        kernel.writeBack(inode);
        int owner = process.pid();
        kernel.mappedBy(inode).remove(owner);
        try {
            process.tell(inode, "flush", (files, call) -> files.flush(call, inode, handle, owner));
        } finally {
            process.tell(
                    inode,
                    "release",
                    (files, call) -> files.release(call, inode, handle, owner, true));
        }
    }
}
