package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Runs the command line on the hosts of a {@link HostNamespaces}, each with its directory. */
final class Hosts {
    /** Time for a cluster to come up. */
    static final Duration SETUP = Duration.ofSeconds(120);

    private static final Duration COMMAND = Duration.ofSeconds(60);

    private final List<Process> running = new ArrayList<>();
    private final Set<Process> terminals = new HashSet<>();
    private final Path directory;
    private final Cluster settings;
    private final HostNamespaces namespaces;

    Hosts(Path directory, int count) throws IOException {
        this.directory = directory;
        settings = Cluster.builder().prepare(directory.resolve("settings"));
        namespaces = HostNamespaces.make(count);
    }

    /** The servers and mounts end in order, and then the network. */
    void close() throws Exception {
        for (Process process : List.copyOf(running).reversed()) {
            stop(process);
        }
        namespaces.close();
    }

    void stop(Process process) throws InterruptedException {
        running.remove(process);
        // script(1) would kill its command after two seconds.
        if (terminals.contains(process)) {
            process.children().forEach(ProcessHandle::destroy);
        } else {
            process.destroy();
        }
        if (!process.waitFor(COMMAND.toSeconds(), TimeUnit.SECONDS)) {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
    }

    /** The host burns: its processes die at once, its address is silent, and its files are gone. */
    void destroy(int host, Process... processes) throws IOException, InterruptedException {
        namespaces.setCutOff(host, true);
        for (Process process : processes) {
            running.remove(process);
            List<ProcessHandle> children = process.descendants().toList();
            process.destroyForcibly();
            children.forEach(ProcessHandle::destroyForcibly);
            process.waitFor();
        }
        if (isMounted(host)) {
            shell(host, "umount --no-canonicalize --internal-only --lazy $PWD/mnt").orThrow();
        }
        Files.move(home(host), directory.resolve("destroyed" + host));
    }

    Path home(int host) {
        return directory.resolve("host" + host);
    }

    private List<String> command(int host, String... arguments) {
        var command = new ArrayList<>(namespaces.enter(host));
        command.add(Path.of(System.getProperty("keelfs.root"), "scripts/keelfs").toString());
        command.addAll(List.of(arguments));
        return command;
    }

    private static String[] withHome(Path home, String... arguments) {
        var all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of("--dir", home.toString()));
        return all.toArray(String[]::new);
    }

    Shell.Result run(int host, String... arguments) {
        return runIn(home(host), host, arguments);
    }

    Shell.Result runIn(Path home, int host, String... arguments) {
        return Shell.run(
                directory,
                settings.environment(),
                command(host, withHome(home, arguments)),
                COMMAND);
    }

    /**
     * Runs bash on a host, in its directory. There, {@code keelfs} uses that directory, and {@code
     * as DEVICE ARGUMENT...} runs it with the login files of a user's device.
     */
    Shell.Result shell(int host, String script) {
        String functions =
                """
                set -eo pipefail; KEELFS='%s'; mkdir -p '%s'; cd '%2$s'
                keelfs() { "$KEELFS" "$@" --dir '%2$s'; }
                as() { XDG_CONFIG_HOME='%s'/$1 "$KEELFS" "${@:2}"; }
                """
                        .formatted(command(host).getLast(), home(host), directory);
        var command = new ArrayList<>(namespaces.enter(host));
        command.addAll(List.of("bash", "-c", functions + script));
        return Shell.run(directory, settings.environment(), command, SETUP);
    }

    /** Lets this process reach the hosts. */
    void connectOutside() {
        namespaces.connectOutside();
    }

    String addressOf(int host) {
        return namespaces.addressOf(host);
    }

    Process start(int host, String... arguments) throws IOException {
        return startAlone(host, withHome(home(host), arguments));
    }

    /**
     * Starts a command on a terminal, at which the process's standard input types. {@link #errors}
     * has all that the terminal shows.
     */
    Process startOnTerminal(int host, String arguments) throws IOException {
        String line =
                "exec '%s' %s --dir '%s'".formatted(command(host).getLast(), arguments, home(host));
        var command = new ArrayList<>(namespaces.enter(host));
        command.addAll(List.of("script", "--quiet", "--return", "--command", line, "/dev/null"));
        var builder =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(directory.resolve("errors" + host).toFile());
        builder.environment().putAll(settings.environment());
        running.add(builder.start());
        terminals.add(running.getLast());
        return running.getLast();
    }

    /** Starts a command without {@code --dir}. */
    Process startAlone(int host, String... arguments) throws IOException {
        var builder =
                new ProcessBuilder(command(host, arguments))
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(directory.resolve("output" + host).toFile())
                        .redirectError(directory.resolve("errors" + host).toFile());
        builder.environment().putAll(settings.environment());
        running.add(builder.start());
        return running.getLast();
    }

    /** Of the commands that `cluster create` has printed on the first host. */
    List<String> tokens() {
        return read(directory.resolve("output1")).lines().map(Hosts::tokenOf).toList();
    }

    static String tokenOf(String command) {
        return command.strip().replace("keelfs cluster join ", "");
    }

    /** Standard error of the command that was started last on this host. */
    String errors(int host) {
        return read(directory.resolve("errors" + host));
    }

    boolean isMounted(int host) {
        return read(Path.of("/proc/self/mountinfo")).contains(home(host).resolve("mnt").toString());
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits for a condition. Fails if a command that was started ends meanwhile. */
    void await(String forWhat, BooleanSupplier condition) {
        Cluster.await(SETUP, forWhat, () -> !ended().isEmpty() || condition.getAsBoolean());
        assertEquals(List.of(), ended(), "while waiting for " + forWhat);
    }

    private List<Process> ended() {
        return running.stream().filter(process -> !process.isAlive()).toList();
    }
}
