package org.keelfs.it.chaos;

import java.io.IOException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The command line of {@code scripts/chaos}. */
@Command(
        name = "scripts/chaos",
        separator = " ",
        sortOptions = false,
        sortSynopsis = false,
        usageHelpWidth = 100,
        description = {
            "",
            "Starts a cluster of its own with 5 storage nodes in 3 racks and 2 mounts in a temporary"
                    + " directory. Programs on both mounts change and compare the same files, and fio,"
                    + " git, sqlite and a log check themselves."
                    + " A packer packs their files, and snapshots are taken, checked and deleted. Meanwhile the faults below happen in"
                    + " random order. Each chunk keeps a majority of its replicas. At the end keelfs"
                    + " fsck finds nothing, all metadata servers have equal tables,"
                    + " and all files are checked through a fresh mount.",
            "",
            "Ends with 0 only if nothing was lost and no call failed. Leaves nothing behind, also"
                    + " after Ctrl-C.",
            ""
        },
        footerHeading = "%nFaults:%n")
public final class Chaos implements Callable<Integer> {
    private static final int NUMBER_LIMIT = 100_000;

    @Option(
            names = "--minutes",
            paramLabel = "N",
            converter = SmallNumber.class,
            description = "how long nodes fail; default 5")
    int minutes = 5;

    @Option(
            names = "--seed",
            paramLabel = "S",
            converter = SmallNumber.class,
            description =
                    "chooses the faults and their order; default: a random one, which is printed")
    int seed = new SecureRandom().nextInt(NUMBER_LIMIT);

    @Option(
            names = "--metadata",
            paramLabel = "M",
            converter = ServerCount.class,
            description = "metadata servers: 1, 3 or 5; default 1. Several need root")
    int metadata = 1;

    @Option(
            names = "--all",
            description =
                    "all features together: 3 metadata servers, two users in a private volume, quotas, snapshot schedules, a shared block device, both shared lease modes, relayed writes and QUIC. Also checks the growth of processes, the audit log, and that all space comes back. Needs root and 8 GiB of memory")
    boolean all;

    @Option(
            names = "--faults",
            paramLabel = "NAME",
            split = ",",
            converter = FaultName.class,
            description = "only these faults, each at least once, even if that takes longer")
    List<ChaosFault> named = new ArrayList<>();

    @Option(
            names = "--keep",
            description = "a failed run keeps its directory, with logs and stores")
    boolean keep;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "prints this text")
    boolean help;

    /** Exits with 0 if nothing was lost, 1 after a failure, and 2 for invalid arguments. */
    public static void main(String[] arguments) {
        var line = new CommandLine(new Chaos()).setExpandAtFiles(false);
        line.getCommandSpec()
                .usageMessage()
                .footer(
                        Stream.of(ChaosFault.values())
                                .map(fault -> "  %-10s%s".formatted(fault.label(), fault.help()))
                                .toArray(String[]::new));
        line.setParameterExceptionHandler(
                (e, _) -> {
                    System.err.println("chaos: " + e.getMessage() + " (see scripts/chaos --help)");
                    return CommandLine.ExitCode.USAGE;
                });
        System.exit(line.execute(arguments));
    }

    @Override
    public Integer call() {
        if (all) {
            metadata = Math.max(metadata, 3);
        }
        for (ChaosFault fault : named) {
            if (!faults().contains(fault)) {
                System.err.printf(
                        "chaos: the fault '%s' needs %s (see scripts/chaos --help)%n",
                        fault.label(), fault.needsNamespaces() ? "--metadata 3" : "--all");
                return CommandLine.ExitCode.USAGE;
            }
        }
        System.out.println(commandLine());
        try {
            return new ChaosRun(this).run() ? 0 : 1;
        } catch (IOException e) {
            System.err.println("chaos: cannot make a temporary directory: " + e);
            return 1;
        }
    }

    /** All faults that are possible with these options. */
    List<ChaosFault> faults() {
        return Stream.of(ChaosFault.values())
                .filter(fault -> metadata > 1 || !fault.needsNamespaces())
                .filter(fault -> all || fault != ChaosFault.FILL)
                .toList();
    }

    /** The factor for pauses and heartbeats. With all features, 14 JVMs share the cores. */
    int slowdown() {
        return all ? 3 : 1;
    }

    /** The command that repeats the faults of this run. */
    String commandLine() {
        String faults = named.stream().map(ChaosFault::label).collect(Collectors.joining(","));
        return "scripts/chaos --minutes %d --seed %d".formatted(minutes, seed)
                + (all ? " --all" : "")
                + (metadata == 1 ? "" : " --metadata " + metadata)
                + (faults.isEmpty() ? "" : " --faults " + faults);
    }

    static final class SmallNumber implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            if (!text.matches("[0-9]{1,5}")) {
                throw new TypeConversionException(
                        "'" + text + "' is not a number of up to 5 digits");
            }
            return Integer.valueOf(text);
        }
    }

    static final class ServerCount implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            if (!text.matches("[135]")) {
                throw new TypeConversionException("'" + text + "' is not 1, 3 or 5");
            }
            return Integer.valueOf(text);
        }
    }

    static final class FaultName implements ITypeConverter<ChaosFault> {
        @Override
        public ChaosFault convert(String text) {
            return Stream.of(ChaosFault.values())
                    .filter(fault -> fault.label().equals(text))
                    .findAny()
                    .orElseThrow(
                            () -> new TypeConversionException("there is no fault '" + text + "'"));
        }
    }
}
