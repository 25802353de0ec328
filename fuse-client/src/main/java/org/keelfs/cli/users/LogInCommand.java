package org.keelfs.cli.users;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.LoginClient;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.host.Wallets;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.config.SecretText;
import org.keelfs.crypto.TypedSecrets;
import org.keelfs.join.LoginToken;
import org.keelfs.wire.proto.PeopleProto.WalletValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs login}. */
@Command(
        name = "login",
        footer = "%nExample: keelfs login --token-file -",
        description = {
            "Logs you in on this device. The first login sets your password.",
            "`put`, `get`, `ls`, `mount` and `block` then work without options. A login lasts 30 days. Any use in its last 10 days renews it."
        })
public final class LogInCommand implements Callable<Integer> {
    @Parameters(
            arity = "0..1",
            paramLabel = "TOKEN",
            description =
                    "From `keelfs user add`, or the address that `keelfs whoami` prints;"
                            + " default: the address of the last login on this device.")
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
            names = "--with-password",
            description =
                    "For a token that was already used: take only its address, and log in"
                            + " with the password.")
    boolean withPassword;

    @Option(
            names = "--generate-password",
            description = "The first login generates your password, and prints it.")
    boolean generate;

    @Override
    public Integer call() throws Exception {
        LoginFiles files = LoginFiles.ofThisUser();
        LoginToken given =
                token == null && tokenFile == null
                        ? files.address()
                        : LoginToken.decode(SecretInput.token(token, tokenFile));
        boolean first = given.hasSecret() && !withPassword;
        if (generate && (!first || passwordFile != null)) {
            throw new CliException(
                    ExitCode.USAGE, "--generate-password needs a new token, and no password file");
        }
        files.prepare();
        var client = new LoginClient(given);
        if (first) {
            LoginClient.OpenWallet ofToken = client.openWithToken();
            byte[] password =
                    generate
                            ? SecretInput.generatedPassword()
                            : SecretInput.newLoginPassword(passwordFile);
            WalletValue wallet =
                    Wallets.first(
                            ofToken.content(),
                            files.privateSecrets(given.user(), ofToken.authority()));
            client.logIn(ofToken, client.secretOf(password), wallet, files);
            System.err.printf(
                    "recovery code: %s%nKeep it on paper. If you lose your password, only this code opens your private volumes.%n",
                    TypedSecrets.format(wallet.getRecoveryCode().toByteArray()));
        } else {
            SecretText password = SecretInput.read(passwordFile, "password");
            saveOwnSecrets(client, client.logIn(password, files), files);
        }
        List<String> volumes = files.volumes();
        System.err.printf(
                "logged in as %s, with %s%n",
                given.user(),
                volumes.isEmpty()
                        ? "no key of a volume yet"
                        : "the keys of " + Printable.of(String.join(", ", volumes)));
        return ExitCode.OK;
    }

    /**
     * Adds to the wallet the secrets of private volumes that only this device has. After a password
     * reset, the device may hold the last copy, which a logout would delete. An outdated secret is
     * not added, because it would replace the correct one on the user's other devices.
     */
    private static void saveOwnSecrets(
            LoginClient client, LoginClient.OpenWallet present, LoginFiles files)
            throws IOException, InterruptedException {
        var missing =
                new TreeMap<>(files.privateSecrets(client.token().user(), present.authority()));
        missing.keySet().removeAll(Wallets.privateSecrets(present.content()).keySet());
        if (missing.isEmpty()) {
            return;
        }
        WalletValue wallet = present.content();
        try (var server = AdminConnection.of(files)) {
            for (var own : missing.entrySet()) {
                if (own.getValue().open(server.readKeys(own.getKey()).getSlot(), own.getKey())
                        != null) {
                    wallet = Wallets.with(wallet, own.getKey(), own.getValue().text());
                }
            }
        }
        if (!wallet.equals(present.content())) {
            client.replace(present, present.secret(), wallet);
        }
    }
}
