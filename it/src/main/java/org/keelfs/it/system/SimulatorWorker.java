package org.keelfs.it.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.keelfs.it.system.host.VirtualTime.S;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FileTrees;
import org.keelfs.it.system.cluster.ClusterFiles;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.it.system.weave.WeavingException;
import org.keelfs.lease.LeaseMode;
import org.slf4j.LoggerFactory;

/**
 * The main class of the JVM that runs the instrumented (woven) classes. It reads one {@link
 * RunOrder} per line of its standard input, and replies to each with a {@link RunReport}, both as
 * JSON. {@link WorkerJvm} is the parent's side of this protocol.
 */
final class SimulatorWorker {
    /** Prefixes of the reply lines. Other lines come from the JVM itself. */
    static final String REPORT = "report ";

    static final String REFUSAL = "refusal ";

    private static final int EVENTS_SHOWN = 40;

    /** A step that takes this long in real time spins, or blocks in native code. */
    private static final long STEP_LIMIT_NS = 120 * S;

    private final PrintStream out = System.out;
    private final ObjectMapper json = new ObjectMapper();
    private final ClusterFiles files;
    private volatile @Nullable Simulation current;

    private SimulatorWorker(Path scratch) {
        captureOutput();
        captureLog();
        Thread.setDefaultUncaughtExceptionHandler(this::onUncaught);
        Thread.ofPlatform().daemon().start(this::watchSteps);
        this.files = new ClusterFiles(scratch);
    }

    /**
     * @param arguments a scratch directory, which is deleted at the end
     */
    public static void main(String[] arguments) throws IOException {
        PrintStream out = System.out;
        Path scratch = Path.of(arguments[0]);
        try (var orders = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
            System.setIn(InputStream.nullInputStream()); // For commands that ask a question.
            var worker = new SimulatorWorker(scratch);
            for (String line = orders.readLine(); line != null; line = orders.readLine()) {
                worker.serve(line);
            }
        } catch (WeavingException | LinkageError e) {
            Throwable cause = e.getCause() instanceof WeavingException known ? known : e;
            out.println(
                    REFUSAL
                            + (cause instanceof WeavingException
                                            ? cause
                                            : WeavingException.ofUnsupportedJdk(e.toString()))
                                    .getMessage());
        } finally {
            FileTrees.delete(scratch);
        }
        Runtime.getRuntime().halt(0); // Shutdown hooks would wait for threads of past runs.
    }

    private void serve(String line) throws IOException {
        try {
            out.println(
                    REPORT + json.writeValueAsString(run(json.readValue(line, RunOrder.class))));
        } catch (Choices.BadSetting e) {
            out.println(REFUSAL + e.getMessage());
        }
    }

    private RunReport run(RunOrder order) throws IOException {
        Duration cpuBefore = cpuTime();
        files.reset();
        var scheduler = new SeededScheduler(order.seed());
        var choices = new Choices(order.seed(), order.settings());
        var journal = new Journal(scheduler);
        var simulation = new Simulation(scheduler, choices, journal, files);
        if (!order.debug().isEmpty()) {
            logger(order.debug()).setLevel(Level.DEBUG);
        }
        current = simulation;
        scheduler.run(() -> simulation.run(scriptOf(order.scene())));
        current = null;

        Journal.Violation violation = journal.violation();
        if (violation != null || order.alwaysLogs()) {
            Path log = Path.of(order.log());
            Files.createDirectories(log.resolveSibling(""));
            String end = violation == null ? "" : violation.detail() + "\n" + violation.stacks();
            Files.writeString(
                    log, choices + "\n" + String.join("\n", journal.lines()) + "\n" + end);
        }
        return new RunReport(
                order.seed(),
                "%016x".formatted(scheduler.hash()),
                choices.toString(),
                violation == null ? "" : violation.check(),
                violation == null ? "" : describe(violation, journal.lines(), order.log()),
                journal.calls(),
                journal.requestsUnder(LeaseMode.PERMISSIONS),
                journal.requestsUnder(LeaseMode.DIRECT),
                journal.comparisons(),
                simulation.faults().count(),
                VirtualTime.now() / S,
                cpuTime().minus(cpuBefore).toMillis());
    }

