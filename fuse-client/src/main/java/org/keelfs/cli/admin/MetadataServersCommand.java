package org.keelfs.cli.admin;

import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.ClusterReport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs metadata}. */
@Command(
        name = "metadata",
        footer = "%nExample: keelfs metadata backup /var/backups/keelfs",
        description = "Lists and removes metadata servers; makes and restores backups.",
        subcommands = {
            MetadataServersCommand.ListMembers.class,
            MetadataServersCommand.RemoveMember.class,
            MetadataServersCommand.Single.class,
            MetadataTestAlert.class,
            MetadataBackup.class,
            MetadataBackupKey.class,
            MetadataRestore.class
        })
public final class MetadataServersCommand {
    @Command(
            name = "list",
            description = {
                "Lists the metadata servers with their roles: leader, follower or down.",
                "LAG counts the committed log entries that a server has not confirmed."
            })
    static final class ListMembers implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connectForStatus()) {
                var status = server.status();
                if (json.isSet()) {
                    JsonOutput.print(ClusterReport.metadataServers(status));
                } else {
                    StatusCommand.metadataServers(status).print();
                }
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "single",
            description = {
                "Accepts that the cluster has one metadata server, and does not survive the loss of its host.",
                "`status` then calls it healthy, and storage hosts that join get no metadata server."
            })
    static final class Single implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Option(names = "--off", description = "Takes this choice back.")
        boolean off;

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                server.chooseSingleMetadata(!off);
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "remove",
            description = {
                "Removes a metadata server from the group. Its process exits if it is running.",
                "Fails unless a majority of the other servers responds.",
                "It may be interrupted and run again."
            })
    static final class RemoveMember implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(paramLabel = "NAME", description = "Name of the server in `metadata list`.")
        String name = "";

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                List<String> names =
                        server.status().getMembersList().stream()
                                .map(each -> each.getMember().getName())
                                .toList();
                if (!names.contains(name)) {
                    throw new CliException(
                            ExitCode.NOT_FOUND,
                            "%s is not a metadata server of this cluster, which has: %s"
                                    .formatted(name, String.join(", ", names)));
                }
                server.removeMember(name);
                List<String> left = names.stream().filter(each -> !each.equals(name)).toList();
                System.out.printf("%s is removed; left: %s%n", name, String.join(", ", left));
                if (left.size() == 2) {
                    System.err.println(
                            "warning: the file system stops when either of two metadata servers"
                                    + " fails: add a third, or remove one more");
                }
            }
            return ExitCode.OK;
        }
    }
}
