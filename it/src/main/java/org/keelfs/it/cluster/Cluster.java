package org.keelfs.it.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.MountTable;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.metadata.MetadataConfig;
import org.keelfs.node.StorageNodeConfig;

/**
 * A test cluster of real processes with real mounts. {@code scripts/up} creates it in its own
 * directory, and {@link #close()} tears it down, whatever state it is in. Each process is called a
 * part, and is named after its configuration file: {@code metadata1}, {@code node2}, {@code
 * mount1}.
 *
 * <p>The processes run from the jars of this build, with the caches of {@code scripts/train} if
 * there are any. Without jars (Maven's phase {@code test}) they run from the class path of this
 * JVM. Used by one thread at a time.
 */
public final class Cluster implements AutoCloseable {
    private static final Duration UP_TIMEOUT = Duration.ofSeconds(180);

    /** {@code down} promises a minute. The rest is for a busy host. */
    private static final Duration DOWN_TIMEOUT = Duration.ofSeconds(90);

    /** No test runs longer. */
    private static final Duration BACKGROUND_TIMEOUT = Duration.ofMinutes(5);

    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(60);

    /** Limits of the pause between two checks of {@link #await}. */
    private static final long PAUSE_NS_MIN = 20_000_000;

    private static final long PAUSE_NS_MAX = 1_000_000_000;

    /** The limit of {@code up}. With so many racks, each node has its own. */
    private static final int RACKS_MAX = 99;

    private static final String ASSERTIONS = "-ea:org.keelfs...";

    /**
     * Without C2 a mount starts with two thirds of the CPU time. Without eager compilation a
     * cluster saves a sixth more. Most tests end before the compiled code is worth it.
     */
    private static final String QUICK_START =
            " -XX:TieredStopAtLevel=1 -XX:+UnlockExperimentalVMOptions -XX:-AOTCompileEagerly";

    private final Path root;
    private final Path directory;
    private final List<String> upArguments;
    private final Map<String, String> environment;
    private final int mounts;
    private final Thread atExit;
    private final List<Background> backgrounds = new ArrayList<>();
    private final PortRange ports = PortRange.reserve();
    private final MetadataServers servers;
    private boolean closed;

    private Cluster(Builder builder, Path directory) {
        this.root = Path.of(System.getProperty("keelfs.root", ".")).toAbsolutePath().normalize();
        this.directory = directory.toAbsolutePath();
        this.mounts = builder.mounts;
        Runnable beforeExit = builder.beforeExit;
        this.atExit =
                new Thread(
                        () -> {
                            beforeExit.run();
                            endEverything();
                        },
                        "cluster-at-exit");
        this.upArguments =
                List.of(
                        "--dir", this.directory.toString(),
                        "--base-port", Integer.toString(ports.first()),
                        "--nodes", Integer.toString(builder.nodes),
                        "--racks", Integer.toString(builder.racks),
                        "--replicas", Integer.toString(builder.replicas),
                        "--mounts", Integer.toString(builder.mounts));
        this.servers =
                new MetadataServers(
                        this,
                        builder.metadata,
                        builder.separate
                                ? new ServerHosts(
                                        this, builder.metadata, builder.nodes, builder.racks)
                                : null);
        this.environment = new TreeMap<>(builder.settings);
        environment.put("KEELFS_CLASSPATH", classPath(root));
        environment.put("JAVA_HOME", System.getProperty("java.home", ""));
        environment.put("KEELFS_JVM_FLAGS", ASSERTIONS + (builder.optimized ? "" : QUICK_START));
        // Scripts such as chaos must not run scripts/train while other tests are running.
        environment.put("KEELFS_TRAIN", "off");
    }

    static String classPath(Path root) {
        String jars = root.resolve("target/dist/lib").toString();
        String ours =
                System.getProperty(
                        "surefire.test.class.path", System.getProperty("java.class.path", ""));
        return ours.contains(jars + "/keelfs-") ? jars + "/*" : ours;
    }

    /** Three nodes, three replicas, one mount, unless told otherwise. */
    public static Builder builder() {
        return new Builder();
    }

    /** Properties of a cluster. */
    public static final class Builder {
        private int metadata = 1;
        private int nodes = 3;
        private int racks = RACKS_MAX;
        private int replicas = 3;
        private int mounts = 1;
        private boolean optimized;
        private boolean separate;
        private Runnable beforeExit = () -> {};
        private final Map<String, String> settings = new TreeMap<>();

