package org.keelfs.client.block;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.model.SectorRun;

/**
 * A block device that one host uses. It is accessed as an ordinary file, and so uses the file's
 * lease, cache and write buffer.
 */
final class SingleDevice implements BlockDevice, Attachment {
    /** The maximum number of extents in one reply. Each one costs a query to the storage nodes. */
    private static final int EXTENTS_MAX = 64;

    /** The size of the kernel's largest request, for which the write buffer is designed. */
    private static final int PIECE_BYTES = 1 << 20;

    private final FileSystem files;
    private final Call call;
    private final String name;
    private final DeviceLock lock;

    SingleDevice(FileSystem files, Call call, String name, DeviceLock lock) {
        this.files = files;
        this.call = call;
        this.name = name;
        this.lock = lock;
    }

    @Override
    public BlockDevice device() {
        return this;
    }

    @Override
    public long size() {
        return lock.attributes().size();
    }

    @Override
    public int blockBytesMin() {
        return 1;
    }

    @Override
    public void read(long offset, ByteBuffer target) {
        for (int done = 0; done < target.remaining(); done += PIECE_BYTES) {
            ByteBuffer piece = piece(target, done);
            int wanted = piece.remaining();
            if (files.read(call, lock.inode(), lock.handle(), offset + done, piece, false)
                    < wanted) {
                throw new FsException(Errno.EIO, "the file of " + name + " was truncated");
            }
        }
    }

    @Override
    public void write(long offset, ByteBuffer source) {
        var file = new VolumeFile(files, call, lock.inode(), lock.handle());
        for (int done = 0; done < source.remaining(); done += PIECE_BYTES) {
            file.writeFully(offset + done, piece(source, done));
        }
    }

    private static ByteBuffer piece(ByteBuffer all, int from) {
        return all.slice(all.position() + from, Math.min(PIECE_BYTES, all.remaining() - from));
    }

    @Override
    public void trim(long offset, long length) {
        check();
        if (length > 0) {
            int punch = OpenFlags.FALLOC_PUNCH_HOLE | OpenFlags.FALLOC_KEEP_SIZE;
            files.fallocate(call, lock.inode(), lock.handle(), punch, offset, length);
        }
    }

    @Override
    public void flush() {
        files.fsync(call, lock.inode(), lock.handle(), true);
        check(); // fsync(2) reports a lost write only once.
    }

    @Override
    public List<Extent> extents(long offset, long length) {
        var extents = new ArrayList<Extent>();
        long end = offset + length;
        for (long at = offset; at < end && extents.size() < EXTENTS_MAX; ) {
            long data = seek(at, OpenFlags.SEEK_DATA, end);
            // Advance by at least a sector, because a trim may happen between the two seeks.
            long next =
                    data > at
                            ? data
                            : Math.max(
                                    seek(at, OpenFlags.SEEK_HOLE, end),
                                    Math.min(end, at + SectorRun.SECTOR_BYTES));
            extents.add(new Extent(next - at, data > at));
            at = next;
        }
        return extents;
    }

    private long seek(long offset, int whence, long end) {
        try {
            return Math.min(end, files.seek(call, lock.inode(), lock.handle(), offset, whence));
        } catch (FsException e) {
            if (e.errno() != Errno.ENXIO) {
                throw e;
            }
            return end;
        }
    }

    @Override
    public void check() {
        if (lock.isLost()) {
            throw new FsException(
                    Errno.EIO,
                    "this host was unreachable, and has lost "
                            + name
                            + " with the writes since the last flush");
        }
    }

    @Override
    public void close() {
        try (lock) {
            if (!lock.isLost()) {
                flush();
            }
        }
    }
}
