package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Poll;
import org.keelfs.cli.host.Launcher;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.ServerLog;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/**
 * Starts and stops the processes of a local cluster. They keep running after this command exits, so
 * their ids are kept in pid files. Thread-safe.
 */
final class LocalProcesses {
    /** A longer log is rotated at the next start. */
    private static final long LOG_BYTES_MAX = 64 << 20;

    private static final long STOP_S = 60;

    private final LocalCluster cluster;
    private final Map<String, String> environment;
    private final Map<String, Process> started = new LinkedHashMap<>();
    private boolean abandoned;

    /**
     * @param environment variables to add to the environment of this process
     */
    LocalProcesses(LocalCluster cluster, Map<String, String> environment) {
        this.cluster = cluster;
        this.environment = environment;
    }

    /** The id of a process, or 0 when it does not run. */
    long running(String name) {
        try {
            long pid = Long.parseLong(Files.readString(cluster.pid(name + ".pid")).strip());
            // The id in an old file may belong to another program now.
            List<String> arguments =
                    List.of(Files.readString(Path.of("/proc/" + pid + "/cmdline")).split("\0"));
            // Another command may have reached the launcher through a different symbolic link.
            boolean ours =
                    arguments.contains(Launcher.MAIN_CLASS)
                            || arguments.contains(Launcher.SCRIPT)
                            || arguments.stream()
                                    .anyMatch(a -> a.endsWith("/" + Launcher.SUPERVISOR));
            return ours && arguments.contains(cluster.paths().config(name).toString()) ? pid : 0;
        } catch (IOException | NumberFormatException _) {
            return 0;
        }
    }

    Path log(String name) {
        return cluster.paths().log().resolve(name + ".log");
    }

    /**
     * Starts a process.
     *
     * @param command the keelfs subcommand and its arguments
     */
    synchronized void start(String name, String... command) throws IOException {
        if (abandoned) {
            throw new CliException(ExitCode.FAILURE, "interrupted");
        }
        System.err.println("starting " + name);
        Path log = log(name);
        if (Files.exists(log) && Files.size(log) > LOG_BYTES_MAX) {
            Files.move(
                    log, log.resolveSibling(name + ".log.1"), StandardCopyOption.REPLACE_EXISTING);
        }
        var line = new ArrayList<>(List.of("setsid", Launcher.SCRIPT));
        line.addAll(List.of(command));
        line.addAll(List.of("--config", cluster.paths().config(name).toString()));
        var builder =
                new ProcessBuilder(line)
                        .directory(Path.of("/").toFile())
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                        .redirectErrorStream(true);
        builder.environment().putAll(environment);
        // The supervisor of a mount updates this file whenever it starts a new process.
        builder.environment().put("KEELFS_PID_FILE", cluster.pid(name + ".pid").toString());
        Process process = builder.start();
        started.put(name, process);
        Files.writeString(cluster.pid(name + ".pid"), process.pid() + "\n");
    }

    synchronized boolean hasStarted() {
        return !started.isEmpty();
    }

    synchronized boolean hasStarted(String name) {
        return started.containsKey(name);
    }

    /** Returns and forgets the processes that this command started and that have exited. */
    synchronized List<String> takeDead() throws IOException {
        List<String> dead =
                started.entrySet().stream()
                        .filter(process -> !process.getValue().isAlive())
                        .map(Map.Entry::getKey)
                        .toList();
        for (String name : dead) {
            started.remove(name);
            Files.deleteIfExists(cluster.pid(name + ".pid"));
            System.err.printf(
                    "%s did not start: %s (log: %s)%n",
                    name, ServerLog.lastMessage(log(name)), log(name));
        }
        return dead;
    }

    /**
     * Asks processes to stop, and waits. Kills those that hang.
     *
     * @return the killed processes
     */
    List<String> end(List<String> names, long seconds) throws IOException, InterruptedException {
        List<String> left = askToEnd(names, seconds);
        if (!left.isEmpty()) {
            signal("KILL", left);
            Poll.pause(Poll.INTERVAL);
        }
        return left;
    }

    /**
     * Asks processes to stop, and waits.
     *
     * @return the processes that still run after this time
     */
    List<String> askToEnd(List<String> names, long seconds)
            throws IOException, InterruptedException {
        signal("TERM", names);
        signal("CONT", names); // A stopped process cannot save anything.
        long beganNs = System.nanoTime();
        long tellS = LocalStart.PROGRESS_S;
        List<String> left = running(names);
        while (!left.isEmpty()) {
            long waitedS = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
            if (waitedS >= seconds) {
                return left;
            }
            if (waitedS >= tellS) {
                System.err.println("waiting for " + String.join(" ", left));
                tellS += LocalStart.PROGRESS_S;
            }
            Poll.pause(Poll.INTERVAL);
            left = running(names);
        }
        return left;
    }

    private List<String> running(List<String> names) {
        return names.stream().filter(name -> running(name) != 0).toList();
    }

    /**
     * Sends a signal through the shell, because the JDK cannot send these signals. The launcher
     * requires the shell anyway.
     */
    private void signal(String signal, List<String> names)
            throws IOException, InterruptedException {
        for (String name : names) {
            long pid = running(name);
            if (pid != 0) {
                // The supervisor of a mount would otherwise replace a process that is killed.
                long parent =
                        ProcessHandle.of(pid)
                                .map(MountTable::supervisorOr)
                                .map(ProcessHandle::pid)
                                .orElse(pid);
                String line = "kill -" + signal + " " + parent;
                if (parent != pid && !signal.equals("TERM")) {
                    line += " " + pid;
                }
                int _ = new ProcessBuilder("bash", "-c", line).start().waitFor();
            }
        }
    }

    /** Called when a signal terminates this command. */
    void onInterrupt() {
        if (hasStarted()) {
            System.err.println("up: interrupted; stopping what it has started");
        }
        abandon();
    }

    /** Ends all processes that this command started. */
    synchronized void abandon() {
        abandoned = true;
        try {
            var _ = end(List.copyOf(started.keySet()), STOP_S);
            for (String name : started.keySet()) {
                Files.deleteIfExists(cluster.pid(name + ".pid"));
            }
        } catch (IOException e) {
            System.err.println("up: " + e.getMessage());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        started.clear();
    }
}
