package org.keelfs.it.bench;

import static org.keelfs.it.bench.JobSteps.MIB;
import static org.keelfs.it.bench.JobSteps.require;
import static org.keelfs.it.bench.PosixFile.O_CREAT;
import static org.keelfs.it.bench.PosixFile.O_DIRECT;
import static org.keelfs.it.bench.PosixFile.O_DSYNC;
import static org.keelfs.it.bench.PosixFile.O_EXCL;
import static org.keelfs.it.bench.PosixFile.O_RDONLY;
import static org.keelfs.it.bench.PosixFile.O_RDWR;
import static org.keelfs.it.bench.PosixFile.O_TRUNC;
import static org.keelfs.it.bench.PosixFile.O_WRONLY;
import static org.keelfs.it.bench.SharedFiles.pause;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * The jobs of {@link SharingBench}, in which several hosts use one directory or one file. Each run
 * of a job has a new directory, and a wrong result causes an {@link IOException}.
 *
 * <p>A single additional stat can cost a round trip or recall a lease, so the jobs make their calls
 * through {@link PosixFile}. Small files are written and read with the calls that Python makes,
 * including its fstat calls.
 */
final class SharingJobs {
    private static final int SMALL_BYTES = 3_000;
    private static final int PAGE = 4_096;
    private static final int MAILDIR_WORKERS_PER_HOST = 4;
    private static final int SPOOL_FILES_MAX = 20;
    private static final int SPARSE_MIB = 128;
    private static final int SPARSE_STRIDE_MIB = 8;
    private static final int STRIPES_PER_HOST = 16;
    private static final int STRIPED_MIB_PER_HOST = 64;
    private static final int CREATE_NEW = O_WRONLY | O_CREAT | O_EXCL;

    /** Longer than the 2 s after which a mount no longer treats a file as contended. */
    private static final Duration IDLE_BEFORE_EARLY_OPEN = Duration.ofMillis(2_100);

    private static final MemorySegment RANDOM = MemorySegment.ofBuffer(JobSteps.bytes(0, MIB));
    private static final MemorySegment SMALL = RANDOM.asSlice(0, SMALL_BYTES);

    private interface SharingJob {
        double run(SharedPath top) throws IOException;
    }

    private interface PathAction {
        void run(Path path) throws IOException;
    }

    /** One file or directory, with its path at each host. */
    private record SharedPath(List<Path> paths) {
        int hosts() {
            return paths.size();
        }

        /** The path at a worker's host. Workers are assigned to the hosts round-robin. */
        Path at(int worker) {
            return paths.get(worker % hosts());
        }

        Path at(int worker, String name) {
            return at(worker).resolve(name);
        }

        SharedPath child(String name) {
            return new SharedPath(paths.stream().map(path -> path.resolve(name)).toList());
        }

        /** Creates a child at the first host, and looks it up at every host. */
        SharedPath create(String name, PathAction make) throws IOException {
            SharedPath child = child(name);
            make.run(child.at(0));
            for (Path path : child.paths) {
                PosixFile.stat(path);
            }
            return child;
        }

        SharedPath directory(String name) throws IOException {
            return create(name, Files::createDirectory);
        }
    }

    private final Duration time;
    private int runs;

    SharingJobs(Duration time) {
        this.time = time;
    }

    List<BenchLine> lines() {
        return Stream.concat(directoryLines().stream(), fileLines().stream()).toList();
    }

    private List<BenchLine> directoryLines() {
        return List.of(
                line("maildir", "write, fsync, rename", "files/s", this::maildir),
                line("outputs", "5 ms of work, a small file", "files/s", this::outputs),
                line("spool", "one host takes deliveries", "files/s", this::spool),
                line("lockfile", "one name, O_EXCL", "locks/s", this::lockfile),
                line("handoff", "A writes, B reads", "files/s", this::handoff),
                line("creates", "empty files, no pause", "files/s", this::creates),
                line("polled", "A creates, B calls stat", "files/s", this::polled),
                line("stats_below", "B and C change parent", "stats/s", this::statsBelow));
    }

