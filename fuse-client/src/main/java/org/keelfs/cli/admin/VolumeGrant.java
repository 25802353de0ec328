package org.keelfs.cli.admin;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.RightsCodec;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "grant",
        description = {
            "Gives a user the key of a volume, and prints the token for her `keelfs volume accept`.",
            "An earlier token for this user and volume ends."
        })
final class VolumeGrant implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Parameters(index = "0", paramLabel = "VOLUME", description = "Name of the volume.")
    String volume = "";

    @Parameters(index = "1", paramLabel = "USER", description = "Name of the user.")
    String user = "";

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description = "Also gives her this role: reader, writer or root.")
    @Nullable VolumeRole role;

    @Option(names = "--password-file", paramLabel = "FILE", description = KeyGrant.PASSWORD_FILE)
    @Nullable Path passwordFile;

    @Override
    public Integer call() throws Exception {
        try (var server = admin.connect()) {
            KeyGrant grant = KeyGrant.of(server, volume, admin, passwordFile);
            var request =
                    ChangePeopleRequest.newBuilder()
                            .setAction(PeopleAction.VOLUME_GRANT)
                            .setName(user)
                            .addSlots(grant.slot());
            if (role != null) {
                request.setRole(RightsCodec.encode(role));
            }
            var _ = server.changePeople(request);
            System.err.printf(
                    "%s runs `keelfs volume accept` with this token%s:%n",
                    user, role == null ? ", and needs a role in the volume" : "");
            System.out.println(volume + ":" + grant.secret().getPassword());
        }
        return ExitCode.OK;
    }
}
