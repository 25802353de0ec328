package org.keelfs.it.bench;

import static org.keelfs.it.bench.JobSteps.MIB;
import static org.keelfs.it.bench.JobSteps.beside;
import static org.keelfs.it.bench.JobSteps.bytes;
import static org.keelfs.it.bench.JobSteps.openReadWrite;
import static org.keelfs.it.bench.JobSteps.parallel;
import static org.keelfs.it.bench.JobSteps.put;
import static org.keelfs.it.bench.JobSteps.rate;
import static org.keelfs.it.bench.JobSteps.require;
import static org.keelfs.it.bench.JobSteps.requireContents;
import static org.keelfs.it.bench.JobSteps.shell;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Jobs that users run on a shared file system, with two hosts A and B. The jobs of a round run in
 * order in one new directory, and later ones use the files of earlier ones. Needs fio, git, sqlite3
 * and python3.
 */
final class BenchJobs {
    private static final int IMAGES = 600;
    private static final int IMAGE_BYTES = 110_000;
    private static final int IMAGE_DIRECTORIES = 20;
    private static final int SMALL_BYTES = 3_000;
    private static final int PAGE = 4_096;
    private static final int CACHED_MIB = 8;
    private static final int HALF_MIB = 64;
    private static final String TABLE =
            "pragma synchronous=full; create table t(a integer primary key, b);";

    /** The library of Python is the source tree. Prints the number of its files. */
    private static final String MAKE_TREE =
            """
            set -e; mkdir tree; top=$PWD
            cd "$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_paths()["stdlib"])')"
            find . -name '*.py' -type f | grep -vE '/(tests?|site-packages|idlelib|lib2to3)/' | tar cT - | tar xC "$top/tree"
            cd "$top"; tar cf tree.tar tree; cd tree
            git init -q; git add .; git -c user.name=a -c user.email=a commit -qm a; git gc -q; git ls-files | wc -l
            """;

    /**
     * Copies the source tree's repository, and adds the branch "other", in which every second file
     * differs. Prints the number of these files.
     */
    private static final String MAKE_BRANCHES =
            """
            set -e; git clone -q tree branches; cd branches; git checkout -qb other
            git ls-files | sed -n '1~2p' | while read -r file; do echo '# changed' >>"$file"; done
            git -c user.name=a -c user.email=a commit -qam b; git checkout -q -; git gc -q
            git diff --name-only HEAD other | wc -l
            """;

    /** Longer than the 2 s without a change after which a mount treats a directory as quiet. */
    private static final Duration IDLE_BEFORE_CHECKOUT = Duration.ofSeconds(3);

    private interface JobBody {
        double run(Path a, Path b) throws IOException;
    }

    /**
     * One job of the benchmark.
     *
     * @param needs the name of the job that creates this job's files, or "" if there is none
     */
    private record BenchJob(String name, String needs, String title, String unit, JobBody body) {
        BenchLine line() {
            return new BenchLine(
                    name,
                    name + ": " + title,
                    unit,
                    Duration.ZERO,
                    target -> () -> body.run(target.here(), target.there()));
        }
    }

    private final int largeMib;
    private final int seconds;
    private final Path local;
    private int treeFiles;
    private int changedFiles;

    /**
     * @param local a directory for the source tree
     */
    BenchJobs(int largeMib, int seconds, Path local) {
        this.largeMib = largeMib;
        this.seconds = seconds;
        this.local = local;
    }

    /** Returns the selected jobs and their prerequisites, in execution order. */
    List<BenchLine> lines(Predicate<String> wanted) {
        List<BenchJob> all = Stream.concat(firstJobs().stream(), laterJobs().stream()).toList();
        List<String> needed =
                all.stream().filter(job -> wanted.test(job.name)).map(BenchJob::needs).toList();
        return all.stream()
                .filter(job -> wanted.test(job.name) || needed.contains(job.name))
                .map(BenchJob::line)
                .toList();
    }

