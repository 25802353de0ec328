package org.keelfs.cli;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.keelfs.base.Release;
import org.keelfs.cli.host.MountWatch;
import org.keelfs.cli.output.CheckedOutput;
import picocli.AutoComplete.GenerateCompletion;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;

/** The command line: every process and tool of Keelfs starts here. */
@Command(
        name = "keelfs",
        description = "A distributed POSIX file system: mounts, servers and tools.",
        mixinStandardHelpOptions = true,
        scope = CommandLine.ScopeType.INHERIT,
        version = "Keelfs " + Release.VERSION,
        synopsisSubcommandLabel = "COMMAND")
public class Keelfs {
    /** Runs one command and ends the process with its {@code ExitCode}. */
    public static void main(String[] args) {
        MountWatch.start(List.of(args));
        System.exit(CheckedOutput.run(new FileOutputStream(FileDescriptor.out), () -> run(args)));
    }

    static int run(String... args) {
        return args.length == 0 ? run("--help") : commandLine(args[0]).execute(args);
    }

    /**
     * Builds the command line with only the named command, or with all commands if there is no such
     * command. Building the descriptions of all commands takes a quarter of a second of CPU time.
     */
    static CommandLine commandLine(String name) {
        Optional<Class<?>> command =
                Stream.of(AllCommands.class.getAnnotation(Command.class).subcommands())
                        .filter(each -> each.getAnnotation(Command.class).name().equals(name))
                        .findFirst();
        var commandLine = new CommandLine(command.isPresent() ? new Keelfs() : new AllCommands());
        if (command.isPresent()) {
            commandLine.addSubcommand(command.get());
        } else {
            commandLine.addSubcommand(new HelpCommand());
            commandLine.addSubcommand("completion", new GenerateCompletion());
            CommandGroups.install(commandLine);
        }
        commandLine.setExecutionStrategy(Keelfs::runLast);
        commandLine.setParameterExceptionHandler(ErrorPrinter::onUsage);
        commandLine.setExecutionExceptionHandler(ErrorPrinter::onExecution);
        commandLine.setExpandAtFiles(false);
        commandLine.setCaseInsensitiveEnumValuesAllowed(true);
        return commandLine;
    }

    /**
     * Runs the innermost subcommand, and rejects options given before it. In {@code heal --dir DIR
     * pause}, for example, {@code pause} would not see DIR and would pause healing in another
     * cluster.
     */
    private static int runLast(ParseResult parsed) {
        ParseResult each = parsed;
        while (each.hasSubcommand() && !each.isUsageHelpRequested()) {
            ParseResult next = each.subcommand();
            if (!each.matchedOptions().isEmpty() && !each.isVersionHelpRequested()) {
                throw new ParameterException(
                        each.commandSpec().commandLine(),
                        "options come after '" + next.commandSpec().name() + "'");
            }
            each = next;
        }
        return new CommandLine.RunLast().execute(parsed);
    }
}
