package org.keelfs.cli.users;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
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
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.crypto.TypedSecrets;
import org.keelfs.wire.proto.PeopleProto.WalletValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "recover",
        description = {
            "Recovers your private volumes after a password reset.",
            "Log in first. The command asks for the recovery code of your earlier password, and for your new password."
        })
final class UserRecover implements Callable<Integer> {
    @Option(
            names = "--code-file",
            paramLabel = "FILE",
            description = "File with the recovery code" + SecretInput.SOURCES)
    @Nullable Path codeFile;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "File with your password" + SecretInput.SOURCES)
    @Nullable Path passwordFile;

    @Override
    public Integer call() throws Exception {
        LoginFiles files = LoginFiles.ofThisUser();
        List<String> names = new ArrayList<>();
        try (var server = AdminConnection.of(files)) {
            OneTimeSecret code =
                    TypedSecrets.parseCode(
                            new String(
                                    SecretInput.read(codeFile, "recovery code").secret(),
                                    StandardCharsets.UTF_8));
            var client = new LoginClient(files.address());
            LoginClient.OpenWallet present = client.open(passwordFile);
            WalletValue wallet = present.content();
            for (var old : client.recovered(present, code).getSecretsList()) {
                // The volume may have been removed, or the user may have received a new secret
                // since.
                ByteString slot = server.readKeys(old.getVolume()).getSlot();
                for (String text : List.of(old.getPassword(), old.getNextPassword())) {
                    if (SlotSecret.parse(text) instanceof SlotSecret secret
                            && secret.open(slot, old.getVolume()) != null) {
                        wallet = Wallets.with(wallet, old.getVolume(), text);
                        names.add(old.getVolume());
                    }
                }
            }
            if (names.isEmpty()) {
                throw new CliException(
                        ExitCode.NOT_FOUND,
                        "the secrets of this recovery code open no volume any more");
            }
            client.replace(present, present.secret(), wallet);
            files.keep(wallet);
        }
        System.err.printf(
                "your wallet has the keys of %s again; from now on keep the recovery code of your new password%n",
                Printable.of(String.join(", ", names)));
        return ExitCode.OK;
    }

    @Command(
            name = "recovery-code",
            description = "Prints the recovery code of your private volumes again.")
    static final class ShowCode implements Callable<Integer> {
        @Option(
                names = "--password-file",
                paramLabel = "FILE",
                description = "File with your password" + SecretInput.SOURCES)
        @Nullable Path passwordFile;

        @Override
        public Integer call() throws Exception {
            WalletValue wallet =
                    new LoginClient(LoginFiles.ofThisUser().address()).open(passwordFile).content();
            System.out.println(TypedSecrets.format(wallet.getRecoveryCode().toByteArray()));
            return ExitCode.OK;
        }
    }
}