    private List<BenchJob> firstJobs() {
        return List.of(
                new BenchJob(
                        "untar",
                        "",
                        "tar x, then fsync",
                        "files/s",
                        (a, _) ->
                                onTree(
                                        a,
                                        "tar xf $L/tree.tar && find tree -type f | xargs -P8 -n50 sync")),
                new BenchJob(
                        "clone",
                        "",
                        "git clone",
                        "files/s",
                        (a, _) -> onTree(a, "git clone -q --no-hardlinks $L/tree clone")),
                new BenchJob(
                        "ingest", "", "110 kB files, 4 threads", "files/s", (a, _) -> ingest(a)),
                new BenchJob(
                        "save",
                        "",
                        "a large file, fsync",
                        "MiB/s",
                        (a, _) -> stream(a.resolve("large"), largeMib)),
                new BenchJob("sqlite", "", "WAL, synchronous=full", "tx/s", (a, _) -> sqlite(a)),
                new BenchJob(
                        "imports", "untar", "Python starts at B", "1/min", (_, b) -> imports(b)),
                new BenchJob(
                        "grep",
                        "untar",
                        "grep -r at B",
                        "files/s",
                        (_, b) -> onTree(b, "grep -rc import tree")),
                new BenchJob(
                        "status",
                        "clone",
                        "git status at B",
                        "files/s",
                        (_, b) -> onTree(b, "s=$(git -C clone status --short) && [ -z \"$s\" ]")),
                new BenchJob(
                        "loader",
                        "ingest",
                        "cold files, shuffled",
                        "files/s",
                        (_, b) -> loader(b)));
    }

    private List<BenchJob> laterJobs() {
        String cold = "--rw=randread --direct=1 ";
        String deep = cold + "--ioengine=libaio --iodepth=16 --io_size=40M --randrepeat=0";
        String synced = "--rw=randwrite --direct=1 --sync=1 --numjobs=8 --group_reporting";
        return List.of(
                new BenchJob(
                        "randread",
                        "save",
                        "4 KiB, cold",
                        "IOPS",
                        (_, b) -> iops(b, "read", cold + "--io_size=12M")),
                new BenchJob(
                        "randread16",
                        "save",
                        "16 in flight",
                        "IOPS",
                        (_, b) -> iops(b, "read", deep)),
                new BenchJob("load", "save", "mmap at B", "MiB/s", (_, b) -> load(b)),
                new BenchJob(
                        "syncwrite8",
                        "save",
                        "O_SYNC, 8 jobs",
                        "IOPS",
                        (a, _) -> iops(a, "write", synced)),
                new BenchJob(
                        "randwrite",
                        "save",
                        "buffered, fsync",
                        "IOPS",
                        (a, _) ->
                                rate(
                                        16_384,
                                        () ->
                                                fio(
                                                        a,
                                                        "--io_size=64M --rw=randwrite --end_fsync=1"))),
                new BenchJob(
                        "reread",
                        "",
                        "cached, O_RDWR",
                        "IOPS",
                        (a, _) -> database(a.resolve("r"), false)),
                new BenchJob(
                        "neighbour", "save", "saves beside fio", "files/s", (a, _) -> neighbour(a)),
                new BenchJob("watched", "", "save, B runs ls -l", "MiB/s", BenchJobs::watched),
                new BenchJob("followed", "", "B follows a log", "lines/s", this::followed),
                new BenchJob("halves", "", "A and B write one file", "MiB/s", BenchJobs::halves),
                new BenchJob(
                        "remove",
                        "untar",
                        "rm -r at B",
                        "files/s",
                        (_, b) -> onTree(b, "rm -r tree")),
                new BenchJob("both_sqlite", "", "A and B insert", "tx/s", this::bothSqlite),
                new BenchJob(
                        "mixed",
                        "",
                        "9 cached reads, 1 write",
                        "IOPS",
                        (a, _) -> database(a.resolve("m"), true)),
                new BenchJob(
                        "checkout", "", "git, another branch", "files/s", (a, _) -> checkout(a)),
                new BenchJob("names", "", "create and unlink", "names/s", (a, b) -> names(a, b)));
    }

    /** Repeats the action for the duration of a job, and returns the runs per second. */
    private double repeat(JobSteps.NumberedAction action) throws IOException {
        return CpuMeter.timed(
                () -> {
                    long beganNs = System.nanoTime();
                    int count = 0;
                    do {
                        action.run(count++);
                    } while (System.nanoTime() - beganNs < seconds * 1_000_000_000L);
                    return DirectoryBench.perSecond(count, beganNs);
                });
    }

