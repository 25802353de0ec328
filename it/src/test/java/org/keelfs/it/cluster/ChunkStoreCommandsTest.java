package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The commands of docs/operations/chunk-store.md, typed in an empty directory. */
@Tag(Tags.FAULTS)
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ChunkStoreCommandsTest {
    private static final Duration WAIT = Duration.ofSeconds(120);
    private static final Path ROOT =
            Path.of(System.getProperty("keelfs.root", ".")).toAbsolutePath().normalize();
    private static final String COORD = "coord --nodes n1,n2,n3 --replication 2";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private final PortRange ports = PortRange.reserve();
    private final Map<String, Process> servers = new HashMap<>();

    @AfterEach
    void killServers() throws InterruptedException {
        for (Process server : servers.values()) {
            int _ = server.destroyForcibly().waitFor();
        }
    }

    @Test
    void aFileSurvivesALostNodeAndARestart() throws Exception {
        byte[] bytes = new byte[3_000_001];
        new Random(1).nextBytes(bytes);
        Files.write(directory.resolve("f"), bytes);
        start("n1", node(1));
        start("n2", node(2));
        await("n1", "cannot connect");
        start("coord", COORD + " --parity xor");
        await("coord", "waiting for n3");
        start("n3", node(3));
        await("coord", "ready: ");

        keelfs("put ./f --name iso/f").orThrow();
        assertGets(bytes, "get iso/f --out ./g");
        assertTrue(keelfs("node list").orThrow().contains("n3"));
        assertRefused(6, COORD, "another coord");
        assertRefused(6, node(1), "in use");
        assertRefused(2, "node --id n1 --listen " + address(4), address(1));
        String layout = keelfs("layout iso/f").orThrow();
        assertTrue(layout.contains("2+1"), layout);

        assertEquals(0, interrupt("n1"));
        assertGets(bytes, "get iso/f --out ./g");

        assertEquals(0, interrupt("n2"));
        assertEquals(0, interrupt("n3"));
        assertEquals(130, interrupt("coord"));
        assertRefused(2, "coord --nodes n1,n2,n3 --replication 3", "made with --replication 2");
        start("coord", "coord --nodes n1,n2," + address(3) + " --replication 2");
        await("coord", "two replicas need both");
        for (int i = 1; i <= 3; i++) {
            start("n" + i, node(i));
        }
        await("coord", "ready: ");
        assertGets(bytes, "get iso/f ./g");
    }

    @Test
    void wrongArgumentsLeaveNothing() throws IOException {
        assertRefused(2, "node --id n1", "--listen");
        assertRefused(2, "node --id ../n1 --listen " + address(1), "--id");
        assertRefused(2, "node --id n1 --listen 127.0.0.1:70000", "HOST:PORT");
        assertRefused(2, "coord --nodes a,a", "each node once");
        assertRefused(2, "coord --nodes a --replication 2", "needs 2 --nodes");
        assertRefused(2, "coord --nodes a,b --parity xor", "needs 3 --nodes");
        assertRefused(2, "put f a --name b", "once");
        assertRefused(2, "get a", "--out");
        try (var left = Files.list(directory)) {
            assertEquals(List.of(), left.toList());
        }
    }

    private String address(int number) {
        return "127.0.0.1:" + (ports.first() + number);
    }

    private String node(int number) {
        return "node --id n" + number + " --listen " + address(number);
    }

    private static List<String> command(String line) {
        // A process in the background of a shell inherits an ignored SIGINT.
        var words =
                new ArrayList<>(
                        List.of(
                                "env",
                                "--default-signal=INT",
                                "KEELFS_CLASSPATH=" + Cluster.classPath(ROOT),
                                "JAVA_HOME=" + System.getProperty("java.home", ""),
                                ROOT.resolve("scripts/keelfs").toString()));
        words.addAll(List.of(line.split(" ")));
        return words;
    }

    private Shell.Result keelfs(String line) {
        return Shell.run(directory, Map.of(), command(line), WAIT).named(line);
    }

    private void start(String name, String line) throws IOException {
        servers.put(
                name,
                new ProcessBuilder(command(line))
                        .directory(directory.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(directory.resolve(name + ".log").toFile())
                        .start());
    }

    private void await(String name, String text) throws IOException, InterruptedException {
        Process server = Objects.requireNonNull(servers.get(name));
        long untilNs = System.nanoTime() + WAIT.toNanos();
        Path log = directory.resolve(name + ".log");
        while (!Files.readString(log).contains(text)) {
            if (server.waitFor(100, TimeUnit.MILLISECONDS) || System.nanoTime() - untilNs > 0) {
                throw new AssertionError(
                        name + " did not print '" + text + "': " + Files.readString(log));
            }
        }
    }

    /** Sends Ctrl-C, and returns the exit code. */
    private int interrupt(String name) throws InterruptedException {
        Process server = Objects.requireNonNull(servers.get(name));
        Shell.bash(directory, Map.of(), "kill -INT " + server.pid(), WAIT).orThrow();
        assertTrue(server.waitFor(WAIT), name + " did not end");
        return server.exitValue();
    }

    private void assertGets(byte[] bytes, String line) throws IOException {
        keelfs(line).orThrow();
        assertArrayEquals(bytes, Files.readAllBytes(directory.resolve("g")));
        Files.delete(directory.resolve("g"));
    }

    private void assertRefused(int code, String line, String words) {
        Shell.Result result = keelfs(line);
        assertEquals(code, result.exitCode(), result::toString);
        assertEquals(1, result.errors().lines().count(), result::toString);
        assertTrue(result.errors().contains(words), result::toString);
    }
}