    private List<BenchLine> fileLines() {
        int direct = O_RDWR | O_DIRECT;
        return List.of(
                line("direct_readers", "4 KiB, O_DIRECT", "IOPS", top -> randomIo(top, direct, 0)),
                line("readers", "4 KiB, O_RDWR", "IOPS", top -> randomIo(top, O_RDWR, 0)),
                line("early_readers", "A opens first", "IOPS", this::earlyReaders),
                line(
                        "database",
                        "30 % writes, O_DSYNC",
                        "IOPS",
                        top -> randomIo(top, direct | O_DSYNC, 0.3)),
                line("direct_stripes", "1 MiB, O_DIRECT", "MiB/s", this::directStripes));
    }

    private BenchLine line(String name, String title, String unit, SharingJob job) {
        return new BenchLine(
                name,
                name + ": " + title,
                unit,
                Duration.ZERO,
                target ->
                        () -> {
                            SharedPath top = new SharedPath(target.mounts()).child(name + runs++);
                            Files.createDirectory(top.at(0));
                            return job.run(top);
                        });
    }

    /** Runs workers that keep no file open between their steps. */
    private WorkerRace race(int workers, WorkerStep step) {
        return WorkerRace.run(
                workers, time, (race, worker) -> race.repeat(worker, i -> step.run(worker, i)));
    }

    private interface WorkerStep {
        void run(int worker, int number) throws IOException;
    }

    // ---- one directory ----

    private double maildir(SharedPath top) throws IOException {
        SharedPath tmp = top.directory("tmp");
        SharedPath delivered = top.directory("new");
        WorkerRace race =
                race(
                        MAILDIR_WORKERS_PER_HOST * top.hosts(),
                        (worker, i) -> deliver(tmp, delivered, worker, i));
        requireEntries(delivered.at(0), race.steps());
        requireEntries(tmp.at(1), 0);
        requireContents(delivered.at(1, fileName(0, race.steps(0) - 1)), SMALL);
        return race.rate();
    }

    private static void deliver(SharedPath tmp, SharedPath delivered, int worker, int number)
            throws IOException {
        String name = fileName(worker, number);
        put(tmp.at(worker, name), SMALL, true);
        PosixFile.rename(tmp.at(worker, name), delivered.at(worker, name));
    }

    /** Each host computes and then writes a file without fsync, as a build does. */
    private double outputs(SharedPath top) throws IOException {
        SharedPath directory = top.directory("d");
        WorkerRace race =
                race(
                        top.hosts(),
                        (worker, i) -> {
                            pause(Duration.ofMillis(5));
                            put(directory.at(worker, fileName(worker, i)), SMALL, false);
                        });
        requireContents(directory.at(1, fileName(0, race.steps(0) - 1)), SMALL);
        return race.rate();
    }

    /** The first host lists, reads and removes the files that the other hosts deliver. */
    private double spool(SharedPath top) throws IOException {
        SharedPath tmp = top.directory("tmp");
        SharedPath delivered = top.directory("new");
        var room = new Semaphore(SPOOL_FILES_MAX);
        var taken = new AtomicInteger();
        Queue<String> listed = new ArrayDeque<>();
        race(
                top.hosts(),
                (worker, i) -> {
                    if (worker > 0) {
                        if (tryAcquire(room)) {
                            deliver(tmp, delivered, worker, i);
                        }
                    } else if (listed.isEmpty()) {
                        listed.addAll(list(delivered.at(0)));
                        pause(Duration.ofMillis(1));
                    } else {
                        Path file = delivered.at(0, listed.remove());
                        requireContents(file, SMALL);
                        PosixFile.unlink(file);
                        taken.incrementAndGet();
                        room.release();
                    }
                });
        return perSecond(taken);
    }

