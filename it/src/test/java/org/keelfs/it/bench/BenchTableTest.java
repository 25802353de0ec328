package org.keelfs.it.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.it.cluster.Shell;

/** The order, the warm-up and the arithmetic of scripts/bench. No test starts a cluster. */
class BenchTableTest {
    private final List<String> calls = new ArrayList<>();

    private static List<BenchTarget> targets(String... labels) {
        return Stream.of(labels)
                .map(label -> new BenchTarget(label, List.of(Path.of(label)), Optional.empty()))
                .toList();
    }

    /** Each run returns the next one of these rates. */
    private BenchLine line(double... rates) {
        return new BenchLine(
                "line",
                "line",
                "ops/s",
                Duration.ZERO,
                target ->
                        () -> {
                            calls.add(target.label());
                            return rates[calls.size() - 1];
                        });
    }

    @Test
    void allSystemsWarmUpAndThenRotate() {
        var line = line(1, 2, 3, 10, 20, 30, 21, 31, 11, 32, 12, 22);
        var rounds = BenchRounds.measure(line, targets("a", "b", "c"), Duration.ofNanos(1), 3);
        assertEquals("abc" + "abc" + "bca" + "cab", String.join("", calls));
        assertEquals(Map.of("a", 1.0, "b", 2.0, "c", 3.0), rounds.cold());
        assertEquals(List.of(11.0, 21.0, 31.0), List.copyOf(rounds.medians().values()));
    }

    @Test
    void aRatioComparesRatesOfTheSameRound() {
        var rounds =
                BenchRounds.measure(line(10, 10, 10, 30), targets("new", "old"), Duration.ZERO, 2);
        assertEquals("2.00 (1.00 to 3.00)", rounds.ratio("new", "old"));
    }

    @Test
    void eachOtherCheckoutGetsAColumnOfRatios() {
        var labels = List.of("keelfs", "old", "old2");
        var line = line(12, 4, 6);
        var rounds = BenchRounds.measure(line, targets("keelfs", "old", "old2"), Duration.ZERO, 1);
        String head = DirectoryBench.head(labels).replaceAll(" +", " ");
        String row = DirectoryBench.row(line, labels, rounds).replaceAll(" +", " ");
        assertTrue(head.endsWith(" keelfs/old keelfs/old2"), head);
        assertTrue(row.endsWith(" 3.00 (3.00 to 3.00) 2.00 (2.00 to 2.00)"), row);
    }

    @Test
    void oneWrongRoundSpoilsTheRatio() {
        var rounds =
                BenchRounds.measure(
                        line(1, 1, Double.NaN, 1, 1, 1), targets("new", "old"), Duration.ZERO, 3);
        assertEquals("wrong", rounds.ratio("new", "old"));
    }

    @Test
    void theBusiestThreadOfAKindSetsItsCap() {
        var before = Map.of(Path.of("1"), thread("keelfs-rpc-2-1", 500, 500));
        var after =
                Map.of(
                        Path.of("1"),
                        thread("keelfs-rpc-2-1", 560, 540),
                        Path.of("2"),
                        thread("keelfs-rpc-2-12", 50, 0),
                        Path.of("3"),
                        thread("a (b) c#3", 100, 100),
                        Path.of("4"),
                        thread("idle", 0, 0));
        assertEquals(
                List.of("node a (b) c 1 2.00 2.00 4.2", "node keelfs-rpc 2 1.50 1.00 8.4"),
                ThreadCaps.table("node", ThreadCaps.spent(before, after), 1000)
                        .replaceAll(" +", " ")
                        .lines()
                        .toList());
    }

    private static ThreadCaps.ThreadTime thread(String name, int userTicks, int systemTicks) {
        return ThreadCaps.ThreadTime.parse(
                "7 (%s) S 1 2 3 4 5 6 7 8 9 10 %d %d 13 14%n"
                        .formatted(name, userTicks, systemTicks));
    }

