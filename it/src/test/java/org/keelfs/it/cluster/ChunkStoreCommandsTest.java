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
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * The commands of docs/operations/chunk-store.md, typed in an empty directory by a user other than
 * root.
 */
@Tag(Tags.FAULTS)
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ChunkStoreCommandsTest {
    private static final Duration WAIT = Duration.ofSeconds(120);
    private static final Path ROOT =
            Path.of(System.getProperty("keelfs.root", ".")).toAbsolutePath().normalize();
    private static final int USER = 4321;
    private static final String COORD = "coord --nodes n1,n2,n3 --replication 2";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private final PortRange ports = PortRange.reserve();
    private final Map<String, Process> servers = new HashMap<>();

    @BeforeEach
    void giveTheDirectoryToTheUser() throws IOException {
        Files.setAttribute(directory, "unix:uid", USER);
    }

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
        await("n1", "cannot connect to the metadata server at ");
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
        assertEquals(USER, Files.getAttribute(directory.resolve("run/data/n1"), "unix:uid"));
        assertGetRefusesAWrongHash();

        assertEquals(0, interrupt("n1"));
        assertGets(bytes, "get iso/f --out ./g");
        Shell.Result degraded = keelfs("put f degraded");
        assertEquals(0, degraded.exitCode(), degraded::toString);
        assertTrue(degraded.errors().contains("stores replicas"), degraded::toString);

        assertEquals(0, interrupt("n2"));
        assertEquals(0, interrupt("n3"));
        assertEquals(0, interrupt("coord"));
        assertRefused(2, "coord --nodes n1,n2,n3 --replication 3", "made with --replication 2");
        start("coord", "coord --nodes n1,n2," + address(3) + " --replication 2");
        await("coord", "two replicas need both");
        for (int i = 1; i <= 3; i++) {
            start("n" + i, node(i));
        }
        await("coord", "ready: ");
        assertGets(bytes, "get iso/f ./g");

        // Another host has only the settings of a client.
        keelfs("put f later --config run/conf/client.yaml").orThrow();
        assertTrue(keelfs("layout later").orThrow().contains("2+1"), "the volume keeps its parity");
    }

    @Test
    void twoReplicasNeedBothNodes() throws Exception {
        byte[] bytes = {1, 2, 3};
        Files.write(directory.resolve("f"), bytes);
        start("n1", node(1));
        start("n2", node(2));
        start("coord", "coord --nodes n1,n2 --replication 2");
        await("coord", "two replicas need both");
        await("coord", "ready: ");
        keelfs("put f --name f").orThrow();
        assertTrue(keelfs("layout f").orThrow().contains("2 replicas"));
        assertGets(bytes, "get f --out g");

        assertEquals(0, interrupt("n2"));
        Shell.Result status = keelfs("status");
        assertTrue(
                status.output().contains("2 replicas need 2 live storage nodes"), status::toString);
        assertRefused(
                1,
                keelfs("KEELFS_OPERATION_TIMEOUT=5s", "put f --name second"),
                "too few nodes are alive");
    }

    /** A faulty client stores a pack whose sectors are authentic, and whose SHA-256 is wrong. */
    private void assertGetRefusesAWrongHash() throws IOException {
        Path faulty = Files.createDirectory(directory.resolve("faulty"));
        var arguments = new ArrayList<>(List.of("-proc:none", "-d", faulty.toString()));
        for (String name : List.of("PackImage.java", "PackReader.java")) {
            String source =
                    Files.readString(
                            ROOT.resolve(
                                    "fuse-client/src/main/java/org/keelfs/client/pack/" + name));
            String salted =
                    source.replace("Sha256.begin();", "Sha256.begin(); sha256.update((byte) 1);");
            arguments.add(Files.writeString(faulty.resolve(name), salted).toString());
        }
        assertEquals(
                0,
                ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, arguments.toArray(String[]::new)));
        keelfs("KEELFS_CLASSPATH=" + faulty + ":" + Cluster.classPath(ROOT), "put f wrong")
                .orThrow();

        assertRefused(1, "get wrong g", "wrong SHA-256");
        try (var left = Files.list(directory)) {
            assertEquals(
                    List.of(),
                    left.filter(each -> each.getFileName().toString().startsWith("g")).toList());
        }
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
        for (String line : List.of(node(1), COORD)) {
            assertRefused(
                    2, keelfs("KEELFS_JVM_FLAGS=-Dkeelfs.installed=true", line), "give --dir DIR");
        }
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

    /** The user may read everything, because a checkout may be private. */
    private List<String> command(String variable, String line) {
        String privileges =
                "setpriv --reuid=%1$d --regid=%1$d --clear-groups --securebits=+no_setuid_fixup --inh-caps=+dac_read_search --ambient-caps=+dac_read_search"
                        .formatted(USER);
        var words = new ArrayList<>(List.of(privileges.split(" ")));
        // A process in the background of a shell inherits an ignored SIGINT.
        words.addAll(
                List.of(
                        "env",
                        "--default-signal=INT",
                        "--unset=TMPDIR",
                        "XDG_CONFIG_HOME=" + directory,
                        "KEELFS_CLASSPATH=" + Cluster.classPath(ROOT),
                        "JAVA_HOME=" + System.getProperty("java.home", "")));
        if (!variable.isEmpty()) {
            words.add(variable);
        }
        words.add(ROOT.resolve("scripts/keelfs").toString());
        words.addAll(List.of(line.split(" ")));
        return words;
    }

    private Shell.Result keelfs(String line) {
        return keelfs("", line);
    }

    private Shell.Result keelfs(String variable, String line) {
        return Shell.run(directory, Map.of(), command(variable, line), WAIT).named(line);
    }

    private void start(String name, String line) throws IOException {
        servers.put(
                name,
                new ProcessBuilder(command("", line))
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
        assertRefused(code, keelfs(line), words);
    }

    private static void assertRefused(int code, Shell.Result result, String words) {
        assertEquals(code, result.exitCode(), result::toString);
        assertEquals(1, result.errors().lines().count(), result::toString);
        assertTrue(result.errors().contains(words), result::toString);
    }
}