        private Builder() {}

        /** Number of metadata servers at the first start. */
        public Builder metadata(int count) {
            metadata = count;
            return this;
        }

        /**
         * Each metadata server and node gets a network namespace, so it can be cut off. Needs root.
         */
        public Builder separateServers() {
            separate = true;
            return this;
        }

        /** Makes the servers listen on an address that the far side of this network can reach. */
        public Builder reachableFrom(FarNetwork network) {
            return setting("host", network.address(1)).setting("metadata-host", network.address(1));
        }

        /** Number of storage nodes. */
        public Builder nodes(int count) {
            nodes = count;
            return this;
        }

        /** Racks that the nodes are spread over. By default each node has its own. */
        public Builder racks(int count) {
            racks = count;
            return this;
        }

        /**
         * Sets an action to run if the JVM exits before {@code close}. It runs before the processes
         * are killed.
         */
        public Builder beforeExit(Runnable action) {
            beforeExit = action;
            return this;
        }

        /** Storage nodes that keep each chunk. */
        public Builder replicas(int count) {
            replicas = count;
            return this;
        }

        /** Number of client processes, each with its mount point. */
        public Builder mounts(int count) {
            mounts = count;
            return this;
        }

        /** Enables the C2 compiler for mounts, as in production. For concurrency tests. */
        public Builder optimized() {
            optimized = true;
            return this;
        }

        /** Term of leases, milliseconds. */
        public Builder termMs(long ms) {
            return setting("lease-term", ms + "ms");
        }

        /** A setting for all parts that have it, by its name in configuration files. */
        public Builder setting(String key, String value) {
            // The processes would ignore an unknown variable, and the test would run with a
            // default.
            if (Stream.of(MetadataConfig.class, StorageNodeConfig.class, MountConfig.class)
                    .noneMatch(type -> ConfigFile.hasSetting(type, key))) {
                throw new IllegalArgumentException("no process has the setting " + key);
            }
            settings.put(ConfigFile.environmentName(key), value);
            return this;
        }

        /** Starts the cluster and waits for its mounts. */
        public Cluster start(Path directory) {
            Cluster cluster = prepare(directory);
            try {
                cluster.up();
            } catch (Throwable e) {
                cluster.close();
                throw e;
            }
            return cluster;
        }

        /** A cluster whose processes are not started yet. */
        public Cluster prepare(Path directory) {
            var cluster = new Cluster(this, directory);
            Runtime.getRuntime().addShutdownHook(cluster.atExit);
            return cluster;
        }
    }

    /** The directory that {@code up} filled: conf, data, log, pid, pki, secret, mnt. */
    public Path directory() {
        return directory;
    }

    /** The metadata servers as a group: their leader, their members and their tables. */
    public MetadataServers servers() {
        return servers;
    }

    /** Mount point of the only or the first mount. */
    public Path mount() {
        return mount(1);
    }

    /** Mount point of a mount, counted from 1. */
    public Path mount(int number) {
        return directory.resolve(mounts == 1 ? "mnt" : "mnt" + number);
    }

    /** Resident memory of a running part, rounded down. */
    public long residentMib(String part) {
        String kib = "awk '/VmRSS/ {print $2}' /proc/%d/status".formatted(pid(part).orElseThrow());
        return Long.parseLong(
                        Shell.bash(directory, Map.of(), kib, COMMAND_TIMEOUT).orThrow().strip())
                >> 10;
    }

    /** Where a part keeps its store. */
    public Path data(String part) {
        return directory.resolve("data").resolve(part);
    }

    /** Configuration file of a part. */
    public Path config(String part) {
        return directory.resolve("conf").resolve(part + ".yaml");
    }

