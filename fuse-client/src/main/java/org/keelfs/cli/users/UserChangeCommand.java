package org.keelfs.cli.users;

import java.util.concurrent.Callable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Mixin;

/**
 * Base class of commands that send one change of users, groups, roles or hosts to the metadata
 * server.
 */
abstract class UserChangeCommand implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    /** Help text for commands that revoke a permission. */
    static final String LOSS =
            "Mounts that lose a permission are evicted, and lose their unsynced changes.";

    /** Help text for commands that may leave some permissions. */
    static final String NARROWING =
            "Mounts that lose a permission first store their changes, for up to 10 s.";

    static ChangePeopleRequest.Builder of(PeopleAction action, String name) {
        return ChangePeopleRequest.newBuilder().setAction(action).setName(name);
    }

    /** Reads the value of --uid or --gid. */
    static int id(String text) {
        try {
            return Integer.parseUnsignedInt(text);
        } catch (NumberFormatException _) {
            throw new CliException(ExitCode.USAGE, "'" + text + "' is not a uid or gid");
        }
    }

    abstract ChangePeopleRequest.Builder request();

    @Override
    public Integer call() throws Exception {
        ChangePeopleRequest.Builder request = request();
        try (var server = admin.connect()) {
            var _ = server.changeUsers(request);
        }
        return ExitCode.OK;
    }
}
