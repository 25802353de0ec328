package org.keelfs.cli.mount;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.CallTrace.Span;
import org.keelfs.base.CallTrace.TracePage;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.fuse.kernel.MountQuestions;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs trace}. */
@Command(
        name = "trace",
        footer = "%nExample: keelfs trace /mnt/keelfs --duration 10s --summary",
        description = {
            "Prints the FUSE requests and RPCs of a mount, with start and duration.",
            "Each call is printed when it completes. About once a second, a line with 'lease' names"
                    + " each directory (PERMISSIONS) and file (DIRECT) that this mount shares with"
                    + " others. Ctrl-C stops tracing and prints the"
                    + " totals. Only root and the owner of the mount may trace it."
        })
public final class TraceCommand implements Callable<Integer> {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    /** A page with fewer calls than this means that the command has caught up with the trace. */
    private static final int FEW_SPANS = 25;

    /**
     * After Ctrl-C, the command waits at most this long for the last calls, because the mount or
     * the output may hang.
     */
    private static final long END_SECONDS = 5;

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("HH:mm:ss.SSSSSS", Locale.ROOT).withZone(ZoneOffset.UTC);

    @Parameters(paramLabel = "DIR", description = "Any directory of the mount.")
    Path directory = Path.of("");

    @Option(
            names = "--duration",
            paramLabel = "TIME",
            converter = UnitOptions.Time.class,
            description = "Stop after this time, as 10s; default: at Ctrl-C.")
    @Nullable Duration duration;

    @Option(names = "--summary", description = "Print only the totals.")
    boolean onlySums;

    @Mixin final JsonOption.Lines json = new JsonOption.Lines();

    private record CallName(String layer, String call) {}

    private record CallSum(
            String layer, String call, long count, long errors, long totalUs, long maxUs) {
        static CallSum of(Span span) {
            return new CallSum(
                    span.layer(),
                    span.call(),
                    1,
                    span.result().equals("ok") ? 0 : 1,
                    span.durationUs(),
                    span.durationUs());
        }

        CallSum plus(CallSum other) {
            return new CallSum(
                    layer,
                    call,
                    count + other.count,
                    errors + other.errors,
                    totalUs + other.totalUs,
                    Math.max(maxUs, other.maxUs));
        }
    }

    /**
     * @param missed a lower bound on the number of calls that are missing from the sums
     */
    private record TraceSums(List<CallSum> sums, long missed) {}

    private final Map<CallName, CallSum> sums = new HashMap<>();
    private long missed;

    @Override
    public Integer call() throws IOException {
        Path mountPoint = MountTable.mountOf(directory);
        // The lookup has a timeout, because a mount that hangs is worth tracing.
        if (CompletableFuture.supplyAsync(() -> Files.notExists(directory))
                .completeOnTimeout(false, 1, TimeUnit.SECONDS)
                .join()) {
            throw new CliException(ExitCode.NOT_FOUND, directory + " does not exist");
        }
        var mapper = new ObjectMapper();
        long cursor = begin(mountPoint, mapper);
        var endUs =
                new AtomicLong(
                        duration == null ? Long.MAX_VALUE : nowUs() + duration.toMillis() * 1_000);
        var printed = new CompletableFuture<Boolean>();
        Runtime.getRuntime()
                .addShutdownHook(
                        new Thread(
                                () -> {
                                    endUs.set(nowUs());
                                    printed.completeOnTimeout(false, END_SECONDS, TimeUnit.SECONDS)
                                            .join();
                                }));
        System.err.println("tracing " + mountPoint + "; Ctrl-C stops");
        if (!json.isSet() && !onlySums) {
            System.out.println(
                    "START (UTC)            MS LAYER CALL             THREAD RESULT   INODE OR PEER");
        }
        try {
            follow(mountPoint, mapper, cursor, endUs);
        } finally {
            try {
                printSums();
            } finally {
                printed.complete(true);
            }
        }
        return ExitCode.OK;
    }

    private static long nowUs() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
    }

    private static long begin(Path mountPoint, ObjectMapper mapper) throws IOException {
        try {
            return read(mountPoint, mapper, -1).next();
        } catch (FsException e) {
            throw switch (e.errno()) {
                case EACCES ->
                        new CliException(
                                ExitCode.REFUSED,
                                "only root and its owner may trace the mount at " + mountPoint);
                case ENODATA, EOPNOTSUPP ->
                        new CliException(
                                ExitCode.FAILURE,
                                mountPoint
                                        + " has no trace: it is a bind mount, or uses adapter=jnr");
                default -> e;
            };
        }
    }

    private static TracePage read(Path mountPoint, ObjectMapper mapper, long cursor)
            throws IOException {
        return mapper.readValue(
                MountQuestions.ask(mountPoint, MountInspector.TRACE + cursor), TracePage.class);
    }

    private void follow(Path mountPoint, ObjectMapper mapper, long from, AtomicLong endUs)
            throws IOException {
        Function<Object, String> jsonLine = JsonOutput.lines();
        for (long cursor = from; ; ) {
            boolean ends = nowUs() >= endUs.get();
            TracePage page = read(mountPoint, mapper, cursor);
            cursor = page.next();
            missed += page.missed() + (page.resumed() ? 1 : 0);
            var lines = new StringBuilder();
            for (Span span : page.spans()) {
                sums.merge(
                        new CallName(span.layer(), span.call()), CallSum.of(span), CallSum::plus);
                if (!onlySums) {
                    lines.append(json.isSet() ? jsonLine.apply(span) : line(span)).append('\n');
                }
            }
            System.out.print(lines);
            boolean isCurrent = page.spans().size() < FEW_SPANS;
            if (System.out.checkError()
                    || (ends && (isCurrent || page.spans().getLast().startUs() >= endUs.get()))) {
                return;
            }
            if (isCurrent) {
                Poll.pause(POLL_INTERVAL);
            }
        }
    }

    private static String line(Span span) {
        return "%s %9s %-5s %-15s %7s %-8s %s"
                .formatted(
                        TIME.format(Instant.EPOCH.plus(span.startUs(), ChronoUnit.MICROS)),
                        millis(span.durationUs()),
                        span.layer(),
                        span.call(),
                        span.thread() == 0 ? "-" : span.thread(),
                        span.result(),
                        Printable.of(span.subject()));
    }

    private static String millis(long micros) {
        return BigDecimal.valueOf(micros, 3).toPlainString();
    }

    private void printSums() {
        List<CallSum> all =
                sums.values().stream()
                        .sorted(
                                Comparator.comparing(CallSum::layer)
                                        .thenComparingLong(sum -> -sum.totalUs))
                        .toList();
        if (json.isSet()) {
            System.out.println(JsonOutput.lines().apply(new TraceSums(all, missed)));
            return;
        }
        var table =
                new Table()
                        .left("LAYER", "CALL")
                        .right("COUNT", "ERRORS", "TOTAL MS", "MEAN MS", "MAX MS");
        all.forEach(
                sum ->
                        table.add(
                                sum.layer,
                                sum.call,
                                sum.count,
                                sum.errors,
                                millis(sum.totalUs),
                                millis(sum.totalUs / sum.count),
                                millis(sum.maxUs)));
        System.out.println();
        table.print();
        if (missed > 0) {
            System.out.println(
                    "missed at least "
                            + Plural.of(missed, "call")
                            + ": the output was too slow; --summary is faster");
        }
    }
}