    private static boolean tryAcquire(Semaphore room) throws InterruptedIOException {
        try {
            return room.tryAcquire(50, TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    /** Each host tries to create the lock file every 5 ms, and holds it for 1 ms. */
    private double lockfile(SharedPath top) throws IOException {
        SharedPath lock = top.directory("d").child("lock");
        var held = new AtomicBoolean();
        var taken = new AtomicInteger();
        race(
                top.hosts(),
                (worker, _) -> {
                    pause(Duration.ofMillis(5));
                    try {
                        PosixFile.open(lock.at(worker), CREATE_NEW).close();
                    } catch (FileAlreadyExistsException _) {
                        return;
                    }
                    require(!held.getAndSet(true), "two hosts hold the lock");
                    pause(Duration.ofMillis(1));
                    taken.incrementAndGet();
                    held.set(false);
                    PosixFile.unlink(lock.at(worker));
                });
        return perSecond(taken);
    }

    private double perSecond(AtomicInteger count) {
        return count.get() * 1e9 / time.toNanos();
    }

    private double handoff(SharedPath top) throws IOException {
        SharedPath directory = top.directory("q");
        WorkerStep step =
                (_, i) -> {
                    MemorySegment contents = RANDOM.asSlice(i % (MIB - SMALL_BYTES), SMALL_BYTES);
                    put(directory.at(0, Integer.toString(i)), contents, false);
                    requireContents(directory.at(1, Integer.toString(i)), contents);
                };
        return race(1, step).rate();
    }

    private double creates(SharedPath top) throws IOException {
        SharedPath directory = top.directory("d");
        WorkerRace race = race(top.hosts(), (worker, i) -> create(directory, worker, i));
        requireEntries(directory.at(0), race.steps());
        return race.rate();
    }

    private static void create(SharedPath directory, int worker, int number) throws IOException {
        PosixFile.open(directory.at(worker, fileName(worker, number)), CREATE_NEW).close();
    }

    /** The first host creates files while the second stats the directory five times a second. */
    private double polled(SharedPath top) throws IOException {
        SharedPath directory = top.directory("d");
        WorkerStep step =
                (worker, i) -> {
                    if (worker == 0) {
                        Path file = directory.at(0, Integer.toString(i));
                        PosixFile.open(file, O_WRONLY | O_CREAT).close();
                    } else {
                        PosixFile.stat(directory.at(1));
                        pause(Duration.ofMillis(200));
                    }
                };
        return race(2, step).rate(0);
    }

    /**
     * The first host stats one file in a loop. Two other hosts take turns creating files in its
     * directory, each of them twice a second.
     */
    private double statsBelow(SharedPath top) throws IOException {
        SharedPath directory = top.directory("d");
        Path file = directory.create("f", path -> put(path, SMALL, true)).at(0);
        WorkerRace race =
                race(
                        3,
                        (worker, i) -> {
                            if (worker == 0) {
                                PosixFile.stat(file);
                            } else {
                                pause(Duration.ofMillis(i == 0 ? 250L * (worker - 1) : 500));
                                create(directory, worker, i);
                            }
                        });
        requireEntries(directory.at(0), 1 + race.steps(1) + race.steps(2));
        return race.rate(0);
    }

    // ---- one file ----

    private double randomIo(SharedPath top, int flags, double writeShare) throws IOException {
        SharedPath path = top.create("f", SharingJobs::makeSparse);
        WorkerRace.WorkerBody body =
                (race, worker) -> {
                    try (var file = PosixFile.open(path.at(worker), flags)) {
                        accessPages(race, worker, file, writeShare);
                    }
                };
        return WorkerRace.run(top.hosts(), time, body).rate();
    }

    /** Random reads, where the first host opens the file while no other host is using it. */
    private double earlyReaders(SharedPath top) throws IOException {
        SharedPath path = top.create("f", SharingJobs::makeSparse);
        pause(IDLE_BEFORE_EARLY_OPEN);
        try (var early = PosixFile.open(path.at(0), O_RDWR)) {
            WorkerRace.WorkerBody body =
                    (race, worker) -> {
                        if (worker == 0) {
                            accessPages(race, worker, early, 0);
                            return;
                        }
                        try (var file = PosixFile.open(path.at(worker), O_RDWR)) {
                            accessPages(race, worker, file, 0);
                        }
                    };
            return WorkerRace.run(top.hosts(), time, body).rate();
        }
    }

    /** The file is sparse so that no host has it in a cache. A hole costs a round trip too. */
    private static void makeSparse(Path path) throws IOException {
        try (var file = openWithFstat(path, O_WRONLY | O_CREAT | O_TRUNC)) {
            file.ftruncate((long) SPARSE_MIB * MIB);
            for (long mib = SPARSE_STRIDE_MIB; mib <= SPARSE_MIB; mib += SPARSE_STRIDE_MIB) {
                file.pwrite(RANDOM.asSlice(0, PAGE), mib * MIB - PAGE);
            }
            file.fsync();
        }
    }

    private static void accessPages(WorkerRace race, int worker, PosixFile file, double writeShare)
            throws IOException {
        MemorySegment page = aligned(PAGE);
        var random = ThreadLocalRandom.current();
        race.repeat(
                worker,
                Integer.MAX_VALUE,
                _ -> {
                    long offset = random.nextLong(SPARSE_MIB * MIB / PAGE) * PAGE;
                    if (random.nextDouble() < writeShare) {
                        file.pwrite(page, offset);
                    } else {
                        file.pread(page, offset);
                    }
                },
                writeShare > 0 ? file::fsync : () -> {});
    }

    /** The hosts write interleaved blocks of 1 MiB, and then call fsync. */
    private double directStripes(SharedPath top) throws IOException {
        int hosts = top.hosts();
        SharedPath path = top.create("f", file -> makeEmpty(file, STRIPED_MIB_PER_HOST * hosts));
        WorkerRace.WorkerBody body =
                (race, worker) -> {
                    MemorySegment stripe = stripe(worker, MIB);
                    try (var file = PosixFile.open(path.at(worker), O_RDWR | O_DIRECT)) {
                        race.repeat(
                                worker,
                                STRIPES_PER_HOST,
                                i -> file.pwrite(stripe, ((long) i * hosts + worker) * MIB),
                                file::fsync);
                    }
                };
        WorkerRace race = WorkerRace.run(hosts, time, body);
        for (int worker = 0; worker < hosts; worker++) {
            try (var file = openWithFstat(path.at(worker + 1), O_RDONLY)) {
                MemorySegment found = Arena.ofAuto().allocate(2 * PAGE);
                file.pread(found, ((race.steps(worker) - 1L) * hosts + worker) * MIB);
                require(found.mismatch(stripe(worker, 2 * PAGE)) < 0, "stripe of host " + worker);
            }
        }
        // A long warm-up would otherwise fill the disk.
        PosixFile.unlink(path.at(0));
        return race.rate();
    }

    private static void makeEmpty(Path path, long mib) throws IOException {
        try (var file = openWithFstat(path, O_WRONLY | O_CREAT | O_TRUNC)) {
            file.ftruncate(mib * MIB);
            file.fsync();
        }
    }

    /** The start of a worker's stripe. Its first byte is the number of the worker. */
    private static MemorySegment stripe(int worker, int bytes) {
        MemorySegment stripe = aligned(bytes);
        stripe.set(ValueLayout.JAVA_BYTE, 0, (byte) worker);
        return stripe;
    }

    // ---- steps ----

    private static MemorySegment aligned(int bytes) {
        return Arena.ofAuto().allocate(bytes, PAGE).copyFrom(RANDOM.asSlice(0, bytes));
    }

    private static String fileName(int worker, int number) {
        return worker + "." + number;
    }

    private static PosixFile openWithFstat(Path path, int flags) throws IOException {
        var file = PosixFile.open(path, flags);
        try {
            file.fstat();
            return file;
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    private static void put(Path path, MemorySegment contents, boolean sync) throws IOException {
        try (var file = openWithFstat(path, O_WRONLY | O_CREAT | O_TRUNC)) {
            file.write(contents);
            if (sync) {
                file.fsync();
            }
        }
    }

    /** Reads a whole file: fstat for its size, a read for its contents, and one to find its end. */
    private static void requireContents(Path path, MemorySegment expected) throws IOException {
        try (var file = openWithFstat(path, O_RDONLY);
                var arena = Arena.ofConfined()) {
            file.fstat();
            MemorySegment buffer = arena.allocate(expected.byteSize() + 1);
            require(buffer.asSlice(0, file.read(buffer)).mismatch(expected) < 0, path);
            require(file.read(buffer.asSlice(expected.byteSize())) == 0, path);
        }
    }

    /** Unlike {@link Files#list}, this makes only the calls of opendir(3) and readdir(3). */
    private static List<String> list(Path directory) throws IOException {
        String[] names = directory.toFile().list();
        if (names == null) {
            throw new IOException("cannot list " + directory);
        }
        return List.of(names);
    }

    private static void requireEntries(Path directory, int expected) throws IOException {
        int found = list(directory).size();
        require(found == expected, directory + " has " + found + " entries, not " + expected);
    }
}