    private static Duration cpuTime() {
        return ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
    }

    private static String describe(Journal.Violation violation, List<String> events, String log) {
        List<String> last =
                events.subList(Math.max(0, events.size() - EVENTS_SHOWN), events.size());
        return violation.detail().strip()
                + "\n\nThe last events:\n"
                + String.join("\n", last).indent(2)
                + "\nThe waiting threads:\n"
                + violation.stacks()
                + "\nAll events are in "
                + log;
    }

    private static Simulation.Script scriptOf(String scene) {
        if (scene.isEmpty()) {
            return Simulation::playRandomly;
        }
        return simulation -> {
            Class<?> type = Class.forName(scene.substring(0, scene.indexOf('#')));
            Constructor<?> create = type.getDeclaredConstructor();
            Method play =
                    type.getDeclaredMethod(
                            scene.substring(scene.indexOf('#') + 1), Simulation.class);
            create.setAccessible(true);
            play.setAccessible(true);
            play.invoke(create.newInstance(), simulation);
        };
    }

    private void onUncaught(Thread thread, Throwable thrown) {
        if (current instanceof Simulation simulation && thread.isVirtual()) {
            simulation
                    .journal()
                    .fail(SeededScheduler.process() + " [" + thread.getName() + "]", thrown);
        } else {
            thrown.printStackTrace(out);
            Runtime.getRuntime().halt(1);
        }
    }

    /** Gives each simulated process its own standard output and standard error. */
    private void captureOutput() {
        var routed =
                new OutputStream() {
                    @Override
                    public void write(int value) {
                        if (SeededScheduler.runningProcess() instanceof VirtualProcess process) {
                            process.output().write(value);
                        } else {
                            out.write(value);
                        }
                    }
                };
        System.setOut(new PrintStream(routed, true, UTF_8));
        System.setErr(System.out);
    }

    private void captureLog() {
        var appender =
                new UnsynchronizedAppenderBase<ILoggingEvent>() {
                    @Override
                    protected void append(ILoggingEvent event) {
                        JdkHooks.unscheduledDepth++; // So that --debug does not change the run.
                        try {
                            onLog(event);
                        } finally {
                            JdkHooks.unscheduledDepth--;
                        }
                    }
                };
        appender.start();
        logger(Logger.ROOT_LOGGER_NAME).detachAndStopAllAppenders();
        logger(Logger.ROOT_LOGGER_NAME).addAppender(appender);
        // It warns of each TCP option that the simulated sockets lack.
        logger("io.netty.bootstrap").setLevel(Level.ERROR);
    }

    private static Logger logger(String name) {
        return (Logger) LoggerFactory.getLogger(name);
    }

    private void onLog(ILoggingEvent event) {
        if (current instanceof Simulation simulation
                && SeededScheduler.runningProcess() instanceof VirtualProcess process) {
            String source = event.getLoggerName().replaceAll(".*\\.", "");
            String message = event.getFormattedMessage();
            if (event.getThrowableProxy() != null) {
                message += "\n" + ThrowableProxyUtil.asString(event.getThrowableProxy());
            }
            simulation
                    .journal()
                    .add(process + " " + event.getLevel() + " " + source + " " + message);
            boolean isError =
                    event.getLevel().equals(Level.ERROR)
                            && event.getLoggerName().startsWith("org.keelfs");
            simulation.cluster().onLog(process.host(), message, isError ? event.getMessage() : "");
        }
    }

    private void watchSteps() {
        for (long lastHash = 0; ; ) {
            LockSupport.parkNanos(STEP_LIMIT_NS);
            SeededScheduler scheduler = SeededScheduler.active();
            if (current != null && scheduler.hash() == lastHash) {
                out.println("a thread never yields: " + Arrays.toString(scheduler.runningStack()));
                Runtime.getRuntime().halt(1);
            }
            lastHash = scheduler.hash();
        }
    }
}