    /** /proc has no room, so a script that misses the mistake still starts nothing. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
            bench --healing --rounds 2   | --healing takes only
            bench --metadata x           | --metadata takes a number
            bench --picture /none/a.svg  | cannot write the file
            bench --only cpu --peers     | do not apply to: cpu
            bench --only save --loopback | MiB of free space
            bench --hosts 3              | need --sharing
            bench --sharing --hosts 1    | --hosts takes a number
            bench --sharing --rtt-ms 0   | --rtt-ms takes a number
            bench --sharing --peer ceph  | only peer of --sharing
            bench --sharing --loopback   | --sharing takes only
            scale --chunks 0             | --chunks takes a number
            scale --chunks 5 --files 1000| --chunks takes only
            scale --picture /none/a.svg  | cannot write the file
            """)
    void wrongArgumentsGetOneLineBeforeAnythingStarts(String command, String expected) {
        Path root = Path.of(System.getProperty("keelfs.root")).toAbsolutePath();
        var result =
                Shell.run(
                        root,
                        Map.of(),
                        List.of("bash", "-c", "scripts/" + command + " --dir /proc"),
                        Duration.ofMinutes(1));
        assertEquals(1, result.exitCode());
        assertEquals(1, result.errors().lines().count(), result.errors());
        assertTrue(result.errors().contains(expected), result.errors());
    }

    @Test
    void anUnknownNameGetsOneLineWithAllNames() {
        String names =
                Stream.of(
                                new BenchJobs(1, 1, Path.of(""))
                                        .lines(_ -> true).stream().map(BenchLine::name),
                                Stream.of("epochs"),
                                new BenchWorkloads(1, 1).lines().stream().map(BenchLine::name))
                        .flatMap(each -> each)
                        .collect(Collectors.joining(" "));
        assertRefused(
                "no line 'nothing'; --only takes: jobs " + names + " cpu bytes-alone threads",
                "--only nothing");
    }

    @Test
    void theScriptKnowsTheLinesOfTheNetworkBench() {
        String names =
                NetworkLine.all().stream().map(NetworkLine::name).collect(Collectors.joining(" "));
        assertRefused("no line 'write'; --only takes: " + names, "--network --only write");
        assertRefused(
                "--network takes only --only, --rounds, --seconds, --warm-up and --dir",
                "--network --healing");
    }

    @Test
    void theScriptKnowsTheSharingJobs() {
        String names =
                new SharingJobs(Duration.ZERO)
                        .lines().stream().map(BenchLine::name).collect(Collectors.joining(" "));
        assertRefused("no line 'save'; --only takes: " + names, "--sharing --only save");
    }

    @Test
    void aWorkerThatFailsBeforeTheStartDoesNotBlockTheOthers() {
        WorkerRace.WorkerBody body =
                (race, worker) -> {
                    JobSteps.require(worker > 0, "cannot open");
                    race.repeat(worker, _ -> {});
                };
        assertThrows(CompletionException.class, () -> WorkerRace.run(3, Duration.ZERO, body));
    }

    @Test
    void aFileIsSizedByTheTimeThatItTakes() throws IOException {
        assertEquals(40, NetworkWorkloads.mibFor(Duration.ofSeconds(2), mib -> mib / 20.0));
        assertEquals(1, NetworkWorkloads.mibFor(Duration.ofSeconds(2), mib -> mib * 9.0));
        assertEquals(256, NetworkWorkloads.mibFor(Duration.ofSeconds(2), mib -> mib / 1e6));
    }

    private static void assertRefused(String line, String arguments) {
        Path root = Path.of(System.getProperty("keelfs.root")).toAbsolutePath();
        var result =
                Shell.bash(root, Map.of(), "scripts/bench " + arguments, Duration.ofMinutes(1));
        assertEquals(1, result.exitCode());
        assertEquals("bench: " + line + "\n", result.errors());
    }
}
