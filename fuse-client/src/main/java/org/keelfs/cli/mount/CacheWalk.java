package org.keelfs.cli.mount;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.Progress;
import org.keelfs.client.disk.CacheCount;
import org.keelfs.client.disk.CacheRequest;
import org.keelfs.client.disk.CacheRequest.Verb;
import org.keelfs.client.disk.CacheStatus;
import org.keelfs.fuse.kernel.MountQuestions;

/**
 * Sends the requests of {@code keelfs cache} for each regular file of some trees on one mount. It
 * follows no symbolic link within a tree, and enters no other file system. Its memory does not grow
 * with the number of files. Used by one thread.
 */
final class CacheWalk {
    private static final int WORKERS = 8;

    /** A file with several names counts once, unless more files than this lie between them. */
    private static final int LINKS_MAX = 100_000;

    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /** A request that fetches holds the file's lease, so it is short. */
    private static final int FETCH_BYTES = 2 << 20;

    private static final ObjectMapper JSON = new ObjectMapper();

    private final List<Path> trees;
    private final Map<Path, Boolean> reported =
            Collections.synchronizedMap(BoundedMap.fifo(10_000));
    private final Path mountPoint;

    /** When the disk has last served the request of any worker. */
    private volatile long servedNs = System.nanoTime();

    /**
     * The sum over all files.
     *
     * @param failed how many files and directories could not be read
     */
    record Totals(long files, long dataBytes, long cachedBytes, long pinnedBytes, long failed) {}

    /** The sizes of all files, and the space that they need in a cache if they have no holes. */
    record Extent(long bytes, long space) {}

