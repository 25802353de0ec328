package org.keelfs.cli.pack;

import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.pack.Packer;
import org.keelfs.config.Quantity;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs pack rule}. */
@Command(
        name = "rule",
        description =
                "Sets the rule by which `pack run` packs the files below a directory. Needs DIR and --parity.",
        subcommands = {PackRuleCommand.ListRules.class, PackRuleCommand.RemoveRule.class})
final class PackRuleCommand implements Callable<Integer> {
    private static final Duration AFTER = Duration.ofDays(7);

    @Mixin VolumeSession.Options options = new VolumeSession.Options();
    @Mixin RuleOptions wanted = new RuleOptions();

    @Parameters(arity = "0..1", paramLabel = "DIR", description = VolumePath.HELP + ".")
    @Nullable String directory;

    @Override
    public Integer call() throws IOException {
        PackRule rule =
                directory == null
                        ? null
                        : wanted.rule(PackRuleSet.normalize(options.locate(directory)), AFTER);
        if (rule == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a rule needs --parity, and a directory in front of --dedup, such as:"
                            + " keelfs pack rule /archive --parity 4+2");
        }
        try (var session = options.open();
                Packer packer = session.packer()) {
            FsException.require(
                    session.files().attributes(rule.directory()).isDirectory(),
                    Errno.ENOTDIR,
                    rule.directory() + " is not a directory");
            try {
                packer.requireNodes(rule.code(), rule.wantedClass());
            } catch (FsException e) {
                // A pending metadata restore prevents only the packing. There are enough nodes, so
                // the rule can be stored.
                if (e.errno() != Errno.EBUSY) {
                    throw e;
                }
            }
            PackRuleSet.read(session).with(rule).write(session);
        }
        if (rule.diskClass() != null && rule.code().parity() == 1) {
            System.err.printf(
                    "parity %s survives the loss of only one disk or host%n", rule.parity());
        }
        return ExitCode.OK;
    }

    @Command(name = "list", description = "Lists the rules of a volume.")
    static final class ListRules implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws IOException {
            List<PackRule> rules;
            try (var session = options.open()) {
                rules = PackRuleSet.read(session).all();
            }
            if (json.isSet()) {
                JsonOutput.print(rules);
                return ExitCode.OK;
            }
            var table =
                    new Table().left("DIRECTORY", "AFTER", "PARITY", "LZ4", "MIN-SIZE", "DEDUP");
            boolean hasClasses = rules.stream().anyMatch(rule -> rule.diskClass() != null);
            if (hasClasses) {
                var _ = table.left("CLASS");
            }
            for (PackRule rule : rules) {
                Object[] cells = {
                    rule.directory(),
                    Quantity.TIME.format(rule.afterMs()),
                    rule.parity(),
                    rule.lz4() ? "yes" : "no",
                    Quantity.SIZE.format(rule.minSizeBytes()),
                    rule.dedup().isEmpty() ? "-" : String.join(" ", rule.dedup()),
                    Objects.requireNonNullElse(rule.diskClass(), "-")
                };
                table.add(hasClasses ? cells : Arrays.copyOf(cells, cells.length - 1));
            }
            table.print();
            return ExitCode.OK;
        }
    }

    @Command(
            name = "remove",
            description = "Removes the rule of a directory. Packed files stay packed.")
    static final class RemoveRule implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Parameters(paramLabel = "DIR", description = VolumePath.HELP + ".")
        String directory = "";

        @Override
        public Integer call() throws IOException {
            String path = PackRuleSet.normalize(options.locate(directory));
            try (var session = options.open()) {
                PackRuleSet before = PackRuleSet.read(session);
                PackRuleSet after = before.without(path);
                if (after.equals(before)) {
                    throw new CliException(
                            ExitCode.NOT_FOUND, path + " has no rule; see `keelfs pack rule list`");
                }
                after.write(session);
            }
            return ExitCode.OK;
        }
    }
}
