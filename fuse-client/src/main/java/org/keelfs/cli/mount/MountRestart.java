package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.base.Release;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.RestartState;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.process.DaemonProcess;

/**
 * Implements {@code keelfs mount --restart}: asks the process of a mount to restart, and follows
 * its progress. The restart continues if this command is interrupted.
 */
final class MountRestart {
    private static final Duration POLL = Duration.ofMillis(50);

    /** Progress is shown only for a restart that takes longer than this. */
    private static final Duration QUIET = Duration.ofSeconds(5);

    /** The exit code with which a shell reports SIGINT. */
    private static final int INTERRUPTED = 130;

    /** The output of {@code --json}. */
    record Result(
            String directory,
            long pid,
            String version,
            long previousPid,
            String previousVersion,
            long pausedMs) {}

    private MountRestart() {}

    /** Returns the exit code. */
    static int run(Path mountPoint, boolean asJson) throws IOException {
        if (!isMounted(mountPoint)) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "%s is not a mount point; did you mean %s?"
                            .formatted(mountPoint, MountTable.mountOf(mountPoint)));
        }
        RestartState before = ask(mountPoint, MountInspector.RESTART);
        DaemonProcess.onStop(
                () -> {
                    System.err.println("keelfs mount: interrupted; the restart continues");
                    Runtime.getRuntime().halt(INTERRUPTED);
                });
        RestartState now = before;
        long beganNs = System.nanoTime();
        String shown = "";
        while (now.pid() == before.pid() && !now.step().isEmpty()) {
            if (System.nanoTime() - beganNs > QUIET.toNanos() && !now.step().equals(shown)) {
                shown = now.step();
                System.err.println(shown);
            }
            Poll.pause(POLL);
            now = ask(mountPoint, MountInspector.RESTART_STATE);
        }
        if (now.pid() == before.pid()) {
            throw new CliException(
                    Release.awaitsUpgrade(now.failure()) ? ExitCode.UNREACHABLE : ExitCode.FAILURE,
                    "%s was not restarted: %s".formatted(mountPoint, Printable.of(now.failure())));
        }
        if (now.crashes() != before.crashes()) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "the mount at %s crashed during the restart, and process %d has taken over; see its log"
                            .formatted(mountPoint, now.pid()));
        }
        var result =
                new Result(
                        mountPoint.toString(),
                        now.pid(),
                        now.version(),
                        before.pid(),
                        before.version(),
                        now.pausedMs());
        if (asJson) {
            JsonOutput.print(result);
        } else {
            System.out.printf(
                    "restarted %s: process %d runs version %s; applications paused for %d ms%n",
                    mountPoint, now.pid(), Printable.of(now.version()), now.pausedMs());
        }
        return ExitCode.OK;
    }

    private static boolean isMounted(Path mountPoint) throws IOException {
        return MountTable.isKeelfs(MountTable.typeAt(mountPoint).orElse(""));
    }

    private static RestartState ask(Path mountPoint, String question) throws IOException {
        try {
            return RestartState.parse(MountQuestions.ask(mountPoint, question));
        } catch (FsException e) {
            if (!isMounted(mountPoint)) {
                throw new CliException(ExitCode.FAILURE, mountPoint + " has been unmounted");
            }
            throw switch (e.errno()) {
                case EACCES, EPERM ->
                        new CliException(
                                ExitCode.REFUSED,
                                "only the user who has mounted "
                                        + mountPoint
                                        + " may restart it, and not from a container");
                case ENOTCONN ->
                        new CliException(
                                ExitCode.FAILURE,
                                "the mount at " + mountPoint + " has ended; mount it again");
                default -> e;
            };
        }
    }
}
