package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/**
 * Runs servers as children of this process, for containers and hosts without systemd. A server that
 * dies is restarted, and all are stopped when this process exits. Thread-safe.
 */
public final class ChildProcesses implements Services {
    /**
     * Exit codes for which a restart does not help: wrong configuration, refused, or in use by
     * another process.
     */
    private static final Set<Integer> FINAL_CODES =
            Set.of(ExitCode.USAGE, ExitCode.REFUSED, ExitCode.IN_USE);

    private static final long POLL_INTERVAL_MS = 500;

    /** Pause before a server starts again. */
    private static final long RESTART_MS = 2_000;

    /** Longer than a server needs to stop. */
    private static final long STOP_SECONDS = 30;

    private record Child(ServerProcess server, Process process) {}

    private final Path logs;
    private final List<Child> children = new ArrayList<>();
    private boolean ending;

    /**
     * @param logs directory for one log of each server
     */
    public ChildProcesses(Path logs) {
        this.logs = logs;
        Runtime.getRuntime().addShutdownHook(new Thread(this::close, "stop-servers"));
    }

    @Override
    public synchronized void start(ServerProcess server) throws IOException {
        if (ending) {
            return;
        }
        System.err.printf("starting %s (log: %s)%n", server.name(), logOf(server));
        // A log may name users and their files.
        Files.write(
                logOf(server), new byte[0], StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        Files.setPosixFilePermissions(logOf(server), PosixFilePermissions.fromString("rw-------"));
        Process process =
                new ProcessBuilder(
                                Launcher.SCRIPT,
                                server.command(),
                                "--config",
                                server.config().toString())
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(ProcessBuilder.Redirect.appendTo(logOf(server).toFile()))
                        .redirectErrorStream(true)
                        .start();
        children.add(new Child(server, process));
    }

    private Path logOf(ServerProcess server) {
        return logs.resolve(server.name() + ".log");
    }

    @Override
    public synchronized void check() {
        for (Child child : children) {
            if (!child.process.isAlive() && !ending) {
                throw new CliException(ExitCode.FAILURE, end(child));
            }
        }
    }

    @Override
    public String lastMessage(ServerProcess server) {
        return ServerLog.lastMessage(logOf(server));
    }

    private String end(Child child) {
        String last = lastMessage(child.server);
        return child.server.name()
                + " ended with exit code "
                + child.process.exitValue()
                + (last.isEmpty() ? "" : ": " + last)
                + " (log: "
                + logOf(child.server)
                + ")";
    }

    @Override
    public void run() throws IOException, InterruptedException {
        System.err.println("running; Ctrl-C stops all servers of this host");
        while (true) {
            Poll.pause(Duration.ofMillis(POLL_INTERVAL_MS));
            for (Child dead : removeDead()) {
                System.err.println(end(dead));
                if (!FINAL_CODES.contains(dead.process.exitValue())) {
                    Poll.pause(Duration.ofMillis(RESTART_MS));
                    start(dead.server);
                }
            }
        }
    }

    private synchronized List<Child> removeDead() {
        if (ending) {
            return List.of();
        }
        List<Child> dead = children.stream().filter(c -> !c.process.isAlive()).toList();
        children.removeAll(dead);
        if (!dead.isEmpty()
                && children.isEmpty()
                && dead.stream().allMatch(c -> FINAL_CODES.contains(c.process.exitValue()))) {
            throw new CliException(dead.getFirst().process.exitValue(), end(dead.getFirst()));
        }
        return dead;
    }

    @Override
    public void close() {
        List<Child> left;
        synchronized (this) {
            ending = true;
            left = List.copyOf(children);
        }
        // Stop the nodes first, because their last heartbeat needs the metadata server.
        stop(left.stream().filter(child -> !child.server.isMetadataServer()).toList());
        stop(left.stream().filter(child -> child.server.isMetadataServer()).toList());
    }

    private static void stop(List<Child> left) {
        left.forEach(child -> child.process.destroy());
        for (Child child : left) {
            try {
                if (!child.process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
                    child.process.destroyForcibly();
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }
}
