package org.keelfs.cli.pack;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.PackRunCounts;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs pack run}. */
@Command(
        name = "run",
        description =
                "Packs cold files by the rules, or PATH with --parity. Files stay usable,"
                        + " and Ctrl-C is safe.")
final class PackRunCommand implements Callable<Integer> {
    private static final String PURPOSE = "(pack run)";

    @Mixin VolumeSession.Options options = new VolumeSession.Options();
    @Mixin RuleOptions wanted = new RuleOptions();

    @Parameters(
            arity = "0..1",
            paramLabel = "PATH",
            description = VolumePath.HELP + "; default: every directory that has a rule.")
    @Nullable String path;

    @Option(
            names = "--all-volumes",
            description =
                    "Run the rules of each volume in which this host has the role root, as the daily timer does.")
    boolean allVolumes;

    @Mixin final JsonOption json = new JsonOption();

    private final PackTally tally = new PackTally();

    @Override
    public Integer call() throws Exception {
        String top = PackRuleSet.normalize(path == null ? "/" : options.locate(path));
        PackRule given = wanted.rule(top, Duration.ZERO);
        if (given != null && path == null) {
            throw new CliException(ExitCode.USAGE, "--parity needs a PATH, in front of --dedup");
        }
        if (allVolumes && (path != null || options.namesVolume())) {
            throw new CliException(
                    ExitCode.USAGE, "--all-volumes takes no PATH, --volume or --config");
        }
        boolean hasRules = allVolumes ? packAll() : packOne(top, given);
        PackTally.RunSummary summary = tally.summary();
        if (json.isSet()) {
            JsonOutput.print(summary);
        } else if (hasRules) {
            System.out.println(summary.text());
        } else if (!allVolumes) {
            System.out.println("the volume has no rules; see `keelfs pack rule --help`");
        }
        summary.failures()
                .forEach(line -> System.err.println("keelfs pack run: " + Printable.of(line)));
        if (summary.failedFiles() > 0) {
            return ExitCode.FAILURE;
        }
        // A rule also covers other users' files, so a denied permission is an error only for files
        // that the user named explicitly.
        if (given != null && summary.refusedFiles() > 0) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "packing needs permission to write a file, and only the role root packs clones"
                            + " and append-only files; shared block devices are never packed");
        }
        return ExitCode.OK;
    }

    /** Returns whether there was a rule. */
    private boolean packOne(String top, @Nullable PackRule given) throws Exception {
        try (var session = options.open(PURPOSE, FileWalk.SETTINGS)) {
            var _ = FileWalk.top(session, top);
            PackRuleSet rules =
                    given == null ? PackRuleSet.read(session) : new PackRuleSet(List.of(given));
            if (rules.rulesWithin(top).isEmpty()) {
                FsException.require(
                        path == null,
                        Errno.EINVAL,
                        "no rule covers "
                                + top
                                + ": give --parity, or see `keelfs pack rule --help`");
                return false;
            }
            pack(session, rules, top);
            return true;
        } catch (FsException e) {
            throw VolumeFiles.naming(top, e);
        }
    }

    private void pack(VolumeSession session, PackRuleSet rules, String top) {
        // The tally accumulates over all volumes, so report only the difference.
        PackTally.RunSummary before = tally.summary();
        session.reportPackRun(() -> tally.summary().since(before).build());
        try (Packer packer = session.packer()) {
            new PackRun(session, packer, rules, tally).pack(top);
        }
        PackRunCounts result = tally.summary().since(before).setFinished(true).build();
        session.reportPackRun(() -> result);
    }

    /** Returns whether there was a rule. A volume that fails does not stop the others. */
    private boolean packAll() throws IOException, InterruptedException {
        boolean hasRules = false;
        for (String volume : volumes()) {
            try (var session = options.ofHost(volume).open(PURPOSE, FileWalk.SETTINGS)) {
                PackRuleSet rules = PackRuleSet.read(session);
                if (!rules.all().isEmpty()
                        && !session.fileSystem().privileges().isUnprivileged()
                        && takeTurn(session, volume)) {
                    hasRules = true;
                    pack(session, rules, "/");
                }
            } catch (FsException e) {
                // The host may have no role in a volume, or lack its password.
                if (ExitCode.of(e) == ExitCode.REFUSED || ExitCode.of(e) == ExitCode.NOT_FOUND) {
                    System.err.println(
                            Printable.of(
                                    "note: volume " + volume + " is left out: " + e.getMessage()));
                } else {
                    tally.fail("volume " + volume + ": " + e.getMessage());
                }
            }
        }
        return hasRules;
    }

    /**
     * Returns the volume in the host's configuration and, on an administrator's host, the other
     * volumes that have a password.
     */
    private Set<String> volumes() throws IOException, InterruptedException {
        var volumes = new LinkedHashSet<String>();
        if (Files.exists(options.paths().client())) {
            volumes.add(ConfigFiles.setting(options.paths().client(), "volume"));
            volumes.remove("");
            try (AdminConnection server = AdminOptions.tryConnect(options.paths())) {
                volumes.addAll(server == null ? List.of() : server.ordinaryVolumes());
            }
        }
        return volumes;
    }

    /**
     * Tries to lock the root directory until the session ends, so that two hosts do not pack the
     * same volume, which is harmless but duplicates work. Applications never see this lock, because
     * the kernel handles fcntl(2) locks on directories locally.
     */
    private static boolean takeTurn(VolumeSession session, String volume) {
        long handle =
                session.fileSystem()
                        .openDirectory(session.call(), InodeId.ROOT, OpenFlags.READ_ONLY)
                        .handle();
        var whole =
                new FileLock(
                        false, FileLock.Type.EXCLUSIVE, 0, Long.MAX_VALUE, session.call().pid());
        try {
            session.fileSystem()
                    .setLock(session.call(), InodeId.ROOT, handle, handle, whole, false);
            return true;
        } catch (FsException e) {
            if (e.errno() != Errno.EAGAIN) {
                throw e;
            }
            System.err.println("note: another host runs the rules of " + Printable.of(volume));
            return false;
        }
    }
}
