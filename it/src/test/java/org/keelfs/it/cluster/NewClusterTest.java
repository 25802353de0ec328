package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Six machines become a cluster, with one command on each of them. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.ALONE)
final class NewClusterTest {
    private static final Logger LOG = LoggerFactory.getLogger(NewClusterTest.class);
    private static final Duration SETUP = Duration.ofSeconds(120);
    private static final Duration COMMAND = Duration.ofSeconds(60);
    private static final int MACHINES = 6;
    private static final int REFUSED = 5;
    private static final int IN_USE = 6;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private final List<Process> running = new ArrayList<>();
    private Cluster settings;
    private MachineRoom room;

    @BeforeEach
    void prepare() throws IOException {
        settings = Cluster.builder().prepare(directory.resolve("settings"));
        room = MachineRoom.make(MACHINES);
    }

    /** The servers and mounts end in order, and then the network. */
    @AfterEach
    void stop() throws Exception {
        for (Process process : running.reversed()) {
            process.destroy();
            if (!process.waitFor(COMMAND.toSeconds(), TimeUnit.SECONDS)) {
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.destroyForcibly();
            }
        }
        room.close();
    }

    @Test
    void oneCommandOnEachMachineMakesACluster() throws Exception {
        long beganNs = System.nanoTime();
        start(1, "cluster", "create", "--name", "prod", "--invite", "5", "--foreground");
        await("five tokens", () -> tokens().size() == 5);
        List<String> tokens = tokens();
        for (int machine = 2; machine <= 4; machine++) {
            Path disk = Files.createDirectories(home(machine).resolve("disk"));
            start(
                    machine,
                    "cluster",
                    "join",
                    tokens.get(machine - 2),
                    "--node",
                    disk.toString(),
                    "--foreground");
        }
        for (int machine = 5; machine <= 6; machine++) {
            run(machine, "cluster", "join", tokens.get(machine - 2), "--client").orThrow();
            Path point = Files.createDirectories(home(machine).resolve("mnt"));
            String config = home(machine).resolve("conf/client.yaml").toString();
            startAlone(machine, "mount", "main", point.toString(), "--config", config);
        }
        await("two mounts", () -> mounted(5) && mounted(6));
        Files.writeString(home(5).resolve("mnt/greeting"), "from machine 5");
        assertEquals("from machine 5", Files.readString(home(6).resolve("mnt/greeting")));
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
        LOG.info("six machines were a cluster after {} s", seconds);
        assertTrue(seconds < SETUP.toSeconds(), seconds + " s");

        run(1, "heal", "status").orThrow();
        String status = run(1, "status").output();
        for (int machine = 2; machine <= 4; machine++) {
            assertTrue(status.contains("machine" + machine + "-node1"), status);
        }
        run(1, "cluster", "revoke", "machine6-client1").orThrow();
        assertEquals(REFUSED, run(6, "get", "greeting", "-").exitCode());
        assertEquals("from machine 5", run(5, "get", "greeting", "-").orThrow());
        assertEquals(REFUSED, join(home(2).resolve("again"), tokens.get(0)), "a token works once");
        var other = run(1, "cluster", "create", "--name", "other", "--foreground");
        assertEquals(IN_USE, other.exitCode(), other.errors());
    }

    private int join(Path home, String token) {
        return Shell.run(
                        directory,
                        settings.environment(),
                        command(2, "cluster", "join", token, "--client", "--dir", home.toString()),
                        COMMAND)
                .exitCode();
    }

    private Path home(int machine) {
        return directory.resolve("machine" + machine);
    }

    private List<String> command(int machine, String... arguments) {
        var command = new ArrayList<>(room.enter(machine));
        command.add(Path.of(System.getProperty("keelfs.root"), "scripts/keelfs").toString());
        command.addAll(List.of(arguments));
        return command;
    }

    private static String[] withHome(Path home, String... arguments) {
        var all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of("--dir", home.toString()));
        return all.toArray(String[]::new);
    }

    private Shell.Result run(int machine, String... arguments) {
        return Shell.run(
                directory,
                settings.environment(),
                command(machine, withHome(home(machine), arguments)),
                COMMAND);
    }

    private void start(int machine, String... arguments) throws IOException {
        startAlone(machine, withHome(home(machine), arguments));
    }

    private void startAlone(int machine, String... arguments) throws IOException {
        var builder =
                new ProcessBuilder(command(machine, arguments))
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(output(machine).toFile())
                        .redirectError(directory.resolve("errors" + machine).toFile());
        builder.environment().putAll(settings.environment());
        running.add(builder.start());
    }

    private Path output(int machine) {
        return directory.resolve("output" + machine);
    }

    /** Of the commands that `cluster create` prints. */
    private List<String> tokens() {
        try {
            return Files.readAllLines(output(1)).stream()
                    .map(line -> line.replace("keelfs cluster join ", ""))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean mounted(int machine) {
        try {
            return Files.readString(Path.of("/proc/self/mountinfo"))
                    .contains(home(machine).resolve("mnt").toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void await(String forWhat, java.util.function.BooleanSupplier condition) {
        Cluster.await(SETUP, forWhat, condition);
        assertEquals(List.of(), running.stream().filter(p -> !p.isAlive()).toList());
    }
}
