package org.keelfs.cli.users;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.volume.KeyGrant;
import org.keelfs.crypto.LoginSecret;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.LoginToken;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.WalletValue;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of the commands that print a token for a user. */
final class TokenOptions {
    /** The limit imposed by the request message. */
    private static final int VOLUMES_MAX = 16;

    @Mixin AdminOptions admin = new AdminOptions();

    @Option(
            names = "--volume",
            paramLabel = "VOLUME",
            description = "Puts the key of this volume into the user's wallet; may be repeated.")
    List<String> volumes = new ArrayList<>();

    @Option(
            names = "--volume-password-file",
            paramLabel = "FILE",
            description = KeyGrant.PASSWORD_FILE)
    @Nullable Path volumePasswordFile;

    /** Sends the change with a new token and the keys of the volumes, and prints the token. */
    void issue(ChangePeopleRequest.Builder request) throws Exception {
        if (volumes.size() > VOLUMES_MAX) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a token has at most "
                            + VOLUMES_MAX
                            + " volumes; `keelfs volume grant` gives more");
        }
        var token = OneTimeSecret.random();
        var secret = new LoginSecret(token);
        var wallet = WalletValue.newBuilder();
        try (var server = admin.connect()) {
            for (String volume : new TreeSet<>(volumes)) {
                KeyGrant grant = KeyGrant.of(server, volume, admin, volumePasswordFile);
                request.addSlots(grant.slot());
                wallet.addSecrets(grant.secret());
            }
            request.getTokenBuilder()
                    .setProof(ByteString.copyFrom(secret.proof()))
                    .setWallet(ByteString.copyFrom(secret.encrypt(wallet.build().toByteArray())));
            ChangePeopleReply reply = server.changeUsers(request);
            System.err.printf(
                    "%s runs `keelfs login --token-file -`, and enters this token within 7 days:%n",
                    request.getName());
            System.out.println(
                    LoginToken.of(request.getName(), reply, server.host(), token).encoded());
        }
    }
}
