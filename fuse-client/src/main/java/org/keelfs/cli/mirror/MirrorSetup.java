package org.keelfs.cli.mirror;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FileTrees;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.host.SystemdServices;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.cli.session.VolumeConnection;
import org.keelfs.cli.volume.VolumeCommand;
import org.keelfs.join.JoinToken;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorSettings;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that begin and end a mirror. */
final class MirrorSetup {
    private static final int TOKEN_MINUTES = 60;

    private MirrorSetup() {}

    private static String unitOf(String volume) {
        return "keelfs-mirror@" + volume + ".service";
    }

    private static boolean hasSystemd(AdminOptions admin) {
        return !admin.isGiven()
                && Files.isDirectory(Path.of("/run/systemd/system"))
                && Files.exists(Path.of("/usr/lib/systemd/system", unitOf("")));
    }

    @Command(
            name = "invite",
            description = {
                "At the second site: makes an empty volume a read-only copy, and prints a token for `mirror add`. Creates the volume if it is missing.",
                "The token works once, within an hour, and carries the volume's password."
            })
    static final class InviteSource implements Callable<Integer> {
        @Mixin final MirrorCommand.MirrorOptions options = new MirrorCommand.MirrorOptions();

        @Override
        public Integer call() throws Exception {
            try (VolumeConnection site = options.connect()) {
                VolumeCommand.createIfMissing(options.admin, site.server(), options.volume);
                var _ = MirrorFiles.password(options.admin, site.server(), options.volume);
                var start =
                        MirrorRequest.Start.newBuilder().setAccount("mirror-" + UUID.randomUUID());
                String account =
                        MirrorSite.ask(site, request -> request.setStart(start))
                                .getState()
                                .getAccount();
                JoinToken token =
                        MirrorFiles.invite(
                                options.admin,
                                site.server(),
                                options.volume,
                                account,
                                TOKEN_MINUTES);
                System.err.println(
                        "At the source, on a host with a metadata server, run `keelfs mirror add` and enter this within an hour:");
                System.out.println(token.encoded());
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "add",
            footer = "%nExample: keelfs mirror add --every 2m --max-age 5m",
            description = {
                "At the source: begins to copy a volume to the site that has printed the token, from this host.",
                "With a new token, it changes the settings, or lets another host stand by."
            })
    static final class AddCopy implements Callable<Integer> {
        private static final Duration EVERY = Duration.ofMinutes(2);

        /** The limits of the protocol. */
        private static final int EXCLUDED_MAX = 32;

        private static final int PATH_BYTES_MAX = 1024;

        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(
                arity = "0..1",
                paramLabel = "TOKEN",
                description = "From `mirror invite`; default: ask for it.")
        @Nullable String token;

        @Option(
                names = "--token-file",
                paramLabel = "FILE",
                description = "File with the token" + SecretInput.SOURCES)
        @Nullable Path tokenFile;

        @Option(
                names = "--volume",
                paramLabel = "VOLUME",
                description = "The volume to copy; default: the one that has the name of the copy.")
        @Nullable String volume;

        @Option(
                names = "--every",
                paramLabel = "TIME",
                converter = UnitOptions.Time.class,
                description = "Time between the starts of two rounds; default: 2m.")
        @Nullable Duration every;

        @Option(
                names = "--max-age",
                paramLabel = "TIME",
                converter = UnitOptions.Time.class,
                description =
                        "Both sites raise an alert if the copy is older; default: 5m, or 2.5 times --every if that is more.")
        @Nullable Duration maxAge;

        @Option(
                names = "--rate",
                paramLabel = "SIZE",
                converter = UnitOptions.Rate.class,
                description =
                        "Send at most so many bytes a second, such as 50M; default: no limit.")
        long rate;

        @Option(
                names = "--exclude",
                paramLabel = "PATH",
                description = "Leave out this directory of the volume; may be repeated.")
        List<String> excluded = new ArrayList<>();

        @Override
        public Integer call() throws Exception {
            var _ = settings(MirrorSettings.getDefaultInstance());
            JoinToken invitation = decode(SecretInput.token(token, tokenFile));
            try (AdminConnection server = admin.connect()) {
                // What can fail here comes first, because the token works only once.
                var _ =
                        volume == null
                                ? server.status()
                                : MirrorFiles.password(admin, server, volume);
                if (PeerIdentity.fingerprintOf(TlsIdentity.readCertificate(admin.load().ca()))
                        .equals(invitation.authority())) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "this token is of this cluster: run `keelfs mirror add` at the other site");
                }
                var there = MirrorFiles.Joined.with(invitation);
                String name = volume == null ? there.admitted().reply().getVolume() : volume;
                if (!server.ordinaryVolumes().contains(name)) {
                    throw new CliException(
                            ExitCode.NOT_FOUND,
                            "the copy is named '"
                                    + name
                                    + "', but this cluster has no such volume: add --volume, with a new token");
                }
                var _ = MirrorFiles.password(admin, server, name);
                String account = there.identity().self().account();
                var site = new VolumeConnection(server, name);
                var start =
                        MirrorRequest.Start.newBuilder()
                                .setAccount(account)
                                .setSettings(
                                        settings(MirrorSite.read(site).getState().getSettings()))
                                .setPair(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE));
                var _ = MirrorSite.ask(site, request -> request.setStart(start));
                MirrorFiles files = MirrorFiles.of(admin.paths(), name);
                MirrorFiles.Joined.with(MirrorFiles.invite(admin, server, name, account, 1))
                        .store(files.here());
                there.store(files.there());
                run(name);
            }
            return ExitCode.OK;
        }