    CacheWalk(List<Path> paths) throws IOException {
        var real = new TreeSet<Path>();
        for (Path path : paths) {
            real.add(path.toRealPath());
        }
        this.trees =
                real.stream()
                        .filter(
                                path ->
                                        real.stream()
                                                .noneMatch(
                                                        other ->
                                                                !other.equals(path)
                                                                        && path.startsWith(other)))
                        .toList();
        this.mountPoint = MountTable.mountOf(trees.getFirst());
        for (Path tree : trees) {
            if (!MountTable.mountOf(tree).equals(mountPoint)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "%s and %s are on different mounts".formatted(trees.getFirst(), tree));
            }
        }
    }

    Path mountPoint() {
        return mountPoint;
    }

    /** Whether the only tree is the whole mount. */
    boolean isWholeMount() {
        return trees.equals(List.of(mountPoint));
    }

    /** The state of the mount's cache. Throws if it has none. */
    CacheStatus status() throws IOException {
        try {
            return statusOf(trees.getFirst());
        } catch (FsException e) {
            throw e.errno() == Errno.ENODATA || e.errno() == Errno.EOPNOTSUPP
                    ? new CliException(
                            ExitCode.USAGE,
                            "the mount at %s has no disk cache: mount it with -o cache-dir=DIR"
                                    .formatted(mountPoint))
                    : new FsException(e.errno(), trees.getFirst() + ": " + e.getMessage());
        }
    }

    /** The state of the cache of a file's mount. */
    static CacheStatus statusOf(Path file) throws IOException {
        return JSON.readValue(
                MountQuestions.askAbout(file, CacheRequest.STATUS), CacheStatus.class);
    }

    /** Empties the whole cache, and returns the space that it took. */
    long dropAll() {
        long bytes = 0;
        for (int part = 0; part < CacheRequest.PARTS; part++) {
            bytes += ask(trees.getFirst(), CacheRequest.DROP_PART + part).count().cachedBytes();
        }
        return bytes;
    }

    Extent extent() throws IOException {
        long[] sums = new long[2];
        visit(
                (_, size) -> {
                    sums[0] += size;
                    sums[1] += CacheStatus.spaceFor(size);
                },
                (_, _) -> {});
        return new Extent(sums[0], sums[1]);
    }

    /**
     * Sends requests for all files, several at once. Names each file that fails, and goes on.
     *
     * @param rate bytes to fetch per second, or 0 for no limit
     */
    Totals run(Verb verb, Progress progress, long rate) throws IOException {
        try (ExecutorService workers = Executors.newFixedThreadPool(WORKERS)) {
            var pass = new Pass(verb, progress, rate, workers);
            visit(pass::onFile, pass::onFailed);
            return pass.await();
        }
    }

    /** One walk with one verb. */
    private final class Pass {
        private final Verb verb;
        private final Progress progress;
        private final long rate;
        private final ExecutorService workers;
        private final long startNs = System.nanoTime();
        private final Semaphore slots = new Semaphore(WORKERS);
        private final AtomicReference<CacheCount> sum = new AtomicReference<>(CacheCount.NONE);
        private final AtomicReference<@Nullable RuntimeException> refusal = new AtomicReference<>();
        private final AtomicLong failed = new AtomicLong();
        private long files;
        private long pacedBytes;

        Pass(Verb verb, Progress progress, long rate, ExecutorService workers) {
            this.verb = verb;
            this.progress = progress;
            this.rate = rate;
            this.workers = workers;
        }

        void onFile(Path file, long size) {
            files++;
            int step =
                    rate != 0
                            ? Math.clamp(Long.highestOneBit(rate / 4), 4096, FETCH_BYTES)
                            : verb.fetches() ? FETCH_BYTES : CacheRequest.LENGTH_MAX;
            // The offset before which nothing is left to do, as the replies have shown.
            var skipTo = new AtomicLong();
            for (long offset = 0; offset < size; ) {
                slots.acquireUninterruptibly();
                if (refusal.get() instanceof RuntimeException e) {
                    throw e;
                }
                long from = Math.clamp(skipTo.get(), offset, size);
                long end = Math.min(size, from + step);
                long done = end - offset;
                if (rate != 0) {
                    pace(file, from, step);
                }
                workers.execute(
                        () -> {
                            if (from < end) {
                                send(file, CacheRequest.name(verb, from, step), skipTo);
                            }
                            progress.advance(done);
                            slots.release();
                        });
                offset = end;
            }
        }

        /** Waits until the rate allows what the request will fetch. */
        private void pace(Path file, long from, int step) {
            try {
                CacheCount count = ask(file, CacheRequest.name(Verb.STATUS, from, step)).count();
                pacedBytes += count.dataBytes() - count.cachedBytes();
            } catch (FsException _) {
                return; // The request fails too, and names the file.
            }
            long dueNs = startNs + (long) (pacedBytes * 1e9 / rate);
            Poll.pause(Duration.ofNanos(Math.max(0, dueNs - System.nanoTime())));
        }

        private void send(Path file, String request, AtomicLong skipTo) {
            try {
                CacheRequest.Reply reply = ask(file, request);
                sum.accumulateAndGet(reply.count(), CacheCount::plus);
                // Only the reply for a range without data says more than that its range is done.
                if (reply.count().equals(CacheCount.NONE)) {
                    skipTo.accumulateAndGet(reply.next(), Math::max);
                }
            } catch (FsException e) {
                boolean isRemoved = e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE;
                if (e.errno() == Errno.ENOTCONN) {
                    refusal.set(
                            new CliException(
                                    ExitCode.FAILURE, "the mount at " + mountPoint + " has ended"));
                } else if (skipTo.getAndSet(Long.MAX_VALUE) != Long.MAX_VALUE && !isRemoved) {
                    onFailed(file, e.getMessage());
                }
            } catch (RuntimeException e) {
                refusal.set(e);
            }
        }

        void onFailed(Path path, @Nullable String why) {
            failed.incrementAndGet();
            if (reported.put(path, true) == null) {
                System.err.println(Printable.of("keelfs: " + path + ": " + why));
            }
        }

        Totals await() {
            slots.acquireUninterruptibly(WORKERS);
            if (refusal.get() instanceof RuntimeException e) {
                throw e;
            }
            CacheCount all = sum.get();
            return new Totals(
                    files, all.dataBytes(), all.cachedBytes(), all.pinnedBytes(), failed.get());
        }
    }

    /** The mount waits only briefly for its disk, so a request to a slow one is repeated. */
    private CacheRequest.Reply ask(Path file, String request) {
        long beganNs = System.nanoTime();
        CacheRequest.Reply reply = askOnce(file, request);
        while (reply.problem().equals(CacheRequest.SILENT)
                && System.nanoTime() - Math.max(beganNs, servedNs) < PATIENCE.toNanos()) {
            Poll.pause(Poll.INTERVAL);
            reply = askOnce(file, request);
        }
        if (!reply.problem().isEmpty()) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "the disk cache of %s: %s".formatted(mountPoint, reply.problem()));
        }
        servedNs = System.nanoTime();
        return reply;
    }

    private CacheRequest.Reply askOnce(Path file, String request) {
        try {
            return JSON.readValue(MountQuestions.askAbout(file, request), CacheRequest.Reply.class);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (FsException e) {
            throw e.errno() == Errno.EPERM
                    ? new CliException(
                            ExitCode.REFUSED,
                            "only root and the owner of the mount may pin files or empty the cache, and not from a container")
                    : e;
        }
    }

    private void visit(ObjLongConsumer<Path> onFile, BiConsumer<Path, @Nullable String> onFailed)
            throws IOException {
        var others = MountTable.pointsBelow(mountPoint);
        Map<Object, Boolean> seen = BoundedMap.lru(LINKS_MAX);
        var visitor =
                new SimpleFileVisitor<Path>() {
                    @Override
                    public FileVisitResult preVisitDirectory(
                            Path directory, BasicFileAttributes stat) {
                        return others.contains(directory)
                                ? FileVisitResult.SKIP_SUBTREE
                                : FileVisitResult.CONTINUE;
                    }

                    @Override
                    public FileVisitResult visitFile(Path file, BasicFileAttributes stat) {
                        if (stat.isRegularFile()
                                && !others.contains(file)
                                && seen.put(stat.fileKey(), true) == null) {
                            onFile.accept(file, stat.size());
                        }
                        return FileVisitResult.CONTINUE;
                    }

                    @Override
                    public FileVisitResult visitFileFailed(Path path, IOException e) {
                        if (!(e instanceof NoSuchFileException)) {
                            onFailed.accept(
                                    path,
                                    e instanceof AccessDeniedException
                                            ? "Permission denied"
                                            : e.getMessage());
                        }
                        return FileVisitResult.CONTINUE;
                    }
                };
        for (Path tree : trees) {
            Files.walkFileTree(tree, visitor);
        }
    }
}
