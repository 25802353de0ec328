package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two programs (steady.c) that work in one directory, on the first two mounts. They create, append,
 * sync and rename, and they hold locks and unlinked files. Used by one thread.
 */
final class SteadyPrograms implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SteadyPrograms.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    /** One round may have begun before a fault. The others are wholly after it. */
    private static final int ROUNDS = 5;

    private final Cluster cluster;
    private final String name;
    private final List<Program> programs = new ArrayList<>();

    /** A line that a program prints after a round. */
    private record Progress(int rounds, long longestMs, String call) {}

    private record Program(int id, Process process, Path output) {
        /** The complete lines so far. Fails if the program has ended. */
        List<String> lines() {
            try {
                boolean alive = process.isAlive();
                String text = Files.readString(output);
                List<String> lines = text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
                assertTrue(
                        alive,
                        () ->
                                "program "
                                        + id
                                        + ": "
                                        + lines.reversed().stream().findFirst().orElse("ended"));
                return lines;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        Progress progress() {
            return lines().reversed().stream()
                    .filter(line -> Character.isDigit(line.charAt(0)))
                    .map(line -> line.split(" ", 3))
                    .map(
                            words ->
                                    new Progress(
                                            Integer.parseInt(words[0]),
                                            Long.parseLong(words[1]),
                                            words[2]))
                    .findFirst()
                    .orElse(new Progress(0, 0, ""));
        }
    }

    private SteadyPrograms(Cluster cluster, String name) {
        this.cluster = cluster;
        this.name = name;
    }

    /**
     * Starts the programs, and waits until both work.
     *
     * @param name of a new directory in the volume
     */
    static SteadyPrograms start(Cluster cluster, String name) throws IOException {
        var started = new SteadyPrograms(cluster, name);
        try {
            started.launch(Files.createDirectory(cluster.directory().resolveSibling(name)));
        } catch (IOException | RuntimeException | AssertionError e) {
            started.close();
            throw e;
        }
        return started;
    }

    private void launch(Path local) throws IOException {
        try (InputStream source = SteadyPrograms.class.getResourceAsStream("/failover/steady.c")) {
            Files.copy(Objects.requireNonNull(source), local.resolve("steady.c"));
        }
        Shell.bash(local, Map.of(), "gcc -O1 -o steady steady.c", TIMEOUT).orThrow();
        cluster.shell("mkdir -p " + name + "/files", TIMEOUT).orThrow();
        for (int id = 1; id <= 2; id++) {
            Path output = local.resolve(id + ".out");
            Process process =
                    new ProcessBuilder(
                                    local.resolve("steady").toString(),
                                    cluster.mount(id).resolve(name).toString(),
                                    Integer.toString(id),
                                    Integer.toString(3 - id))
                            .redirectErrorStream(true)
                            .redirectOutput(output.toFile())
                            .start();
            programs.add(new Program(id, process, output));
        }
        awaitLine("ready");
        sendLine();
        awaitProgress();
    }

    private void awaitLine(String line) {
        Cluster.await(
                TIMEOUT,
                "the programs to be " + line,
                () ->
                        programs.stream().filter(each -> each.lines().contains(line)).count()
                                == programs.size());
    }

    private void sendLine() throws IOException {
        for (Program program : programs) {
            program.process().getOutputStream().write('\n');
            program.process().getOutputStream().flush();
        }
    }

    /** Waits until both programs have done some more rounds. Fails if a call has failed. */
    private void awaitProgress() {
        List<Integer> before = rounds();
        Cluster.await(
                TIMEOUT,
                "the programs to go on",
                () -> {
                    List<Integer> now = rounds();
                    return IntStream.range(0, now.size())
                            .allMatch(i -> now.get(i) >= before.get(i) + ROUNDS);
                });
    }

    private List<Integer> rounds() {
        return programs.stream().map(program -> program.progress().rounds()).toList();
    }

    /** Stops the programs, and checks that each call has had its effect exactly once. */
    void finish() throws IOException {
        awaitProgress();
        sendLine();
        awaitLine("done");
        var made = new ArrayList<String>();
        for (Program program : programs) {
            Progress last = program.progress();
            LOG.info(
                    "{}: {} rounds on mount{}; longest call: {} ms, {}",
                    name,
                    last.rounds(),
                    program.id(),
                    last.longestMs(),
                    last.call());
            List<String> own =
                    IntStream.range(0, last.rounds())
                            .mapToObj(i -> program.id() + "." + i)
                            .toList();
            assertEquals(own, lines("grep '^%d' log".formatted(program.id())), "appends");
            made.addAll(own);
        }
        assertEquals(
                made.stream().map(file -> file + ":" + file).sorted().toList(),
                lines("cd files; grep -r '' *").stream().sorted().toList(),
                "files and their lines");
        assertEquals(
                List.of(made.size() + " 1"),
                lines("echo $(ls files | wc -l) $(stat -c %h files/* | sort -u)"),
                "names and link counts");
        assertEquals(
                List.of(made.size() + " " + made.size()),
                lines("echo $(od -v -An -td8 count.flock count.fcntl)"),
                "increments under flock and under fcntl");
    }

    /** Fails if a call so far has taken longer. */
    void assertLongestCall(Duration bound) {
        for (Program program : programs) {
            Progress last = program.progress();
            assertTrue(last.longestMs() <= bound.toMillis(), last::toString);
        }
    }

    private List<String> lines(String script) {
        return cluster.shell("cd " + name + "; " + script, TIMEOUT).orThrow().lines().toList();
    }

    @Override
    public void close() {
        programs.forEach(program -> program.process().destroyForcibly());
    }
}