    private void maybeMakeTree() throws IOException {
        if (treeFiles == 0) {
            treeFiles = Integer.parseInt(shell(local, MAKE_TREE).strip());
        }
    }

    private double onTree(Path directory, String script) throws IOException {
        maybeMakeTree();
        return rate(treeFiles, () -> shell(directory, "L='" + local + "'; " + script));
    }

    /** Switches branches in a working tree that has been synced and idle. Only that is timed. */
    private double checkout(Path a) throws IOException {
        if (changedFiles == 0) {
            maybeMakeTree();
            changedFiles = Integer.parseInt(shell(local, MAKE_BRANCHES).strip());
        }
        var _ = shell(a, "git clone -q --no-hardlinks '" + local + "/branches' checkout");
        Path repository = a.resolve("checkout");
        var _ = shell(repository, "find . -type f | xargs -P8 -n50 sync");
        SharedFiles.pause(IDLE_BEFORE_CHECKOUT);
        double result = rate(changedFiles, () -> shell(repository, "git checkout -q other"));
        String differences = shell(repository, "git diff --name-only origin/other");
        require(differences.isEmpty(), "after the checkout, these files differ: " + differences);
        return result;
    }

    /** Each change waits for the metadata server, because another host has seen the directory. */
    private double names(Path a, Path b) throws IOException {
        Files.createDirectory(a.resolve("names"));
        var _ = shell(b, "ls names");
        SharedFiles.pause(IDLE_BEFORE_CHECKOUT);
        return repeat(
                i -> {
                    Path name = a.resolve("names/" + i / 2);
                    if (i % 2 == 0) {
                        Files.createFile(name);
                    } else {
                        Files.delete(name);
                    }
                });
    }

    private static double imports(Path b) throws IOException {
        String program =
                "import asyncio, email.mime.text, json, logging.handlers, unittest, xml.dom.minidom, http.server";
        return rate(
                60,
                () -> shell(b, "PYTHONPATH=$PWD/tree /usr/bin/python3 -SB -c '" + program + "'"));
    }

    private static Path image(Path top, int number) {
        return top.resolve("set/" + number % IMAGE_DIRECTORIES + "/" + number);
    }

    private static double ingest(Path a) throws IOException {
        for (int i = 0; i < IMAGE_DIRECTORIES; i++) {
            Files.createDirectories(a.resolve("set/" + i));
        }
        return rate(
                IMAGES,
                () -> {
                    parallel(4, IMAGES, i -> put(image(a, i), bytes(i, IMAGE_BYTES), 1, false));
                    var _ = shell(a, "sync set/*/*");
                });
    }

    private static double loader(Path b) throws IOException {
        var order = new ArrayList<>(IntStream.range(0, IMAGES).boxed().toList());
        Collections.shuffle(order);
        return rate(
                IMAGES,
                () ->
                        parallel(
                                4,
                                IMAGES,
                                i ->
                                        requireContents(
                                                image(b, order.get(i)),
                                                bytes(order.get(i), IMAGE_BYTES))));
    }

    private static double stream(Path file, int mib) throws IOException {
        return rate(mib, () -> put(file, bytes(0, MIB), mib, true));
    }

    private double sqlite(Path a) throws IOException {
        try (var database = new JobSteps.Sqlite(a.resolve("db"))) {
            database.expect("pragma journal_mode=wal; " + TABLE, "wal");
            return repeat(_ -> database.insert());
        }
    }

    /** WAL needs shared memory, so two hosts use the rollback journal. */
    private double bothSqlite(Path a, Path b) throws IOException {
        var _ = shell(a, "sqlite3 both.db '" + TABLE + "'");
        var rows = new AtomicInteger();
        long beganNs = System.nanoTime();
        parallel(
                2,
                2,
                host -> {
                    try (var database =
                            new JobSteps.Sqlite((host == 0 ? a : b).resolve("both.db"))) {
                        double _ =
                                repeat(
                                        _ -> {
                                            database.insert();
                                            rows.incrementAndGet();
                                        });
                    }
                });
        double result = DirectoryBench.perSecond(rows.get(), beganNs);
        String said = shell(b, "sqlite3 both.db 'select count(*) from t; pragma integrity_check'");
        require(said.equals(rows + "\nok\n"), "of " + rows + " rows: " + said);
        return result;
    }

