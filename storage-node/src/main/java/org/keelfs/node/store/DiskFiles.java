package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.OpenFiles;
import org.keelfs.base.StallWatch;

/**
 * Implements {@link StoreFiles} on a directory of the local file system, and tracks read errors and
 * stalled I/O calls.
 */
public final class DiskFiles implements StoreFiles {
    private final Path directory;
    private final HolePuncher puncher;
    private final DiskErrors errors = new DiskErrors();
    private final StallWatch calls = new StallWatch();
    private volatile @Nullable FileStore fileSystem;

    public DiskFiles(Path directory, HolePuncher puncher) {
        this.directory = directory;
        this.puncher = puncher;
    }

    /** Errors of reads so far. */
    public DiskErrors errors() {
        return errors;
    }

    /** Tracks the reads, writes and syncs in progress. */
    public StallWatch calls() {
        return calls;
    }

    @Override
    public List<String> list() throws IOException {
        return OpenFiles.patiently(this::listOnce);
    }

    private List<String> listOnce() throws IOException {
        try (var entries = Files.list(directory)) {
            return entries.filter(Files::isRegularFile)
                    .map(p -> String.valueOf(p.getFileName()))
                    .toList();
        }
    }

    @Override
    public StoreFile open(String name) throws IOException {
        return new DiskFile(
                FileChannel.open(
                        directory.resolve(name),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE),
                errors,
                calls);
    }

    @Override
    public StoreFile openToRead(String name) throws IOException {
        return new DiskFile(
                FileChannel.open(directory.resolve(name), StandardOpenOption.READ), errors, calls);
    }

    @Override
    public void delete(String name) throws IOException {
        Files.deleteIfExists(directory.resolve(name));
    }

    @Override
    public void rename(String from, String to) throws IOException {
        Files.move(
                directory.resolve(from),
                directory.resolve(to),
                StandardCopyOption.ATOMIC_MOVE,
                StandardCopyOption.REPLACE_EXISTING);
    }

    @Override
    public void syncDirectory() throws IOException {
        // On Linux, syncing a directory that was opened for reading is fsync(2) of the directory.
        try (var _ = calls.begin();
                var channel =
                        OpenFiles.patiently(
                                () -> FileChannel.open(directory, StandardOpenOption.READ))) {
            channel.force(true);
        }
    }

    @Override
    public long usableBytes() throws IOException {
        return fileSystem().getUsableSpace();
    }

    @Override
    public long totalBytes() throws IOException {
        return fileSystem().getTotalSpace();
    }

    /**
     * Returns the file system of the directory. The result is cached because the JDK reads the
     * whole mount table to find it, and event loops call this too.
     */
    private FileStore fileSystem() throws IOException {
        FileStore known = fileSystem;
        if (known == null) {
            known = Files.getFileStore(directory);
            fileSystem = known;
        }
        return known;
    }

    @Override
    public void punch(String name, long offset, long length) throws IOException {
        puncher.punch(directory.resolve(name), offset, length);
    }

    /** A file with its channel. */
    private record DiskFile(FileChannel channel, DiskErrors errors, StallWatch calls)
            implements StoreFile {
        @Override
        public long write(ByteBuffer[] buffers, int count, long offset) throws IOException {
            // There is one writer at a time, so the channel's own position may move.
            channel.position(offset);
            try (var _ = calls.begin()) {
                return channel.write(buffers, 0, count);
            }
        }

        @Override
        public int read(ByteBuffer buffer, long offset) throws IOException {
            try (var _ = calls.begin()) {
                return channel.read(buffer, offset);
            } catch (ClosedChannelException e) {
                throw e; // The node is shutting down.
            } catch (IOException e) {
                errors.onError(System.nanoTime());
                throw e;
            }
        }

        @Override
        public void sync() throws IOException {
            try (var _ = calls.begin()) {
                channel.force(false);
            }
        }

        @Override
        public long size() throws IOException {
            return channel.size();
        }

        @Override
        public void truncate(long size) throws IOException {
            channel.truncate(size);
        }

        @Override
        public void close() throws IOException {
            channel.close();
        }
    }
}
