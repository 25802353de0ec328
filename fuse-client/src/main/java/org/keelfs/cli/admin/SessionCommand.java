package org.keelfs.cli.admin;

import java.time.Duration;
import java.util.concurrent.Callable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.ClusterReport;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs session}. */
@Command(
        name = "session",
        footer = "%nExample: keelfs session evict 7",
        description = "Lists mount sessions, and evicts those of hosts that will not return.",
        subcommands = {SessionCommand.ListSessions.class, SessionCommand.EvictSession.class})
public final class SessionCommand {
    @Command(name = "list", description = "Lists up to 256 sessions, the suspended ones first.")
    static final class ListSessions implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                var mounts = ClusterReport.mounts(server.status());
                if (json.isSet()) {
                    JsonOutput.print(mounts);
                    return ExitCode.OK;
                }
                var table =
                        new Table()
                                .left("ID", "MOUNT", "VOLUME", "STATE")
                                .right("LAST SEEN", "CONFLICTS");
                for (var mount : mounts) {
                    table.add(
                            mount.session(),
                            Printable.of(mount.mount()),
                            mount.volume(),
                            mount.suspended() ? "suspended" : "open",
                            Units.time(Duration.ofSeconds((long) mount.silentSeconds())),
                            mount.conflicts());
                }
                table.print();
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "evict",
            description = {
                "Ends the session of an unreachable host, releasing its locks and unlinked files.",
                "If the host does return, its dirty data is saved in lost+found."
            })
    static final class EvictSession implements Callable<Integer> {
        /** Together the attempts last longer than the default lease term plus its margin. */
        private static final int ATTEMPTS_MAX = 4;

        private static final int PAUSE_S = 5;

        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(paramLabel = "ID", description = "ID of the session in `session list`.")
        long id;

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                var reply = server.evictSession(id);
                boolean existed = reply.getErrno() == Errno.EBUSY.number();
                if (existed) {
                    System.err.println(
                            "waiting up to 15 s to see whether session " + id + " is unreachable");
                }
                for (int attempt = 1;
                        attempt < ATTEMPTS_MAX && reply.getErrno() == Errno.EBUSY.number();
                        attempt++) {
                    Poll.pause(Duration.ofSeconds(PAUSE_S));
                    reply = server.evictSession(id);
                }
                if (reply.getErrno() != 0
                        && !(existed && reply.getErrno() == Errno.ENOENT.number())) {
                    throw new FsException(Errno.of(reply.getErrno()), reply.getMessage());
                }
            }
            System.out.println("session " + id + " has ended");
            return ExitCode.OK;
        }
    }
}
