package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Stacks;
import org.keelfs.it.history.HistoryCheck.Findings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Programs that use a few files from several mounts at once, and what they saw. */
public final class HistoryRun implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HistoryRun.class);
    private static final Duration SHELL = Duration.ofSeconds(60);

    /** No call takes longer than its deadline in the mount, 60 s; then a program ends by itself. */
    private static final long STALL_S = 90;

    private final Cluster cluster;
    private final int mounts;
    private final Path local;
    private final Path program;
    private final List<Process> workers = new ArrayList<>();
    private final List<Path> logs = new ArrayList<>();
    private final List<Integer> mountOf = new ArrayList<>();

    public HistoryRun(Cluster cluster, int mounts, Path local) {
        this.cluster = cluster;
        this.mounts = mounts;
        this.local = local;
        this.program = compile();
    }

    private Path compile() {
        Path source = local.resolve("historian.c");
        try {
            Files.createDirectories(local);
            for (String file : List.of("historian.c", "locks.h")) {
                try (InputStream text = HistoryRun.class.getResourceAsStream("/history/" + file)) {
                    Files.write(local.resolve(file), text.readAllBytes());
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Path binary = local.resolve("historian");
        Shell.run(
                        local,
                        Map.of(),
                        List.of("gcc", "-O1", "-o", binary.toString(), source.toString()),
                        SHELL)
                .orThrow();
        return binary;
    }

    /** Makes the objects as the models expect them. */
    public void makeObjects(String directory) {
        cluster.shell(
                        """
                        mkdir %s; cd %s; mkdir d0 d1; touch list0 list1 sized attributes
                        truncate -s 70000000 registers
                        setfattr -n user.value -v 0x0000000000000000 attributes
                        touch -d @1000000000 attributes; chmod 0 attributes
                        for i in $(seq 0 10); do truncate -s 16384 lock$i; done
                        sync . d0 d1
                        """
                                .formatted(directory, directory),
                        SHELL)
                .orThrow();
    }

    /**
     * Starts the programs. On a busy host they go on after the seconds, until the history has
     * enough calls to mean something.
     */
    public void start(String directory, int perMount, long seed, long seconds, String flags) {
        // Only a process of the steps takes locks, and tests count these too.
        long calls = seconds * (flags.contains("l") ? 6 : 2);
        for (int worker = 1; worker <= mounts * perMount; worker++) {
            int mount = (worker - 1) % mounts + 1;
            Path log = local.resolve("worker" + worker + ".log");
            try {
                workers.add(
                        new ProcessBuilder(
                                        program.toString(),
                                        cluster.mount(mount).resolve(directory).toString(),
                                        Integer.toString(worker),
                                        Long.toString(seed),
                                        Long.toString(calls),
                                        Long.toString(seconds),
                                        flags,
                                        log.toString())
                                .redirectErrorStream(true)
                                .redirectOutput(local.resolve("worker" + worker + ".out").toFile())
                                .start());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            logs.add(log);
            mountOf.add(mount);
        }
    }

    /** Fails unless the running programs have put a directory and a file into the shared modes. */
    void assertSharedModes() {
        String counts =
                cluster.keelfs(
                                "trace",
                                cluster.mount(1).toString(),
                                "--duration",
                                "6s",
                                "--summary")
                        .orThrow()
                        .lines()
                        .filter(line -> line.startsWith("lease"))
                        .collect(Collectors.joining("\n"));
        LOG.info("The shared modes at the first mount:\n{}", counts);
        assertTrue(counts.contains("PERMISSIONS") && counts.contains("DIRECT"), counts);
    }

    boolean isOver() {
        return workers.stream().noneMatch(Process::isAlive);
    }

    /** Waits for this long, or until all programs have ended. Returns whether they have. */
    boolean awaitEnd(Duration time) throws InterruptedException {
        long endNs = System.nanoTime() + time.toNanos();
        for (Process worker : workers) {
            if (!worker.waitFor(endNs - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                return false;
            }
        }
        return true;
    }

    /** Waits for the programs; when one stands still, tells what everybody is doing. */
    public void join() throws InterruptedException {
        for (int i = 0; i < workers.size(); i++) {
            Process worker = workers.get(i);
            long size = -1;
            while (!worker.waitFor(STALL_S, TimeUnit.SECONDS)) {
                long grown = logs.get(i).toFile().length();
                if (grown == size) {
                    String where = Stacks.kernelStack(worker.pid());
                    throw new AssertionError(
                            "worker %d stands still; stacks are in %s; %s\n%s"
                                    .formatted(
                                            i + 1,
                                            Stacks.dump(cluster),
                                            keep(where, List.of()),
                                            where));
                }
                size = grown;
            }
            if (worker.exitValue() != 0) {
                String how = "worker " + (i + 1) + " ended with " + worker.exitValue();
                throw new AssertionError(how + "; " + keep(how, List.of()));
            }
        }
    }

    /**
     * Fails unless the calls are linearizable. The message names a file with the whole history.
     *
     * @param faulty whether processes were killed or paused
     */
    public void assertLinearizable(List<Loss> losses, boolean faulty) {
        Findings found;
        try {
            found = new HistoryCheck(logs(), losses, mounts, faulty).findings();
        } catch (RuntimeException e) {
            throw new AssertionError("the check has failed; " + keep(e.toString(), losses), e);
        }
        found.excused().forEach(call -> LOG.info("A limit of the kernel explains {}", call));
        if (!found.problems().isEmpty()) {
            String problems = String.join("\n", found.problems());
            String excused = String.join("\n", found.excused());
            throw new AssertionError(keep(problems + "\n" + excused, losses) + "\n" + problems);
        }
    }

    /** Writes all calls and the logs of all processes to a file. Returns words that name it. */
    private String keep(String problems, List<Loss> losses) {
        Path file = local.resolve("history.txt");
        try (var out = new PrintWriter(Files.newBufferedWriter(file))) {
            out.printf(
                    "%s%n%nThe calls' clock shows %.3f at %s.%n",
                    problems, System.nanoTime() / 1e9, OffsetDateTime.now());
            losses.forEach(out::println);
            out.printf("%n==== calls ====%n");
            logs().stream()
                    .flatMap(log -> log.whole().stream())
                    .sorted(Comparator.comparingLong(RecordedCall::begunNs))
                    .forEach(out::println);
            for (String process : cluster.parts()) {
                out.printf("%n==== log of %s ====%n%s", process, cluster.log(process));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return "the whole history is in " + file;
    }

    List<CallLog> logs() {
        var read = new ArrayList<CallLog>();
        for (int i = 0; i < logs.size(); i++) {
            read.add(CallLog.read(logs.get(i), mountOf.get(i), i + 1));
        }
        return read;
    }

    @Override
    public void close() {
        workers.forEach(Process::destroyForcibly);
    }
}
