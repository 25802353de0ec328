package org.keelfs.cli;

import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.UsageMessageSpec;

/** The overview in {@code keelfs --help}: the commands, grouped by task, and the exit codes. */
final class CommandGroups {
    /** The names of commands are separated by spaces. */
    private record TaskGroup(String title, String names) {}

    private static final List<TaskGroup> GROUPS =
            List.of(
                    new TaskGroup("Set up a cluster", "cluster volume config"),
                    new TaskGroup("Mount and export", "mount umount sync cache job nfs block csi"),
                    new TaskGroup("Use files without a mount", "put get ls batch export import"),
                    new TaskGroup("Log in", "login logout whoami"),
                    new TaskGroup(
                            "Manage users and permissions", "user group role host access audit"),
                    new TaskGroup(
                            "Keep and restore old versions",
                            "snapshot versions restore watch mirror"),
                    new TaskGroup("Limit and save space", "du quota pack layout"),
                    new TaskGroup("Monitor", "status doctor dashboard top waits trace bench debug"),
                    new TaskGroup("Maintain and repair", "node metadata session heal fsck"),
                    new TaskGroup("Run servers by hand", "coord metadata-server storage-node pki"),
                    new TaskGroup("Get help", "help completion"));

    private static final String EXIT_CODES =
            """

        Exit codes:
            0   done
            1   failed; the line on standard error says why
            2   bad command line or configuration
            3   some changes could not be saved
            4   no such file, directory or volume
            5   refused: wrong password or certificate, no permission
            6   in use: port, mount point, store, name or node
            7   the servers do not respond
            8   the cluster is not healthy, or doctor, fsck or audit verify has a finding
          130   stopped by Ctrl-C
        """;

    /** Fits the indent, the longest name and a gap. */
    private static final int NAME_COLUMNS = 19;

    private CommandGroups() {}

    /** Puts the overview into the help of this command, but not into that of its subcommands. */
    static void install(CommandLine root) {
        var sections = root.getHelpSectionMap();
        sections.remove(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING);
        sections.put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, CommandGroups::render);
    }

    private static String render(Help help) {
        var text = new StringBuilder();
        int width = help.commandSpec().usageMessage().width();
        for (TaskGroup group : GROUPS) {
            var table =
                    Help.TextTable.forColumns(
                            help.colorScheme(),
                            new Help.Column(NAME_COLUMNS, 2, Help.Column.Overflow.SPAN),
                            new Help.Column(width - NAME_COLUMNS, 0, Help.Column.Overflow.WRAP));
            for (String name : group.names.split(" ")) {
                if (help.subcommands().get(name) instanceof Help command) {
                    table.addRowValues(name, command.commandSpec().usageMessage().description()[0]);
                }
            }
            text.append("%n%s:%n%s".formatted(group.title, table));
        }
        return text + EXIT_CODES + "%n`keelfs help COMMAND` explains a command.%n".formatted();
    }
}
