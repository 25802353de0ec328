package org.keelfs.cli.users;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "add",
        footer = "%nExample: keelfs user add alice --volume main",
        description =
                "Adds a user with a primary group of the same name, and prints the token for the first login.")
final class UserAdd implements Callable<Integer> {
    @Mixin TokenOptions token = new TokenOptions();

    @Parameters(index = "0", paramLabel = "USER", description = "Name of the user.")
    String name = "";

    @Option(
            names = "--uid",
            paramLabel = "UID",
            description =
                    "Also the gid of the primary group; default: the next unused id from 70000.")
    @Nullable String uid;

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description =
                    "The user's role in the volumes given with --volume: reader, writer or"
                            + " root; default: writer.")
    @Nullable VolumeRole role;

    @Override
    public Integer call() throws Exception {
        var request = UserChangeCommand.of(PeopleAction.USER_ADD, name);
        if (!token.volumes.isEmpty()) {
            request.setRole(PrivilegesCodec.encode(role == null ? VolumeRole.WRITER : role));
        } else if (role != null) {
            throw new CliException(ExitCode.USAGE, "--role needs --volume");
        }
        token.issue(uid == null ? request : request.setId(UserChangeCommand.id(uid)));
        return ExitCode.OK;
    }
}
