package org.keelfs.cli.admin;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.report.ClassReport;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.Units;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.HealRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The command {@code keelfs heal}. */
@Command(
        name = "heal",
        footer = "%nExample: keelfs heal status",
        description = {
            "Shows, pauses and limits healing: the copying of replicas to other storage nodes.",
            "Without a subcommand, --rate changes the rate limit."
        },
        subcommands = {HealCommand.Status.class, HealCommand.Pause.class, HealCommand.Resume.class})
public final class HealCommand implements Callable<Integer> {
    @Spec @Nullable CommandSpec spec;

    @Mixin AdminOptions admin = new AdminOptions();

    @Option(
            names = "--rate",
            paramLabel = "SIZE",
            converter = UnitOptions.Rate.class,
            description = "Highest healing throughput of each node, per second, as 200M or 1G.")
    long rate;

    @Override
    public Integer call() throws Exception {
        if (rate == 0 && spec != null) {
            throw new ParameterException(spec.commandLine(), "a command or --rate is missing");
        }
        return set(admin, HealRequest.newBuilder().setBytesPerSecond(rate));
    }

    private static int set(AdminOptions admin, HealRequest.Builder request) throws Exception {
        try (var server = admin.connect()) {
            server.call(Rpcs.HEAL, request.build());
        }
        return ExitCode.OK;
    }

    @Command(
            name = "status",
            description = {
                "Shows the progress of healing. Exits with code 8 when chunks are under-replicated."
            })
    static final class Status implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        private record HealingStatus(
                boolean replicated,
                long healedChunks,
                long healedBytes,
                long healingChunks,
                long limitBytesPerSecond) {}

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                var status = server.countedStatus();
                var health = new ClusterHealth(status);
                int code = health.isReplicated() ? ExitCode.OK : ExitCode.UNHEALTHY;
                if (json.isSet()) {
                    JsonOutput.print(
                            new HealingStatus(
                                    health.isReplicated(),
                                    status.getHealedChunks(),
                                    status.getHealedBytes(),
                                    status.getHealingChunks(),
                                    status.getHealingBytesPerSecond()));
                    return code;
                }
                System.out.println(health.replicas());
                System.out.printf(
                        "%s; %s (%s) healed, %d in progress, rate limit %s/s per node%n",
                        status.getHealingMs() != 0 || status.getHealingPaused()
                                ? health.healing()
                                : status.getHealingChunks() == 0
                                        ? "healing is idle"
                                        : "chunks are moving",
                        Plural.of(status.getHealedChunks(), "chunk"),
                        Units.bytes(status.getHealedBytes()),
                        status.getHealingChunks(),
                        Units.bytes(status.getHealingBytesPerSecond()));
                for (var each : status.getClassesList()) {
                    if (each.getMisplaced().getChunks() > 0) {
                        System.out.printf(
                                "%s to move to class %s%n",
                                Plural.of(
                                        each.getMisplaced().getChunks(),
                                        "chunk has",
                                        "chunks have"),
                                ClassReport.name(each.getName()));
                    }
                }
                return code;
            }
        }
    }

    @Command(name = "pause", description = "Pauses healing until `resume`, also after a restart.")
    static final class Pause implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Override
        public Integer call() throws Exception {
            return set(admin, HealRequest.newBuilder().setPause(true));
        }
    }

    @Command(name = "resume", description = "Resumes healing.")
    static final class Resume implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Override
        public Integer call() throws Exception {
            return set(admin, HealRequest.newBuilder().setResume(true));
        }
    }
}
