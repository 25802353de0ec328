package org.keelfs.it.block;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/** A process of {@code keelfs block serve}, and the shell for its clients. */
final class ServedDevice implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Cluster cluster;
    private final Process process;
    private final Path socket;
    private final Path output;

    /** Returns when the server is ready. */
    ServedDevice(Cluster cluster, String name, String... options) throws IOException {
        this.cluster = cluster;
        // The directory of a cluster may be too deep for a socket.
        this.socket = Files.createTempDirectory("nbd").resolve("a socket");
        this.output = cluster.directory().resolve(name + ".uri");
        var command =
                new ArrayList<>(List.of(System.getProperty("keelfs.root") + "/scripts/keelfs"));
        command.addAll(List.of("block", "serve", name, "--socket", socket.toString()));
        command.addAll(List.of("--dir", cluster.directory().toString()));
        command.addAll(List.of(options));
        Path log = cluster.directory().resolve("log/serve-" + name + ".log");
        var builder = new ProcessBuilder(command).redirectOutput(output.toFile());
        builder.redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()));
        builder.environment().putAll(cluster.environment());
        this.process = builder.start();
        try {
            Cluster.await(
                    TIMEOUT, "the URI", () -> !process.isAlive() || output.toFile().length() > 0);
            assertTrue(process.isAlive(), () -> cluster.log("serve-" + name));
        } catch (RuntimeException | AssertionError e) {
            close();
            throw e;
        }
    }

    /** Runs bash in the directory of the cluster, with the variables URI and SOCKET. */
    Shell.Result shell(String script, Duration timeout) throws IOException {
        var variables =
                Map.of("URI", Files.readString(output).strip(), "SOCKET", socket.toString());
        return Shell.bash(cluster.directory(), variables, script, timeout);
    }

    String run(String script) throws IOException {
        return shell(script, TIMEOUT).orThrow();
    }

    /** Sends SIGTERM, and expects an orderly end. */
    void stop() throws InterruptedException {
        process.destroy();
        assertTrue(process.waitFor(TIMEOUT));
        assertEquals(0, process.exitValue());
        assertFalse(Files.exists(socket));
    }

    @Override
    public void close() throws IOException {
        process.destroyForcibly().onExit().join();
        Files.deleteIfExists(socket);
        Files.deleteIfExists(Path.of(socket + ".unflushed"));
        Files.delete(socket.getParent());
    }
}