    private String fio(Path directory, String options) throws IOException {
        return shell(
                directory,
                "fio --name=x --filename=large --bs=4k --size=" + largeMib + "M " + options);
    }

    private double iops(Path directory, String side, String options) throws IOException {
        var out = new StringBuilder();
        String all = options + " --output-format=json --runtime=" + seconds;
        double _ = rate(1, () -> out.append(fio(directory, all)));
        var figures =
                new ObjectMapper().readTree(out.substring(out.indexOf("{"))).at("/jobs/0/" + side);
        CpuMeter.onlyBusyFor(Duration.ofMillis(figures.path("runtime").asLong()));
        return figures.path("iops").asDouble();
    }

    private double load(Path b) throws IOException {
        return rate(
                largeMib,
                () -> {
                    try (var file = FileChannel.open(b.resolve("large"));
                            var arena = Arena.ofConfined()) {
                        var mapped =
                                file.map(
                                        FileChannel.MapMode.READ_ONLY,
                                        0,
                                        (long) largeMib * MIB,
                                        arena);
                        for (long i = 0; i < largeMib; i++) {
                            require(
                                    mapped.asSlice(i * MIB, MIB)
                                            .asByteBuffer()
                                            .equals(bytes(0, MIB)),
                                    "MiB " + i);
                        }
                    }
                });
    }

    private double database(Path path, boolean writes) throws IOException {
        put(path, bytes(0, MIB), CACHED_MIB, true);
        ByteBuffer page = ByteBuffer.allocateDirect(PAGE);
        try (var file = openReadWrite(path)) {
            require(file.read(ByteBuffer.allocate(CACHED_MIB * MIB)) == CACHED_MIB * MIB, path);
            return repeat(
                    i -> {
                        long at = i * 997L * PAGE % (CACHED_MIB * MIB);
                        require(
                                (writes && i % 10 == 9
                                                ? file.write(page.clear(), at)
                                                : file.read(page.clear(), at))
                                        == PAGE,
                                path);
                    });
        }
    }

    private double neighbour(Path a) {
        var saves = new DoubleAdder();
        parallel(
                2,
                2,
                thread -> {
                    if (thread == 0) {
                        var _ =
                                fio(
                                        a,
                                        "--rw=randwrite --numjobs=4 --time_based --end_fsync=1 --runtime="
                                                + (seconds + 6));
                    } else {
                        SharedFiles.pause(Duration.ofSeconds(4));
                        saves.add(
                                repeat(
                                        i ->
                                                put(
                                                        a.resolve("n" + i),
                                                        bytes(0, SMALL_BYTES),
                                                        1,
                                                        true)));
                    }
                });
        return saves.sum();
    }

    private static double watched(Path a, Path b) throws IOException {
        Files.createDirectory(a.resolve("w"));
        return beside(
                () -> shell(b, "ls -l w"),
                Duration.ofMillis(200),
                () -> stream(a.resolve("w/f"), 2 * HALF_MIB));
    }

    private double followed(Path a, Path b) throws IOException {
        try (var log =
                        Files.newOutputStream(
                                a.resolve("log"),
                                StandardOpenOption.CREATE,
                                StandardOpenOption.APPEND);
                var reader = Files.newInputStream(b.resolve("log"))) {
            return beside(
                    reader::readAllBytes,
                    Duration.ofMillis(100),
                    () -> repeat(i -> log.write(logLine(i))));
        }
    }

    private static byte[] logLine(int number) {
        String end = number + "\n";
        return ("0".repeat(100 - end.length()) + end).getBytes(StandardCharsets.US_ASCII);
    }

    private static double halves(Path a, Path b) throws IOException {
        var _ = shell(a, "truncate -s " + 2 * HALF_MIB + "M h");
        return rate(
                2 * HALF_MIB,
                () -> parallel(2, 2, host -> writeHalf((host == 0 ? a : b).resolve("h"), host)));
    }

    private static void writeHalf(Path path, long half) throws IOException {
        try (var file = FileChannel.open(path, StandardOpenOption.WRITE)) {
            for (int i = 0; i < HALF_MIB; i++) {
                require(file.write(bytes(0, MIB), (half * HALF_MIB + i) * MIB) == MIB, path);
            }
            file.force(true);
        }
    }
}
