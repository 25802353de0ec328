package org.keelfs.cli.people;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.LoginClient;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "passwd",
        description = {
            "Changes your own password. Your logins go on.",
            "With USER, an administrator resets her password and prints a new token. Her logins end, and her wallet is lost: name her volumes with --volume. Her private volumes need her recovery code. A disabled user stays disabled."
        })
final class UserPasswd implements Callable<Integer> {
    @Mixin TokenOptions token = new TokenOptions();

    @Parameters(
            arity = "0..1",
            paramLabel = "USER",
            description = "The user who has lost her password or a device.")
    @Nullable String name;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "Has your present password" + SecretInput.SOURCES)
    @Nullable Path passwordFile;

    @Option(
            names = "--new-password-file",
            paramLabel = "FILE",
            description = "Has your new password" + SecretInput.SOURCES)
    @Nullable Path newPasswordFile;

    @Override
    public Integer call() throws Exception {
        if (name == null
                ? !token.volumes.isEmpty()
                : passwordFile != null || newPasswordFile != null) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a reset takes USER and --volume; a change of your own password takes the password files");
        }
        if (name != null) {
            token.issue(PeopleChange.of(PeopleAction.USER_PASSWD, name));
            return ExitCode.OK;
        }
        var client = new LoginClient(LoginFiles.ofThisUser().address());
        LoginClient.OpenWallet wallet = client.open(passwordFile);
        client.replace(
                wallet,
                client.secretOf(SecretInput.newLoginPassword(newPasswordFile)),
                wallet.content());
        System.err.println("your password is changed");
        return ExitCode.OK;
    }
}
