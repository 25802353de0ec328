package org.keelfs.it.system;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.PrimitiveIterator;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.host.Choices.BadSetting;
import org.keelfs.it.system.weave.ProductVariant;
import org.keelfs.it.system.weave.WeavingException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code scripts/simulate}. */
@Command(
        name = "scripts/simulate",
        sortOptions = false,
        customSynopsis = "scripts/simulate [OPTION...] [SEED | FROM..TO]... [NAME=VALUE]...",
        description = {
            "Runs real mounts, storage nodes and metadata servers in one JVM, with random calls and faults, under a seeded scheduler and in virtual time. A seed repeats its run exactly, as long as the code stays the same.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  scripts/simulate 42                  replay one run",
            "  scripts/simulate --minutes 30        search with fresh seeds",
            "  scripts/simulate 1..50 level=2 calls=CLONE,RENAME",
            "  scripts/simulate --protocol --help   the simulator of sectors",
            "",
            "Exit codes: 0 all runs have passed, 1 a run has failed, 2 bad arguments or an",
            "unsupported JDK. docs/SIMULATOR.md explains the settings and checks."
        })
public final class SimulateCommand implements Callable<Integer> {
    private static final Pattern SEEDS = Pattern.compile("(\\d{1,18})(?:\\.\\.(\\d{1,18}))?");

    @Parameters(
            paramLabel = "SEED|FROM..TO|NAME=VALUE",
            description =
                    "The seeds to run, and settings that replace those that a seed would choose. A single seed prints all its settings.")
    List<String> words = new ArrayList<>();

    @Option(
            names = "--minutes",
            paramLabel = "N",
            description = "Begin new runs for N minutes. Without seeds, use fresh ones.")
    @Nullable Double minutes;

    @Option(
            names = "--jobs",
            paramLabel = "N",
            description =
                    "Run N simulations at once, with 1 GiB of memory each; default: the number of cores, at most 8.")
    int jobs = Math.min(8, Runtime.getRuntime().availableProcessors());

    @Option(
            names = "--keep-going",
            description = "Go on after a failure, and print only one line for each.")
    boolean keepGoing;

    @Option(
            names = "--variant",
            paramLabel = "NAME",
            description = "Put the defect it/variants/NAME.patch into the product.")
    @Nullable String variantName;

    @Option(
            names = "--debug",
            paramLabel = "PACKAGE",
            description =
                    "Add the DEBUG lines of a package or class, such as org.keelfs.client, to the events.")
    String debug = "";

    @Option(
            names = "--json",
            description =
                    "Print one JSON object for each run. Its field `violation` is empty if the run has passed.")
    boolean json;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    boolean help;

    private final Path root = Path.of(System.getProperty("keelfs.root", "")).toAbsolutePath();
    private final List<WorkerJvm> workers = new CopyOnWriteArrayList<>();
    private final List<String> settings = new ArrayList<>();
    private final Map<String, Integer> failures = new TreeMap<>();
    private PrimitiveIterator.OfLong seeds = LongStream.empty().iterator();
    private long seedCount;
    private long deadlineNs;
    private long runs;
    private long cpuMs;
    private volatile boolean stopped;

    /** Ends the process with the command's exit code. */
    public static void main(String[] arguments) {
        var command =
                new CommandLine(new SimulateCommand())
                        .setExpandAtFiles(false)
                        .setUsageHelpWidth(100);
        command.setParameterExceptionHandler(
                (e, _) -> refuse(e.getMessage() + " (see scripts/simulate --help)"));
        command.setExecutionExceptionHandler(
                (e, _, _) -> {
                    Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
                    if (cause instanceof BadSetting
                            || cause instanceof WeavingException
                            || cause instanceof IOException) {
                        return refuse(cause.getMessage());
                    }
                    throw e;
                });
        System.exit(command.execute(arguments));
    }

    private static int refuse(@Nullable String reason) {
        System.err.println("simulate: " + reason);
        return 2;
    }

