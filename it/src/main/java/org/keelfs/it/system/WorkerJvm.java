package org.keelfs.it.system;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FileTrees;
import org.keelfs.it.system.cluster.ClusterFiles;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.it.system.weave.ProductVariant;
import org.keelfs.it.system.weave.Weaver;
import org.keelfs.it.system.weave.WeavingException;

/**
 * Runs simulations, one after the other, in a child JVM that has the instrumented (woven) classes.
 * The child is replaced after a failure, and also periodically, because killed processes leak
 * pooled buffers. One thread calls {@link #run}; any thread may close it.
 */
public final class WorkerJvm implements AutoCloseable {
    /** A run leaves about 13 MiB behind, so the heap of 2 GiB is full after about 150 runs. */
    private static final int RUNS_PER_JVM = 60;

    /** A run needs about 100 MiB, and containers often have only 64 MiB of shared memory. */
    private static final long SCRATCH_BYTES_MIN = 1L << 30;

    private static final List<String> FLAGS =
            List.of(
                    "--add-opens=java.base/java.lang=ALL-UNNAMED",
                    "--add-exports=java.base/" + JdkHooks.class.getPackageName() + "=ALL-UNNAMED",
                    "--enable-native-access=ALL-UNNAMED",
                    "--sun-misc-unsafe-memory-access=allow",
                    "-ea:org.keelfs...",
                    "-XX:+UnlockDiagnosticVMOptions",
                    "-XX:+UnlockExperimentalVMOptions",
                    // These flags make a run independent of the host: identity hashes determine
                    // the order of hash tables, and the core count and heap size determine the
                    // sizes of pools and caches.
                    "-XX:hashCode=2",
                    "-XX:ActiveProcessorCount=2",
                    "-Xmx2g",
                    "-Duser.language=en",
                    "-Duser.timezone=UTC",
                    // The threads of killed processes never end, and must be collected.
                    "-Djdk.trackAllThreads=false",
                    "-Dio.netty.transport.noNative=true",
                    "-Dio.netty.leakDetection.level=disabled",
                    "-Dio.netty.jfr.enabled=false",
                    // The rest is for speed.
                    "-XX:-BytecodeVerificationRemote",
                    "-XX:+UseSerialGC",
                    "-XX:+UseTransparentHugePages",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:ReservedCodeCacheSize=200m",
                    "-Xms400m",
                    "-Xmn150m",
                    "-XX:-UsePerfData");

    private record Child(
            Process process, Path scratch, BufferedWriter orders, BufferedReader answers) {}

    private final ObjectMapper json = new ObjectMapper();
    private final Path root;
    private final Path jdk;
    private final List<Path> classPath = new ArrayList<>();
    private @Nullable Child child;
    private int runs;
    private volatile boolean closed;

    /**
     * Weaves the classes, unless that has been done.
     *
     * @param root of the checkout
     * @param variant of the product; null for the product as it is
     * @throws WeavingException if the JDK or the variant does not fit
     */
    public WorkerJvm(Path root, @Nullable ProductVariant variant) throws IOException {
        this.root = root;
        var weaver = new Weaver(root.resolve("target/simulator"));
        this.jdk = weaver.jdk();
        if (variant != null) {
            classPath.add(weaver.variant(variant));
        }
        classPath.add(weaver.product());
        classPath.addAll(Weaver.classPath());
    }

    /** The file for the events of a run with this name. */
    public String logFile(String name) {
        return root.resolve("target/simulator/logs").resolve(name + ".log").toString();
    }

    /**
     * Runs one simulation. A crash of the JVM counts as a violation.
     *
     * @throws Choices.BadSetting if a setting is wrong, or if the simulator cannot run on this JDK
     */
    public RunReport run(RunOrder order) throws IOException {
        Child running = runningChild();
        var otherOutput = new StringBuilder();
        try {
            running.orders.write(json.writeValueAsString(order) + "\n");
            running.orders.flush();
        } catch (IOException _) {
            // The child has ended, and its output says why.
        }
        for (String line = running.answers.readLine();
                line != null;
                line = running.answers.readLine()) {
            if (line.startsWith(SimulatorWorker.REPORT)) {
                var report =
                        json.readValue(
                                line.substring(SimulatorWorker.REPORT.length()), RunReport.class);
                if (!report.passed()) {
                    stopChild(); // The failure may have damaged static state.
                }
                return report;
            } else if (line.startsWith(SimulatorWorker.REFUSAL)) {
                throw new Choices.BadSetting(line.substring(SimulatorWorker.REFUSAL.length()));
            }
            otherOutput.append(line).append('\n');
        }
        stopChild();
        if (closed) {
            throw new IOException("the simulator was stopped");
        }
        if (otherOutput.indexOf("Error occurred during initialization") >= 0) {
            throw WeavingException.ofUnsupportedJdk(
                    otherOutput.toString().lines().limit(2).collect(Collectors.joining(": ")));
        }
        return new RunReport(
                order.seed(),
                "none",
                "",
                "the JVM has ended",
                otherOutput.toString(),
                0,
                0,
                0,
                0,
                0,
                0,
                0);
    }

    private synchronized Child runningChild() throws IOException {
        if (closed) {
            throw new IOException("the simulator was stopped");
        }
        if (++runs % RUNS_PER_JVM == 0) {
            stopChild();
        }
        if (child == null) {
            Path scratch = newScratchDirectory();
            var command = new ArrayList<String>();
            command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
            command.addAll(FLAGS);
            command.add("--patch-module=java.base=" + jdk);
            command.add("-Djava.io.tmpdir=" + scratch);
            command.add("-Djava.library.path=" + root.resolve("target/dist/lib"));
            command.add("-XX:ErrorFile=" + logFile("crash-%p"));
            command.add("-cp");
            command.add(
                    classPath.stream()
                            .map(Path::toString)
                            .collect(Collectors.joining(File.pathSeparator)));
            command.addAll(List.of(SimulatorWorker.class.getName(), scratch.toString()));
            var builder = new ProcessBuilder(command).redirectErrorStream(true);
            builder.environment()
                    .keySet()
                    .removeIf(name -> name.matches("KEELFS_(?!TEST_RUN).*|NOTIFY_SOCKET"));
            builder.environment().put("MALLOC_ARENA_MAX", "2");
            builder.environment()
                    .put("XDG_CONFIG_HOME", scratch.resolve(ClusterFiles.HOME).toString());
            Process process = builder.start();
            child = new Child(process, scratch, process.outputWriter(), process.inputReader());
        }
        return child;
    }

    /** The name always has the same length, because some messages contain paths. */
    private static Path newScratchDirectory() throws IOException {
        var memory = new File("/dev/shm");
        boolean fits = memory.canWrite() && memory.getUsableSpace() > SCRATCH_BYTES_MIN;
        Path parent = fits ? memory.toPath() : Path.of(System.getProperty("java.io.tmpdir"));
        return Files.createDirectory(
                parent.resolve(
                        "keelfs-simulator-%08x".formatted(ThreadLocalRandom.current().nextInt())),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    private synchronized void stopChild() throws IOException {
        if (child instanceof Child old) {
            child = null;
            old.process.destroyForcibly().onExit().join();
            FileTrees.delete(old.scratch);
        }
    }

    /** Ends the child JVM at once, and deletes its files. */
    @Override
    public void close() {
        closed = true;
        try {
            stopChild();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
