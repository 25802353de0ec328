package org.keelfs.cli.volume;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.join.LoginToken;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "grant",
        description = {
            "Gives a user the key of a volume, and prints the token for `keelfs volume accept`.",
            "Any earlier token for this user and volume becomes invalid.",
            "The owner of a private volume runs this while logged in; the default role is then writer, and an existing member keeps the same token. A member can grant to an owner who has lost the key."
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
            description = "Also gives the user this role: reader, writer or root.")
    @Nullable VolumeRole role;

    @Option(names = "--password-file", paramLabel = "FILE", description = KeyGrant.PASSWORD_FILE)
    @Nullable Path passwordFile;

    @Override
    public Integer call() throws Exception {
        LoginFiles login = LoginFiles.ofThisUser();
        if (admin.isLoggedInUser()
                || (!admin.isGiven()
                        && login.isLoggedIn()
                        && login.privateSecret(volume) != null)) {
            return grantPrivate();
        }
        try (var server = admin.connectAsAdminOrUser()) {
            KeyGrant grant = KeyGrant.of(server, volume, admin, passwordFile);
            var request =
                    ChangePeopleRequest.newBuilder()
                            .setAction(PeopleAction.VOLUME_GRANT)
                            .setName(user)
                            .addSlots(grant.slot());
            if (role != null) {
                request.setRole(PrivilegesCodec.encode(role));
            }
            var _ = server.changeUsers(request);
            System.err.printf(
                    "%s runs `keelfs volume accept`, and enters this token%s:%n",
                    user, role == null ? ", and needs a role in the volume" : "");
            System.out.println(volume + ":" + grant.secret().getPassword());
        }
        return ExitCode.OK;
    }

    private int grantPrivate() throws IOException, InterruptedException {
        if (passwordFile != null || role == VolumeRole.ROOT) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a private volume takes no --password-file, and its roles are reader and writer");
        }
        if (!user.matches(LoginToken.NAMES)) {
            throw new CliException(
                    ExitCode.NOT_FOUND, "there is no user '" + Printable.of(user) + "'");
        }
        SlotSecret secret;
        try (var shared = PrivateVolume.of(volume)) {
            ReadKeysReply present = shared.read();
            if (!user.equals(present.getOwner())) {
                SlotChange change = shared.begin(present);
                secret = change.grant(user, role == null ? null : PrivilegesCodec.encode(role));
                shared.commit(change);
                System.err.printf(
                        "Modes and ACLs count too: `keelfs access grant / %s read|write --volume %s` opens all files to this user.%n",
                        user, volume);
            } else if (shared.isOwner(present)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "you own this volume; your other devices get its key at their next login");
            } else {
                secret = shared.offer(present);
            }
        }
        System.err.printf(
                "%s runs `keelfs volume accept`, and enters this token. Send it over a private channel:%n",
                user);
        System.out.println(volume + ":" + secret.text());
        return ExitCode.OK;
    }
}
