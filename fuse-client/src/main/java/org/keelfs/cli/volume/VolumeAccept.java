package org.keelfs.cli.volume;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.LoginClient;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.host.Wallets;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.PeopleProto.WalletValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "accept",
        description =
                "Puts the key of a volume into your wallet. Your other devices get it at their next login.")
final class VolumeAccept implements Callable<Integer> {
    @Parameters(
            arity = "0..1",
            paramLabel = "TOKEN",
            description = "From `keelfs volume grant`; default: ask for it.")
    @Nullable String token;

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "File with the token" + SecretInput.SOURCES)
    @Nullable Path tokenFile;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "File with your password" + SecretInput.SOURCES)
    @Nullable Path passwordFile;

    @Option(
            names = "--replace",
            description =
                    "Accepts the token even if this device knows another private volume of"
                            + " this name.")
    boolean replaces;

    @Override
    public Integer call() throws Exception {
        LoginFiles files = LoginFiles.ofThisUser();
        var _ = files.validUntil();
        WalletValue.Secret secret = parse(SecretInput.token(token, tokenFile));
        String volume = secret.getVolume();
        SlotSecret ofPrivate = SlotSecret.parse(secret.getPassword());
        try (var server = AdminConnection.of(files)) {
            if (ofPrivate != null) {
                new PrivateVolume(files, server, volume).accept(ofPrivate, replaces, passwordFile);
                return ExitCode.OK;
            }
            requireOpens(secret, VolumeCommand.find(server, volume));
        }
        requireNoOther(files, volume, null, replaces);
        var client = new LoginClient(files.address());
        LoginClient.OpenWallet old = client.open(passwordFile);
        WalletValue wallet = Wallets.with(old.content(), volume, secret.getPassword());
        client.replace(old, old.secret(), wallet);
        files.keep(wallet);
        Files.deleteIfExists(files.seen(volume).file());
        System.err.println(
                "your wallet has the key of the volume " + Printable.of(secret.getVolume()));
        return ExitCode.OK;
    }

    private static WalletValue.Secret parse(String text) {
        int colon = text.lastIndexOf(':');
        if (colon < 1) {
            throw new CliException(
                    ExitCode.USAGE,
                    "this is not a complete token; `keelfs volume grant` prints one");
        }
        return WalletValue.Secret.newBuilder()
                .setVolume(text.substring(0, colon))
                .setPassword(text.substring(colon + 1))
                .build();
    }

    /**
     * Checks that the secret opens the volume, so that a wrong token cannot replace a good secret.
     */
    private static void requireOpens(WalletValue.Secret secret, VolumeInfo volume) {
        try {
            var _ =
                    Keyring.open(
                            volume.getKeyring().toByteArray(),
                            secret.getPasswordBytes().toByteArray());
        } catch (FsException _) {
            throw wrongToken();
        }
    }

    static CliException wrongToken() {
        return new CliException(
                ExitCode.REFUSED,
                "this token is incomplete, is for another user, or was replaced by a later one");
    }

    /**
     * Rejects a token for a volume other than the private volume that this device knows under that
     * name, because it would redirect the user's later writes into somebody else's volume.
     *
     * @param keys the keys that the token opens, or null if its volume has a password
     */
    static void requireNoOther(
            LoginFiles files, String volume, @Nullable PrivateKeys keys, boolean replaces)
            throws IOException {
        boolean other =
                files.seen(volume).knowsAnother(keys)
                        || (keys == null && files.privateSecret(volume) != null);
        if (other && !replaces) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "this token is not for the private volume '%s' that you know; if that one was removed, add --replace"
                            .formatted(Printable.of(volume)));
        }
    }
}
