package org.keelfs.cli.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.FsckFinding;
import org.keelfs.wire.proto.MetadataProto.FsckReply;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The command {@code keelfs fsck}. */
@Command(
        name = "fsck",
        footer = "%nExample: keelfs fsck --deep",
        description = {
            "Checks metadata, replicas and fragments against each other, while the cluster is in use.",
            "Changes nothing without --repair.",
            "Exits with code 8 if a problem remains.",
            "It may be interrupted and run again."
        })
public final class FsckCommand implements Callable<Integer> {
    @Spec @Nullable CommandSpec spec;

    @Mixin AdminOptions admin = new AdminOptions();

    @Option(
            names = "--repair",
            description = {
                "Repair what can be repaired without data loss.",
                "Orphaned files are linked into lost+found."
            })
    boolean repair;

    @Option(
            names = "--from-one-replica",
            description = {
                "Also recover chunks that have permanently lost a majority of their"
                        + " replicas, using the remaining ones.",
                "This includes replicas in stores that are outdated copies.",
                "With --deep: where the bytes of all replicas differ, take those of one.",
                "The last writes to these files may be lost. Only with --repair."
            })
    boolean fromOneReplica;

    @Option(
            names = "--punch-holes",
            description = {
                "Discard the ranges that no replica can read. They read as zeros from then"
                        + " on, also in snapshots.",
                "Only with --repair."
            })
    boolean punchHoles;

    @Option(
            names = "--deep",
            description = {
                "Also read each replica and each fragment, verify their checksums, and compare their bytes.",
                "Nodes repair damaged sectors from other replicas, as after any scrub."
            })
    boolean deep;

    @Mixin final JsonOption json = new JsonOption();

    /**
     * @param path the affected file, or empty if the finding concerns no file
     * @param onlyVersionsDiffer all replicas are intact, but some have missed writes
     */
    private record FindingLine(
            String kind,
            String path,
            String detail,
            boolean repaired,
            boolean onlyVersionsDiffer) {}

    private record Result(long left, long unchecked, long orphans, List<FindingLine> findings) {}

    @Override
    public Integer call() throws Exception {
        if ((fromOneReplica || punchHoles) && !repair && spec != null) {
            throw new ParameterException(
                    spec.commandLine(),
                    (punchHoles ? "--punch-holes" : "--from-one-replica")
                            + " needs --repair as well");
        }
        var request =
                FsckRequest.newBuilder()
                        .setRepair(repair)
                        .setFromOneReplica(fromOneReplica)
                        .setDeep(deep)
                        .setPunchHoles(punchHoles);
        int found = 0;
        var findings = new ArrayList<FindingLine>();
        var line = new TerminalLine();
        try (var server = admin.connect()) {

            FsckReply reply = server.call(Rpcs.FSCK, request.build());
            while (true) {
                line.show("");
                if (reply.getBeginAgain()) {
                    System.err.println("the metadata server has changed: the check begins again");
                    findings.removeIf(each -> !each.repaired());
                    found = 0;
                    reply = server.call(Rpcs.FSCK, request.clearRun().clearAfter().build());
                }
                found += reply.getFindingsCount();
                for (FsckFinding each : reply.getFindingsList()) {
                    if (json.isSet()) {
                        findings.add(
                                new FindingLine(
                                        each.getKind(),
                                        each.getPath(),
                                        each.getDetail(),
                                        each.getRepaired(),
                                        each.getOnlyVersionsDiffer()));
                    } else {
                        print(each);
                    }
                }
                if (reply.getDone()) {
                    break;
                }
                line.show(reply.getRows(), reply.getRowsMax(), reply.getDoing());
                Poll.pause(Poll.INTERVAL);
                reply =
                        server.call(
                                Rpcs.FSCK, request.setRun(reply.getRun()).setAfter(found).build());
            }
            if (!reply.getFailed().isEmpty()) {
                throw new CliException(ExitCode.FAILURE, reply.getFailed());
            }
            if (json.isSet()) {
                JsonOutput.print(
                        new Result(
                                reply.getLeft(),
                                reply.getUnchecked(),
                                reply.getOrphans(),
                                findings));
            } else {
                System.out.println(summary(reply, found));
            }
            return reply.getLeft() == 0 ? ExitCode.OK : ExitCode.UNHEALTHY;
        }
    }

    private static String summary(FsckReply reply, int found) {
        String orphans =
                reply.getOrphans() == 0
                        ? ""
                        : "; nodes dropped " + Plural.of(reply.getOrphans(), "orphaned replica");
        String unchecked =
                reply.getUnchecked() == 0
                        ? ""
                        : "; "
                                + Plural.of(reply.getUnchecked(), "chunk")
                                + " could not be checked (being written, damaged, or on a node that does not respond)";
        if (reply.getLeft() > 0) {
            return Plural.of(reply.getLeft(), "problem is", "problems are")
                    + " left"
                    + unchecked
                    + orphans;
        }
        String repaired = Plural.of(found, "problem is", "problems are") + " repaired";
        return (found == 0 ? "clean" : "clean: " + repaired) + unchecked + orphans;
    }

    private static void print(FsckFinding finding) {
        String path = finding.getPath().isEmpty() ? "-" : Printable.of(finding.getPath());
        System.out.printf(
                "%s %s %s: %s%n",
                finding.getRepaired() ? "repaired" : "left",
                finding.getKind(),
                path,
                Printable.of(finding.getDetail()));
    }
}