    @Override
    public Integer call() throws IOException, InterruptedException, ExecutionException {
        parseWords();
        ProductVariant variant = variantName == null ? null : new ProductVariant(root, variantName);
        Runtime.getRuntime().addShutdownHook(new Thread(this::onExit));
        for (int i = 0; i < Math.min(jobs, seedCount); i++) {
            workers.add(new WorkerJvm(root, variant));
        }
        deadlineNs =
                System.nanoTime()
                        + (minutes == null ? 0 : (long) (minutes * TimeUnit.MINUTES.toNanos(1)));
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Callable<Boolean>> loops = new ArrayList<>();
            workers.forEach(worker -> loops.add(() -> work(worker)));
            for (Future<Boolean> loop : threads.invokeAll(loops)) {
                loop.get();
            }
        }
        return failures.isEmpty() ? 0 : 1;
    }

    private void parseWords() {
        LongStream all = LongStream.empty();
        for (String word : words) {
            Matcher range = SEEDS.matcher(word);
            if (range.matches()) {
                long first = Long.parseLong(range.group(1));
                long last = range.group(2) == null ? first : Long.parseLong(range.group(2));
                require(first <= last, "the range " + word + " is empty");
                all = LongStream.concat(all, LongStream.rangeClosed(first, last));
                seedCount += last - first + 1;
            } else {
                require(
                        word.contains("="),
                        "'" + word + "' is neither a seed, nor FROM..TO, nor NAME=VALUE");
                settings.add(word);
            }
        }
        require(jobs > 0, "--jobs must be at least 1");
        require(minutes == null || minutes >= 0.01, "--minutes must be at least 0.01");
        require(
                seedCount > 0 || minutes != null,
                "name a seed or --minutes (see scripts/simulate --help)");
        if (seedCount == 0) {
            all =
                    LongStream.iterate(
                            ThreadLocalRandom.current().nextLong(1_000, 1_000_000) * 1_000_000,
                            seed -> seed + 1);
            seedCount = Long.MAX_VALUE;
        }
        seeds = all.iterator();
    }

    private static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new BadSetting(otherwise);
        }
    }

    private boolean work(WorkerJvm worker) throws IOException {
        try {
            while (nextSeed() instanceof Long seed) {
                String log = worker.logFile((variantName == null ? "" : variantName + "-") + seed);
                onReport(
                        worker.run(
                                new RunOrder(
                                        seed,
                                        RunOrder.parse(settings),
                                        "",
                                        log,
                                        seedCount == 1,
                                        debug)),
                        log);
            }
        } catch (IOException e) {
            if (!stopped) {
                throw e;
            }
        }
        return true;
    }

    private synchronized @Nullable Long nextSeed() {
        boolean late = minutes != null && System.nanoTime() - deadlineNs > 0;
        return stopped || late || !seeds.hasNext() ? null : seeds.next();
    }

    private synchronized void onReport(RunReport report, String log) throws IOException {
        if (stopped) {
            return;
        }
        runs++;
        cpuMs += report.cpuMs();
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(report));
        } else if (keepGoing) {
            System.out.println(report.toString().lines().findFirst().orElseThrow());
        } else if (!report.passed()) {
            String variant = variantName == null ? "" : " --variant " + variantName;
            String replay =
                    "scripts/simulate"
                            + variant
                            + " "
                            + report.seed()
                            + " "
                            + String.join(" ", settings);
            System.out.println(report + "\nTo replay it: " + replay.strip());
        } else {
            System.out.println(
                    report
                            + (seedCount > 1
                                    ? ""
                                    : "\nSettings: "
                                            + report.settings()
                                            + "\nAll events are in "
                                            + log));
        }
        if (!report.passed()) {
            failures.merge(report.violation(), 1, Integer::sum);
            if (!keepGoing) {
                stop();
            }
        }
    }

    private void stop() {
        stopped = true;
        workers.forEach(WorkerJvm::close);
    }

    /** Runs after Ctrl-C too. */
    private synchronized void onExit() {
        stop();
        if (runs > 0 && seedCount > 1 && !json) {
            failures.forEach((check, count) -> System.out.println(count + " failed: " + check));
            int failed = failures.values().stream().mapToInt(Integer::intValue).sum();
            System.out.printf(
                    "%d passed, %d failed in %.1f CPU minutes%n",
                    runs - failed, failed, cpuMs / 60e3);
        }
    }
}
