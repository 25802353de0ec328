package org.keelfs.client.volume;

import java.nio.ByteBuffer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.InodeId;

/**
 * An open regular file of a volume. Methods throw {@link org.keelfs.base.FsException}. Thread-safe.
 */
public record VolumeFile(FileSystem files, Call call, InodeId inode, long handle)
        implements AutoCloseable {
    /**
     * Writes all remaining bytes at an offset of the file, or throws. The buffer keeps its
     * position.
     */
    public void writeFully(long offset, ByteBuffer bytes) {
        // A write that reaches a quota limit is short. The next one throws.
        for (int done = 0; done < bytes.remaining(); ) {
            ByteBuffer rest = bytes.slice(bytes.position() + done, bytes.remaining() - done);
            done +=
                    files.write(
                            call,
                            inode,
                            handle,
                            offset + done,
                            rest,
                            OpenFlags.WRITE_ONLY,
                            false,
                            false);
        }
    }

    /** Sets the size in bytes, as ftruncate(2) does. */
    public void truncate(long size) {
        var _ = files.setAttributes(call, inode, AttributeChange.ofSize(size, handle));
    }

    /** Makes the file and all earlier changes to directory entries durable. */
    public void fsync() {
        files.fsync(call, inode, handle, false);
    }

    /** Like lseek(2) for data or a hole. Returns the given size if there is none. */
    public long seek(long from, int whence, long size) {
        try {
            return files.seek(call, inode, handle, from, whence);
        } catch (FsException e) {
            if (e.errno() == Errno.ENXIO) {
                return size;
            }
            throw e;
        }
    }

    @Override
    public void close() {
        files.release(call, inode, handle, 0, false);
    }
}
