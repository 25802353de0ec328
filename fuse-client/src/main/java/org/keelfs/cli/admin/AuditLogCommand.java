package org.keelfs.cli.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.audit.AuditLine;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditVerifyReply;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs audit}. */
@Command(
        name = "audit",
        footer = "%nExample: keelfs audit show --user alice --since 2h",
        description = "Shows and verifies the audit log: who did what, when, and with what result.",
        subcommands = {AuditLogCommand.Show.class, AuditLogCommand.Verify.class})
public final class AuditLogCommand {
    @Command(
            name = "show",
            description = {
                "Prints entries of the audit log, the oldest first.",
                "Entries with the source `mount` are self-reported by a mount."
            })
    static final class Show implements Callable<Integer> {
        private static final String COLUMNS = "%-20s  %-16s  %-6s  %-6s  %-14s  %-7s  %s";

        /** The number of 100 ms pauses between two polls for new entries. */
        private static final int FOLLOW_PAUSES = 5;

        @Mixin AdminOptions admin = new AdminOptions();

        @Option(
                names = "--user",
                paramLabel = "NAME",
                description = "Only entries of this user, host or uid.")
        String user = "";

        @Option(
                names = "--path",
                paramLabel = "PATH",
                description =
                        "Only this path and all below it, as /DIRECTORY or VOLUME:/DIRECTORY.")
        String path = "";

        @Option(
                names = "--since",
                paramLabel = "TIME",
                converter = UnitOptions.Since.class,
                description = "Only entries since this age or UTC date, such as 2h or 2026-03-31.")
        long sinceMs;

        @Option(names = "--follow", description = "Keep printing new entries until interrupted.")
        boolean follow;

        @Mixin final JsonOption.Lines json = new JsonOption.Lines();

        @Override
        public Integer call() throws Exception {
            if (!path.isEmpty() && !path.startsWith("/") && !path.contains(":/")) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--path is a path within a volume: /DIRECTORY or VOLUME:/DIRECTORY");
            }
            var request =
                    AuditReadRequest.newBuilder().setUser(user).setPath(path).setSinceMs(sinceMs);
            Function<? super AuditLine, String> format =
                    json.isSet() ? JsonOutput.lines() : (AuditLine line) -> text(line);
            try (var server = admin.connect()) {
                AuditReadReply reply = server.call(Rpcs.AUDIT_READ, request.build());
                if (!json.isSet()) {
                    System.out.println(
                            COLUMNS.formatted(
                                    "TIME", "WHO", "UID", "SOURCE", "ACTION", "RESULT", "WHAT"));
                }
                while (true) {
                    reply.getEventsList()
                            .forEach(
                                    event -> System.out.println(format.apply(AuditLine.of(event))));
                    // An output error means that nobody is reading any more, as in `audit show |
                    // head`.
                    if ((reply.getEnd() && !follow) || System.out.checkError()) {
                        return ExitCode.OK;
                    }
                    for (int i = 0; reply.getEnd() && i < FOLLOW_PAUSES; i++) {
                        Poll.pause(Poll.INTERVAL);
                    }
                    reply =
                            server.call(
                                    Rpcs.AUDIT_READ, request.setCursor(reply.getCursor()).build());
                }
            }
        }

        private static String text(AuditLine line) {
            String what =
                    Stream.of(
                                    line.path(),
                                    line.target().isEmpty() ? "" : "-> " + line.target(),
                                    line.detail(),
                                    line.count() == 1 ? "" : "(" + line.count() + " times)")
                            .filter(part -> !part.isEmpty())
                            .collect(Collectors.joining(" "));
            return Printable.of(
                            COLUMNS.formatted(
                                    line.time(),
                                    line.who(),
                                    line.uid() == null ? "-" : line.uid(),
                                    line.source(),
                                    line.action(),
                                    line.result(),
                                    what))
                    .stripTrailing();
        }
    }

    @Command(
            name = "verify",
            description = {
                "Detects modified, removed or truncated entries, and metadata restores.",
                "Exits with code 8 if there is a finding."
            })
    static final class Verify implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        private static final int LISTED_MAX = 10_000;

        /**
         * @param findings the first {@link #LISTED_MAX} findings
         */
        private record Verification(
                long entries, String since, long findingCount, List<String> findings) {}

        @Option(
                names = "--since",
                paramLabel = "TIME",
                converter = UnitOptions.Since.class,
                description = "Ignore findings in records before this age or UTC date.")
        long sinceMs;

        @Override
        public Integer call() throws Exception {
            var request = AuditVerifyRequest.newBuilder().setSinceMs(sinceMs);
            long entries = 0;
            long findings = 0;
            List<String> listed = new ArrayList<>();
            long oldestMs = System.currentTimeMillis();
            try (var server = admin.connect()) {
                AuditVerifyReply reply;
                do {
                    reply = server.call(Rpcs.AUDIT_VERIFY, request.build());
                    for (String finding : reply.getFindingsList()) {
                        if (!json.isSet()) {
                            System.out.println(Printable.of(finding));
                        } else if (listed.size() < LISTED_MAX) {
                            listed.add(finding);
                        }
                    }
                    findings += reply.getFindingsCount();
                    entries += reply.getEntries();
                    oldestMs =
                            reply.getOldestMs() == 0
                                    ? oldestMs
                                    : Math.min(oldestMs, reply.getOldestMs());
                    request.setCursor(reply.getCursor());
                } while (reply.hasCursor());
            }
            if (json.isSet()) {
                JsonOutput.print(
                        new Verification(entries, AuditLine.time(oldestMs), findings, listed));
            } else {
                System.out.printf(
                        "%s since %s: %s%n",
                        Plural.of(entries, "entry", "entries"),
                        AuditLine.time(oldestMs),
                        findings == 0 ? "intact" : Plural.of(findings, "finding"));
            }
            return findings == 0 ? ExitCode.OK : ExitCode.UNHEALTHY;
        }
    }
}