        private static JoinToken decode(String text) {
            try {
                return JoinToken.decode(text.replaceAll("\\s", ""));
            } catch (FsException _) {
                throw new CliException(
                        ExitCode.USAGE,
                        "this is not a complete token; `keelfs mirror invite` prints one");
            }
        }

        /**
         * @param kept the values of omitted options; all zero for a new mirror
         */
        private MirrorSettings settings(MirrorSettings kept) {
            long everyMs = kept.getEveryMs() == 0 ? EVERY.toMillis() : kept.getEveryMs();
            everyMs = every == null ? everyMs : every.toMillis();
            long maxAgeMs =
                    kept.getMaxAgeMs() > everyMs
                            ? kept.getMaxAgeMs()
                            : Math.max(Duration.ofMinutes(5).toMillis(), everyMs * 5 / 2);
            maxAgeMs = maxAge == null ? maxAgeMs : maxAge.toMillis();
            if (everyMs < 1_000 || maxAgeMs <= everyMs) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--every takes at least 1s, and --max-age must be longer than that");
            }
            var settings =
                    MirrorSettings.newBuilder()
                            .setEveryMs(everyMs)
                            .setMaxAgeMs(maxAgeMs)
                            .setBytesPerSecond(rate == 0 ? kept.getBytesPerSecond() : rate)
                            .addAllExcluded(excluded)
                            .build();
            if (excluded.size() > EXCLUDED_MAX
                    || MirrorRounds.excluded(settings).stream()
                            .anyMatch(
                                    path ->
                                            path.isTop()
                                                    || path.raw().length() >= PATH_BYTES_MAX)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--exclude takes up to "
                                + EXCLUDED_MAX
                                + " directories below the root of the volume");
            }
            return settings;
        }

        private void run(String name) throws IOException, InterruptedException {
            if (hasSystemd(admin)) {
                var _ = SystemdServices.command("systemctl", "enable", unitOf(name));
                var _ = SystemdServices.command("systemctl", "restart", unitOf(name));
                System.err.println(
                        "the mirror runs as " + unitOf(name) + "; see keelfs mirror status");
            } else {
                System.err.println(
                        "the mirror is set up; without the package's systemd unit, keep `keelfs mirror run "
                                + name
                                + "` running");
            }
        }
    }

    @Command(
            name = "remove",
            description =
                    "Ends a mirror at this site, and revokes its certificates. A copy becomes an ordinary volume with its last complete state. Run it at both sites.")
    static final class RemoveMirror implements Callable<Integer> {
        @Mixin final MirrorCommand.MirrorOptions options = new MirrorCommand.MirrorOptions();

        @Override
        public Integer call() throws Exception {
            Path files = options.files().directory();
            try (VolumeConnection site = options.connect()) {
                MirrorState state = MirrorSite.read(site).getState();
                boolean isRestoring = state.getRole() == MirrorRole.MIRROR_RESTORING;
                if ((isRestoring || state.getRole() == MirrorRole.MIRROR_COPY)
                        && !state.getBase().isEmpty()) {
                    state =
                            MirrorSwitch.reset(options, site, !isRestoring || state.getRehearses())
                                    .getState();
                }
                var turn = MirrorRequest.InTurn.newBuilder().setTurn(state.getTurn());
                // Also without a mirror, because an earlier run may have ended after this call.
                List<String> agents =
                        MirrorSite.ask(site, request -> request.setRemove(turn)).getAgentsList();
                for (String name : agents) {
                    site.server().revoke(name, false);
                }
                if (state.getRole() == MirrorRole.MIRROR_NONE
                        && agents.isEmpty()
                        && Files.notExists(files)) {
                    throw new CliException(
                            ExitCode.NOT_FOUND,
                            "the volume '" + options.volume + "' has no mirror");
                }
            }
            if (Files.exists(files)) {
                if (hasSystemd(options.admin)) {
                    var _ =
                            SystemdServices.command(
                                    "systemctl", "disable", "--now", unitOf(options.volume));
                }
                FileTrees.delete(files);
            }
            System.err.println(options.volume + " is an ordinary volume at this site");
            return ExitCode.OK;
        }
    }
}
