package org.keelfs.it.chaos;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.keelfs.it.cluster.Shell;

/**
 * All mounts write, replace, remove and compare the same files. Each file has a copy on the local
 * disk. A thread locks a file while it uses the file. Thread-safe.
 */
final class FilesWorkload implements ChaosWorkload {
    private static final int FILES = 40;
    private static final int WRITE_BYTES_MAX = 1 << 20;
    private static final int OFFSET_LIMIT = 2 << 20;

    private final Path local;
    private final Path copies;
    private final List<Object> locks = Stream.generate(Object::new).limit(FILES).toList();
    private final AtomicLong writtenBytes = new AtomicLong();
    private final AtomicLong comparisons = new AtomicLong();

    /**
     * @param local a directory outside of the mounts
     */
    FilesWorkload(Path local) {
        this.local = local;
        this.copies = local.resolve("copies");
    }

    @Override
    public String name() {
        return "files";
    }

    @Override
    public String directory() {
        return "files";
    }

    @Override
    public Duration pause() {
        return Duration.ofMillis(100);
    }

    @Override
    public void prepare(ChaosWorker worker) throws IOException {
        Files.createDirectories(copies);
    }

    @Override
    public void round(ChaosWorker worker, int round) throws IOException {
        int index = worker.random().nextInt(FILES);
        synchronized (locks.get(index)) {
            use(worker, "file" + index);
        }
    }

    private void use(ChaosWorker worker, String file) throws IOException {
        Path copy = copies.resolve(file);
        long size = Files.exists(copy) ? Files.size(copy) : 0;
        int action = worker.random().nextInt(10);
        if (size == 0 || action < 4) {
            write(worker, file, worker.random().nextLong(Math.min(size + 1, OFFSET_LIMIT)));
        } else if (action == 4) {
            worker.call("rm", worker.path(file));
            Files.delete(copy);
        } else if (action == 5) {
            String fresh = "new" + worker.mount();
            write(worker, fresh, 0);
            worker.call("mv", worker.path(fresh), worker.path(file));
            Files.move(copies.resolve(fresh), copy, StandardCopyOption.REPLACE_EXISTING);
        } else {
            compare(worker, file);
        }
    }

    /** Writes random bytes and calls fsync(2). The copy gets the same bytes. */
    private void write(ChaosWorker worker, String file, long offset) throws IOException {
        var bytes = new byte[1 + worker.random().nextInt(WRITE_BYTES_MAX)];
        worker.random().nextBytes(bytes);
        Path source = Files.write(local.resolve("bytes" + worker.mount()), bytes);
        worker.call(
                "dd",
                "if=" + source,
                "of=" + worker.path(file),
                "bs=1M",
                "oflag=seek_bytes",
                "seek=" + offset,
                "conv=notrunc,fsync",
                "status=none");
        try (var copy = new RandomAccessFile(copies.resolve(file).toFile(), "rw")) {
            copy.seek(offset);
            copy.write(bytes);
        }
        writtenBytes.addAndGet(bytes.length);
    }

    /**
     * Compares a file with its local copy. On a mismatch, saves the file and reports its
     * attributes. An inode that differs from the other mount's, or has no links, means that the
     * kernel used a stale directory entry.
     */
    private void compare(ChaosWorker worker, String file) {
        String path = worker.path(file);
        Shell.Result result = worker.tryCall("cmp", copies.resolve(file).toString(), path);
        if (result.exitCode() != 0) {
            String format = "--format=%n: inode %i, %h links, %s bytes, changed %z";
            Shell.Result stat = worker.tryCall("stat", format, path, worker.otherPath(file));
            var _ = worker.tryCall("cp", path, local.resolve("wrong" + worker.mount()).toString());
            throw worker.failure(
                    file + " is not what was written: " + result + stat.output() + stat.errors());
        }
        comparisons.incrementAndGet();
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        fresh.expect("", "diff", "--recursive", "--brief", copies.toString(), fresh.path(""));
    }

    @Override
    public String figures(int rounds) throws IOException {
        try (Stream<Path> files = Files.list(copies)) {
            return "has %d equal files, after %d MiB that were written and synced, and %d comparisons"
                    .formatted(files.count(), writtenBytes.get() >> 20, comparisons.get());
        }
    }
}
