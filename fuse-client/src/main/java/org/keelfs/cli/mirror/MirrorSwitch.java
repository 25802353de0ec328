package org.keelfs.cli.mirror;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.keelfs.base.FileTrees;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.session.VolumeConnection;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.cli.snapshot.DiffCommand;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.transfer.TreeImport;
import org.keelfs.report.MirrorReport;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.MirrorProto.MirrorWish;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The commands that change the roles of a mirror's sites. */
final class MirrorSwitch {
    private static final DateTimeFormatter UNSENT =
            DateTimeFormatter.ofPattern("'unsent-'uuuu-MM-dd-HHmmss", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private MirrorSwitch() {}

    /**
     * Opens a session of the mirror's own. A switch must work on any administrator's host, also on
     * one that is no client.
     */
    private static void inSession(
            MirrorCommand.MirrorOptions options,
            VolumeConnection site,
            MirrorState state,
            long turn,
            Consumer<VolumeSession> action)
            throws IOException, InterruptedException {
        InstallPaths paths =
                InstallPaths.of(
                        options.files()
                                .directory()
                                .resolve("command-" + ProcessHandle.current().pid()));
        var joined =
                MirrorFiles.Joined.with(
                        MirrorFiles.invite(
                                options.admin,
                                site.server(),
                                options.volume,
                                state.getAccount(),
                                1));
        joined.store(paths);
        try (MirrorSite own = MirrorSite.connect(paths);
                VolumeSession session = own.openForCommand(turn)) {
            action.accept(session);
        } finally {
            FileTrees.delete(paths.conf().resolveSibling(""));
            site.server().revoke(joined.identity().self().commonName(), false);
        }
    }

    /**
     * Makes the live tree of a copy equal to its base.
     *
     * @param rehearses whether the source stays the source
     * @return the state before that, whose turn the next step must name
     */
    static MirrorReply reset(
            MirrorCommand.MirrorOptions options, VolumeConnection site, boolean rehearses)
            throws IOException, InterruptedException {
        var _ = MirrorFiles.password(options.admin, site.server(), options.volume);
        MirrorReply begun =
                MirrorSite.ask(
                        site,
                        request ->
                                request.setForce(
                                        MirrorRequest.Restore.newBuilder()
                                                .setRehearses(rehearses)));
        MirrorState state = begun.getState();
        if (state.getRole() == MirrorRole.MIRROR_RESTORING) {
            try (var _ = new InterruptNotice("run the command again to finish", Duration.ZERO)) {
                inSession(
                        options,
                        site,
                        state,
                        state.getTurn(),
                        session -> {
                            TreeImport tree = MirrorStream.importInto(session, _ -> {});
                            tree.resetTo(state.getBase(), state.getBase());
                            tree.forget();
                        });
            }
        }
        return begun;
    }

    @Command(
            name = "promote",
            description = {
                "At the copy: makes it the source, and the source the copy. Nothing is lost.",
                "The mounts of both sites are read-only afterwards: mount the volume again."
            })
    static final class Promote implements Callable<Integer> {
        @Mixin final MirrorCommand.MirrorOptions options = new MirrorCommand.MirrorOptions();

        @Option(
                names = "--force",
                description =
                        "Do not ask the source, which may be lost. Its changes since the last round are missing.")
        boolean force;

        @Option(
                names = "--rehearse",
                description =
                        "Only allow writes here, until `mirror demote` discards them. The source goes on, and the copy ages.")
        boolean rehearses;

        @Override
        public Integer call() throws Exception {
            if (force && rehearses) {
                throw new CliException(ExitCode.USAGE, "give --force or --rehearse, not both");
            }
            try (VolumeConnection site = options.connect()) {
                if (MirrorSite.read(site).getState().getRole() == MirrorRole.MIRROR_SOURCE
                        && !rehearses) {
                    System.out.println(options.volume + " is the source already");
                } else if (force || rehearses) {
                    restore(site);
                } else {
                    MirrorCommand.wish(
                            site, MirrorWish.WISH_PROMOTE, "; if the source is lost, add --force");
                    System.out.println(
                            options.volume
                                    + " is the source now, and nothing was lost: mount it again to write");
                }
            }
            return ExitCode.OK;
        }

        private void restore(VolumeConnection site) throws IOException, InterruptedException {
            MirrorReply begun = reset(options, site, rehearses);
            MirrorState state = begun.getState();
            if (state.getRole() == MirrorRole.MIRROR_SOURCE) {
                System.out.println(
                        options.volume
                                + " is the source again, with its own files: mount it again to write");
                return;
            }
            var _ =
                    MirrorSite.ask(
                            site,
                            request ->
                                    request.setRestored(
                                            MirrorRequest.InTurn.newBuilder()
                                                    .setTurn(state.getTurn())));
            String holds = MirrorReport.holds(begun.getStatus());
            System.out.println(
                    rehearses
                            ? "%1$s %2$s, and new mounts may write until `keelfs mirror demote %1$s`"
                                    .formatted(options.volume, holds)
                            : "%s is the source now. It %s, and lacks all later changes of %s: mount it again to write.%nThat site can be written until it learns of this, and then becomes read-only"
                                    .formatted(
                                            options.volume, holds, Printable.of(state.getPeer())));
        }
    }

    @Command(
            name = "demote",
            description = {
                "Makes this site the copy again. After a rehearsal, that discards its changes.",
                "After a forced promotion of the other site, it lists the changes that were never sent, and keeps them in a snapshot."
            })
    static final class Demote implements Callable<Integer> {
        @Mixin final MirrorCommand.MirrorOptions options = new MirrorCommand.MirrorOptions();

        @Option(
                names = {"-n", "--dry-run"},
                description = "Only list the changes.")
        boolean dryRun;

        @Override
        public Integer call() throws Exception {
            try (VolumeConnection site = options.connect()) {
                MirrorReply now = MirrorSite.read(site);
                MirrorState state = now.getState();
                boolean keeps = now.getStatus().getSuperseded();
                if (state.getRole() == MirrorRole.MIRROR_COPY) {
                    System.out.println(options.volume + " is the copy already");
                    return ExitCode.OK;
                }
                if (keeps || (dryRun && state.getRole() == MirrorRole.MIRROR_REHEARSAL)) {
                    inSession(
                            options,
                            site,
                            state,
                            0,
                            session -> listAndKeep(session.snapshots(), state.getBase()));
                } else if (dryRun) {
                    throw new CliException(
                            ExitCode.REFUSED,
                            "this is the source, until it learns that the other site was promoted; see keelfs mirror status");
                }
                if (!dryRun) {
                    var _ =
                            MirrorSite.ask(
                                    site,
                                    request ->
                                            request.setDemote(
                                                    MirrorRequest.Nothing.getDefaultInstance()));
                    System.out.println(options.volume + " is the copy again");
                }
            }
            return ExitCode.OK;
        }

        private void listAndKeep(VolumeSnapshots snapshots, String base) {
            SnapshotValue kept =
                    dryRun
                            ? SnapshotValue.getDefaultInstance()
                            : snapshots.create(UNSENT.format(Instant.now())).getSnapshot();
            if (base.isEmpty()) {
                System.out.println("the sites share no snapshot, so all files will be replaced");
            } else {
                snapshots.diff(
                        VolumeSnapshots.named(snapshots.list(false), base).getNumber(),
                        kept.getNumber(),
                        DiffCommand::print);
            }
            if (!dryRun) {
                System.out.println("these changes stay in .snapshots/" + kept.getName());
            }
        }
    }
}
