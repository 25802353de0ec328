package org.keelfs.cli.mirror;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.VolumeConnection;
import org.keelfs.report.MirrorReport;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorWish;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs mirror}. */
@Command(
        name = "mirror",
        footer = "%nExample: keelfs mirror invite main",
        description = "Keeps a copy of a volume in another cluster, and switches between the two.",
        subcommands = {
            MirrorSetup.InviteSource.class,
            MirrorSetup.AddCopy.class,
            MirrorCommand.ShowMirrors.class,
            MirrorCommand.VerifyCopy.class,
            MirrorSwitch.Promote.class,
            MirrorSwitch.Demote.class,
            MirrorSetup.RemoveMirror.class,
            MirrorCommand.RunMirror.class
        })
public final class MirrorCommand {
    /** How long a command may take to withdraw its wish after Ctrl-C. */
    private static final Duration CANCELLING = Duration.ofSeconds(5);

    /** The cluster and the volume of a command. */
    static final class MirrorOptions {
        @Mixin final AdminOptions admin = new AdminOptions();

        @Parameters(paramLabel = "VOLUME", description = "Name of the volume at this site.")
        String volume = "";

        VolumeConnection connect() throws Exception {
            var _ = files();
            return new VolumeConnection(admin.connect(), volume);
        }

        MirrorFiles files() {
            return MirrorFiles.of(admin.paths(), volume);
        }
    }

    /** Asks the mirror process for a step, and waits. Throws if the step fails. */
    static void wish(VolumeConnection site, MirrorWish wish, String ifSilent) {
        MirrorReply now = MirrorSite.read(site);
        if (now.getStatus().getSilentMs() == 0
                || now.getState().getRole() == MirrorRole.MIRROR_NONE) {
            try (var _ =
                    new InterruptNotice(
                            wish == MirrorWish.WISH_VERIFY
                                    ? "the verification is given up"
                                    : "the switch is given up, unless it has just ended; see keelfs mirror status, and mount the source again if it is read-only",
                            CANCELLING)) {
                now = MirrorSite.ask(site, request -> request.setWish(wish));
                while (now.getState().getWish() == wish) {
                    Poll.pause(Poll.INTERVAL);
                    now =
                            InterruptNotice.isEnding() || now.getStatus().getSilentMs() != 0
                                    ? MirrorSite.ask(
                                            site, request -> request.setWish(MirrorWish.WISH_NONE))
                                    : MirrorSite.read(site);
                }
            }
            if (now.getState().getGranted() == wish) {
                return;
            }
        }
        if (now.getStatus().getSilentMs() != 0) {
            throw new CliException(
                    ExitCode.UNREACHABLE, "no `keelfs mirror run` reaches this site" + ifSilent);
        }
        throw new CliException(
                wish == MirrorWish.WISH_VERIFY ? ExitCode.UNHEALTHY : ExitCode.FAILURE,
                now.getState().getVerdict());
    }

    @Command(
            name = "status",
            description =
                    "Shows the age of each copy. Exits with 8 if one is too old, or needs attention.")
    static final class ShowMirrors implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();
        @Mixin final JsonOption json = new JsonOption();

        @Parameters(arity = "0..1", paramLabel = "VOLUME", description = "Only this volume.")
        @Nullable String volume;

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                List<MirrorReport> all =
                        MirrorReport.of(server.status()).stream()
                                .filter(each -> volume == null || each.volume().equals(volume))
                                .toList();
                if (volume != null && all.isEmpty()) {
                    throw new CliException(
                            ExitCode.NOT_FOUND, "the volume '" + volume + "' has no mirror");
                }
                if (json.isSet()) {
                    JsonOutput.print(all);
                } else if (all.isEmpty()) {
                    System.err.println("no volume has a mirror");
                } else {
                    all.forEach(each -> System.out.println(each.summary()));
                }
                return all.stream().allMatch(MirrorReport::healthy)
                        ? ExitCode.OK
                        : ExitCode.UNHEALTHY;
            }
        }
    }

    @Command(
            name = "verify",
            description =
                    "Reads the last complete snapshot at both sites, and exits with 8 if they differ.")
    static final class VerifyCopy implements Callable<Integer> {
        @Mixin final MirrorOptions options = new MirrorOptions();

        @Override
        public Integer call() throws Exception {
            try (VolumeConnection site = options.connect()) {
                wish(site, MirrorWish.WISH_VERIFY, "");
                System.out.println("the copy is equal to its source");
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "run",
            description =
                    "Runs a mirror that `mirror add` has set up on this host, until Ctrl-C. systemd does this as keelfs-mirror@VOLUME.")
    static final class RunMirror implements Callable<Integer> {
        @Mixin final MirrorOptions options = new MirrorOptions();

        @Override
        public Integer call() throws IOException {
            MirrorFiles files = options.files();
            if (Files.notExists(files.there().client())) {
                throw new CliException(
                        ExitCode.NOT_FOUND,
                        "no mirror of '"
                                + options.volume
                                + "' is set up on this host; see keelfs mirror add");
            }
            try (var lock =
                    FileChannel.open(
                            files.directory().resolve("lock"),
                            StandardOpenOption.CREATE,
                            StandardOpenOption.WRITE)) {
                if (lock.tryLock() == null) {
                    throw new CliException(
                            ExitCode.IN_USE, "another process of this host runs this mirror");
                }
                // A failed round abandons its sessions, whose warnings would bury the line with the
                // cause.
                if (LoggerFactory.getLogger("org.keelfs.client") instanceof Logger client
                        && !client.isDebugEnabled()) {
                    client.setLevel(Level.OFF);
                }
                var agent = new MirrorAgent(files);
                // Otherwise both sites would keep its sessions, as those of an absent mount.
                Runtime.getRuntime().addShutdownHook(new Thread(agent::cancel));
                agent.run();
            }
            return ExitCode.OK;
        }
    }
}
