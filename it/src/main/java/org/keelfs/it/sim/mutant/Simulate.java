package org.keelfs.it.sim.mutant;

import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.DeviceCounts;
import org.keelfs.it.sim.SimPackCounts;
import org.keelfs.it.sim.SimSnapshotCounts;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code scripts/simulate --protocol}. */
@Command(
        name = "scripts/simulate --protocol",
        description =
                "Runs the state machines that read and write sectors, with models of the processes around them. Exits with 1 if a seed fails.")
public final class Simulate implements Callable<Integer> {
    @Parameters(arity = "1..*", paramLabel = "SEED|FROM..TO", description = "The seeds to run.")
    List<String> ranges = new ArrayList<>();

    @Option(names = "--packs", description = "The clients also pack the chunk.")
    boolean packs;

    @Option(names = "--snapshots", description = "The volume gets snapshots.")
    boolean snapshots;

    @Option(
            names = "--mutant",
            paramLabel = "NAME",
            description = "Run a variant that is broken on purpose (docs/TESTING.md).")
    @Nullable Mutant named;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    boolean help;

    private final PrintStream out = System.out;

    /** Ends the process with the command's exit code. */
    public static void main(String[] arguments) {
        var command = new CommandLine(new Simulate()).setExpandAtFiles(false);
        command.setParameterExceptionHandler(
                (e, _) ->
                        refuse(
                                String.valueOf(e.getMessage())
                                        .replaceAll(
                                                "expected one of .*",
                                                "docs/TESTING.md lists them")));
        System.exit(command.execute(arguments));
    }

    private static int refuse(String reason) {
        System.err.println("simulate: " + reason + " (see scripts/simulate --protocol --help)");
        return 2;
    }

    @Override
    public Integer call() {
        for (String range : ranges) {
            if (!range.matches("\\d{1,18}(\\.\\.\\d{1,18})?")) {
                return refuse("'" + range + "' is neither a seed nor FROM..TO");
            }
            String[] ends = range.split("\\.\\.", 2);
            if (Long.parseLong(ends[0]) > Long.parseLong(ends[ends.length - 1])) {
                return refuse("the range " + range + " is empty");
            }
        }
        return ranges.stream().mapToLong(this::play).sum() > 0 ? 1 : 0;
    }

    private Mutant mutant() {
        if (named != null) {
            return named;
        } else if (snapshots) {
            return packs ? Mutant.NONE_WITH_PACKS_AND_SNAPSHOTS : Mutant.NONE_WITH_SNAPSHOTS;
        }
        return packs ? Mutant.NONE_WITH_PACKS : Mutant.NONE;
    }

    /**
     * Runs a range of seeds and returns how many failed. Prints the details of each failed seed,
     * and of a seed that is run alone.
     */
    private long play(String range) {
        int dots = range.indexOf("..");
        long from = Long.parseLong(dots < 0 ? range : range.substring(0, dots));
        long to = dots < 0 ? from : Long.parseLong(range.substring(dots + 2));
        long failed = 0;
        var onDevices = new DeviceCounts();
        var onPacks = new SimPackCounts();
        var onSnapshots = new SimSnapshotCounts();
        for (long seed = from; seed <= to; seed++) {
            var result = mutant().run(seed, from == to);
            onDevices.add(result.counts());
            onPacks.add(result.packCounts());
            onSnapshots.add(result.snapshotCounts());
            if (from == to || result.violation() != null) {
                out.printf("seed %d: %s%n", seed, mutant().options(seed));
                out.printf(
                        "events %d, hash %016x, answered %d%n",
                        result.events(), result.hash(), result.answered());
            }
            if (result.violation() != null) {
                failed++;
                out.println(result.violation());
                result.trace().forEach(out::println);
            }
        }
        out.printf(
                "%s: %d failed; %s; packs: %s; snapshots: %s%n",
                range, failed, onDevices, onPacks, onSnapshots);
        return failed;
    }
}