    /** The log of a part so far. */
    public String log(String part) {
        try {
            return Files.readString(directory.resolve("log").resolve(part + ".log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Whether any log shows that a session was suspended or evicted. */
    public boolean hasExpiredSession() {
        return parts().stream()
                .filter(part -> part.startsWith("metadata"))
                .map(this::log)
                .anyMatch(log -> log.contains("is suspended: ") || log.contains("is evicted"));
    }

    /** Starts all parts that do not run. */
    public Shell.Result tryUp(String... more) {
        var arguments = new ArrayList<>(upArguments);
        arguments.addAll(List.of(more));
        arguments.addAll(servers.beforeUp());
        return script("up", arguments, UP_TIMEOUT);
    }

    /**
     * Starts all parts that do not run, while the caller continues. The caller may kill parts
     * meanwhile.
     */
    public Background upInBackground() {
        var background = new Background(this::tryUp);
        backgrounds.add(background);
        return background;
    }

    /** Starts all parts that do not run. Fails with the whole output. */
    public String up(String... more) {
        return tryUp(more).orThrow();
    }

    /**
     * Starts one more mount in another network, and returns its mount point when it is mounted.
     * {@code up} does not know this mount, but {@code down} stops it with the others.
     *
     * @param part its name, for example mount2
     * @param options as for {@code keelfs mount -o}
     */
    public Path startFar(String part, FarNetwork network, String options) throws IOException {
        Path point = Files.createDirectories(directory.resolve(part.replace("mount", "mnt")));
        String settings = Files.readString(config("mount1"));
        settings = settings.replace(data("mount1").toString(), data(part).toString());
        Files.writeString(config(part), settings);
        ConfigFiles.changePort(config(part), "metrics-port", 0);
        Files.writeString(directory.resolve("pid").resolve(part + ".dir"), point.toString());
        var command = new ArrayList<>(network.enter());
        command.addAll(List.of(root.resolve("scripts/keelfs").toString(), "mount", "main"));
        command.addAll(List.of(point.toString(), "-o", options));
        startDetached(part, command);
        await(UP_TIMEOUT, part + " to be mounted", () -> mounted().contains(point));
        return point;
    }

    /** Starts one storage node or metadata server that has run before, and does not wait for it. */
    public void startServer(String part) {
        String kind = part.startsWith("node") ? "storage-node" : "metadata-server";
        var command = new ArrayList<>(servers.enter(part));
        command.addAll(List.of(root.resolve("scripts/keelfs").toString(), kind));
        startDetached(part, command);
    }

    private void startDetached(String part, List<String> program) {
        var command = new ArrayList<>(List.of("setsid"));
        command.addAll(program);
        command.addAll(List.of("--config", config(part).toString()));
        Path log = directory.resolve("log").resolve(part + ".log");
        Shell.bash(
                        root,
                        environment,
                        "'%s' >>'%s' 2>&1 </dev/null &".formatted(String.join("' '", command), log),
                        COMMAND_TIMEOUT)
                .orThrow();
    }

    /** Flushes, unmounts and stops everything. */
    public Shell.Result tryDown(String... more) {
        var arguments = new ArrayList<>(List.of("--dir", directory.toString()));
        arguments.addAll(List.of(more));
        return script("down", arguments, DOWN_TIMEOUT);
    }

    /** Flushes, unmounts and stops everything. A failure includes the whole output. */
    public String down(String... more) {
        return tryDown(more).orThrow();
    }

    /** Runs {@code scripts/keelfs}. */
    public Shell.Result keelfs(String... arguments) {
        return script("keelfs", List.of(arguments), COMMAND_TIMEOUT);
    }

    /** Runs {@code scripts/keelfs} with the option that names this cluster. */
    public Shell.Result admin(String... arguments) {
        var all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of("--dir", directory.toString()));
        return script("keelfs", all, COMMAND_TIMEOUT);
    }

    /** Runs bash in the first mount while the caller continues. */
    public Background inBackground(String script, Duration timeout) {
        var background = new Background(() -> shell(script, timeout));
        backgrounds.add(background);
        return background;
    }

    /**
     * Runs {@code scripts/keelfs} in the background. If it is still running when the cluster is
     * closed, it is terminated.
     */
    public Background background(String... arguments) {
        var command = new ArrayList<String>();
        command.add(root.resolve("scripts/keelfs").toString());
        command.addAll(List.of(arguments));
        var background =
                new Background(() -> Shell.run(root, environment, command, BACKGROUND_TIMEOUT));
        backgrounds.add(background);
        return background;
    }

    /** Runs a script of this cluster's project with the cluster's environment. */
    public Shell.Result script(String name, List<String> arguments, Duration timeout) {
        var command = new ArrayList<String>();
        command.add(root.resolve("scripts").resolve(name).toString());
        command.addAll(arguments);
        return Shell.run(root, environment, command, timeout);
    }

    /** Runs bash in the first mount. */
    public Shell.Result shell(String script, Duration timeout) {
        return Shell.bash(mount(), environment, script, timeout);
    }

    /** The environment of all commands and processes. Tests may change it. */
    public Map<String, String> environment() {
        return environment;
    }

    /** The process of a part, if it runs. */
    public OptionalLong pid(String part) {
        try {
            String text = Files.readString(directory.resolve("pid").resolve(part + ".pid")).strip();
            long pid = Long.parseLong(text);
            String arguments = Files.readString(Path.of("/proc", text, "cmdline"));
            boolean ours = List.of(arguments.split("\0")).contains(config(part).toString());
            return ours ? OptionalLong.of(pid) : OptionalLong.empty();
        } catch (IOException | NumberFormatException _) {
            return OptionalLong.empty();
        }
    }

    /** Kills a part with SIGKILL. Returns when it is gone. A mount gets no successor. */
    public void kill9(String part) {
        Optional<ProcessHandle> supervisor = supervisor(part);
        if (supervisor.isPresent()) {
            // The supervisor gets the message of a process that needs no successor.
            String line =
                    """
                    read -r _ supervisor pipe _ < <(grep -z ^KEELFS_SUPERVISOR= /proc/%1$d/environ | tr '\\0' '\\n')
                    printf 'ending\\0' >/proc/$supervisor/fd/$pipe; kill -KILL %1$d
                    """
                            .formatted(pid(part).orElseThrow());
            Shell.bash(root, Map.of(), line, COMMAND_TIMEOUT).orThrow();
        } else {
            signal(part, "KILL");
        }
        await(
                Duration.ofSeconds(60),
                part + " to be gone",
                () ->
                        pid(part).isEmpty()
                                && supervisor.flatMap(each -> each.info().command()).isEmpty());
    }

    private Optional<ProcessHandle> supervisor(String part) {
        return pid(part).stream()
                .mapToObj(ProcessHandle::of)
                .flatMap(Optional::stream)
                .filter(process -> !MountTable.supervisorOr(process).equals(process))
                .map(MountTable::supervisorOr)
                .findFirst();
    }

    /** Replaces the process of a mount, counted from 1, under its applications. */
    public Shell.Result restartMount(int number) {
        return script(
                "keelfs", List.of("mount", "--restart", mount(number).toString()), UP_TIMEOUT);
    }

    /** Gives a running mount, counted from 1, a cache on its disk. */
    public void addDiskCache(int number) throws IOException {
        ConfigFiles.change(
                config("mount" + number),
                Map.of("cache-dir", data("mount" + number + "-cache").toString()));
        restartMount(number).orThrow();
    }

    /** Kills only the process of a mount, counted from 1. Returns when its successor serves it. */
    public void crashMount(int number) {
        String script =
                "kill -KILL $pid; while grep -qs . /proc/$pid/cmdline; do sleep 0.01; done; stat -f \"$point\"";
        String pid = Long.toString(pid("mount" + number).orElseThrow());
        Shell.bash(root, Map.of("pid", pid, "point", mount(number).toString()), script, UP_TIMEOUT)
                .orThrow();
    }

    /**
     * Stops a part with SIGSTOP, so that its connections stay open but it does not respond. Returns
     * when all its threads have stopped.
     */
    public void pause(String part) {
        signal(part, "STOP");
        Path threads = Path.of("/proc", Long.toString(pid(part).orElseThrow()), "task");
        await(Duration.ofSeconds(60), part + " to stand still", () -> isStandingStill(threads));
    }

    private static boolean isStandingStill(Path threads) {
        try (Stream<Path> all = Files.list(threads)) {
            return all.allMatch(thread -> isStopped(thread.resolve("stat")));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns whether a thread has stopped. Its state follows the name in parentheses (proc(5)). A
     * thread that notifies the kernel may block there (state D), waiting for a reply from its own
     * stopped mount. It is treated as stopped, because it stops before it returns.
     */
    private static boolean isStopped(Path stat) {
        try {
            String line = Files.readString(stat);
            int at = line.lastIndexOf(')');
            return line.startsWith(") T", at)
                    || (line.startsWith(") D", at) && line.contains("(fuse-n"));
        } catch (IOException _) {
            return true; // The process has already exited.
        }
    }

    /** Continues a paused part. */
    public void resume(String part) {
        signal(part, "CONT");
    }

    /** Asks a part to shut down cleanly, and waits until it has exited. */
    public void stop(String part) {
        signal(part, "TERM");
        await(Duration.ofSeconds(60), part + " to be gone", () -> pid(part).isEmpty());
    }

    /** Sends a signal to a part's process. */
    public void signal(String part, String signal) {
        long pid = pid(part).orElseThrow(() -> new AssertionError(part + " does not run"));
        Shell.bash(root, Map.of(), "kill -" + signal + " " + pid, COMMAND_TIMEOUT).orThrow();
    }

    /** Names of all parts that have a configuration. */
    public List<String> parts() {
        try (Stream<Path> files = Files.list(directory.resolve("conf"))) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> name.matches("(metadata|node|mount)[0-9]+\\.yaml"))
                    .map(name -> name.substring(0, name.length() - ".yaml".length()))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits for a condition. A failure names the condition. */
    public static void await(Duration timeout, String forWhat, BooleanSupplier condition) {
        // A condition that starts a JVM would keep a core busy. So each pause is as long as the
        // check.
        var checkNs = new AtomicLong();
        org.awaitility.Awaitility.await()
                .alias("waiting for " + forWhat)
                .pollInSameThread()
                .pollDelay(Duration.ZERO)
                .pollInterval(
                        (_, _) ->
                                Duration.ofNanos(
                                        Math.clamp(checkNs.get(), PAUSE_NS_MIN, PAUSE_NS_MAX)))
                .timeout(timeout)
                .until(
                        () -> {
                            long beganNs = System.nanoTime();
                            boolean holds = condition.getAsBoolean();
                            checkNs.set(System.nanoTime() - beganNs);
                            return holds;
                        });
    }

    /** Mounts below this cluster's directory, found without touching them. */
    public List<Path> mounted() {
        try (Stream<String> lines = Files.lines(Path.of("/proc/self/mountinfo"))) {
            return lines.map(line -> Path.of(line.split(" ")[4].replace("\\040", " ")))
                    .filter(path -> path.startsWith(directory))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Removes all mounts and processes. The files of the directory stay. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        // A test is interrupted at its timeout. The clean-up must run all the same.
        boolean interrupted = Thread.interrupted();
        try {
            backgrounds.forEach(Background::close);
            if (Files.isDirectory(directory.resolve("conf"))) {
                tryDown();
            }
        } finally {
            endEverything();
            servers.close();
            ports.close();
            removeExitHook();
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
        checkInvariants();
    }

    private void removeExitHook() {
        try {
            Runtime.getRuntime().removeShutdownHook(atExit);
        } catch (IllegalStateException _) {
            // The JVM is shutting down, and the hook is already running.
        }
    }

    /**
     * Fails if a log reports a violated invariant, which is a bug even if the test did not notice
     * it.
     */
    private void checkInvariants() {
        if (!Files.isDirectory(directory.resolve("log"))) {
            return;
        }
        try (Stream<Path> logs = Files.list(directory.resolve("log"))) {
            for (Path log : logs.filter(path -> path.toString().endsWith(".log")).toList()) {
                for (String line : Files.readAllLines(log)) {
                    if (line.contains("AssertionError") || line.contains("InvariantViolation")) {
                        throw new AssertionError(log + ": " + line);
                    }
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Kills processes and removes mounts as a last resort. Also runs if the JVM exits early. */
    private void endEverything() {
        if (Files.isDirectory(directory.resolve("conf"))) {
            for (String part : parts()) {
                supervisor(part).ifPresent(ProcessHandle::destroy);
                pid(part)
                        .ifPresent(
                                pid ->
                                        ProcessHandle.of(pid)
                                                .ifPresent(ProcessHandle::destroyForcibly));
            }
        }
        for (Path path : mounted()) {
            Shell.run(
                    root,
                    Map.of(),
                    List.of(
                            "sh",
                            "-c",
                            "umount -l \"$0\" || fusermount3 -uz \"$0\"",
                            path.toString()),
                    Duration.ofSeconds(10));
        }
    }
}
