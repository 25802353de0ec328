package org.keelfs.cli.users;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.LoginClient;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.host.Wallets;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.crypto.LoginSecret;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.crypto.TypedSecrets;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import org.keelfs.wire.proto.PeopleProto.WalletValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "passwd",
        description = {
            "Changes your own password, and prints a new recovery code. Your other devices"
                    + " are logged out. Unmount first: a mount can lose unsaved changes.",
            "With USER, an administrator resets that user's password and prints a new"
                    + " token. The user is logged out and their wallet of volume keys is lost, so"
                    + " specify the volumes with --volume. Private volumes need the recovery code. A"
                    + " disabled user stays disabled."
        })
final class UserPasswd implements Callable<Integer> {
    @Mixin TokenOptions token = new TokenOptions();

    @Parameters(
            arity = "0..1",
            paramLabel = "USER",
            description = "The user who has lost the password or a device.")
    @Nullable String name;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "File with your present password" + SecretInput.SOURCES)
    @Nullable Path passwordFile;

    @Option(
            names = "--new-password-file",
            paramLabel = "FILE",
            description = "File with your new password" + SecretInput.SOURCES)
    @Nullable Path newPasswordFile;

    @Option(
            names = "--keep-logins",
            description =
                    "Keep all your logins and mounts. Use this only if nobody else knows"
                            + " the old password.")
    boolean keepsLogins;

    @Override
    public Integer call() throws Exception {
        if (name == null
                ? !token.volumes.isEmpty()
                : passwordFile != null || newPasswordFile != null || keepsLogins) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a reset takes USER and --volume; a change of your own password takes the password files");
        }
        if (name != null) {
            token.issue(UserChangeCommand.of(PeopleAction.USER_PASSWD, name));
            return ExitCode.OK;
        }
        var client = new LoginClient(LoginFiles.ofThisUser().address());
        LoginClient.OpenWallet wallet = client.open(passwordFile);
        LoginSecret next = client.secretOf(SecretInput.newLoginPassword(newPasswordFile));
        // Generate a new recovery code, because the old password decrypts the old wallet, which
        // contains the old code.
        byte[] code = OneTimeSecret.random().bytes();
        WalletValue content =
                wallet.content().toBuilder().setRecoveryCode(ByteString.copyFrom(code)).build();
        // Print the code first, because the server's reply can be lost.
        System.err.printf(
                "recovery code: %s%nIt belongs to the new password. Keep it on paper.%n",
                TypedSecrets.format(code));
        if (keepsLogins) {
            client.replace(wallet, next, content);
        } else {
            client.replaceAndLogIn(wallet, next, content, LoginFiles.ofThisUser());
        }
        System.err.println(
                "your password is changed"
                        + (keepsLogins ? "" : "; log in again on your other devices"));
        if (!Wallets.privateSecrets(content).isEmpty()) {
            System.err.println(
                    "If somebody knew the old password, the owner of each of your private volumes runs `keelfs volume rekey VOLUME --new-secret`.");
        }
        return ExitCode.OK;
    }
}
