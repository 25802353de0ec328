package org.keelfs.cli.volume;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.GeneratedPassword;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.wire.proto.PeopleProto.KeySlot;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/**
 * The key of a volume, encrypted for one user.
 *
 * @param slot the encrypted key, which the metadata server stores
 * @param secret the secret that decrypts the slot, which goes into the user's wallet
 */
public record KeyGrant(KeySlot slot, WalletValue.Secret secret) {
    /** The description of the option that names the volume's password. */
    public static final String PASSWORD_FILE =
            "Holds the password of the volume; default: the file that KEELFS_PASSWORD_FILE names, else secret/volume-NAME.pass or secret/volume.pass in DIR.";

    /**
     * Encrypts the key of a volume under a new secret. The volume's password stays on this host.
     */
    public static KeyGrant of(
            AdminConnection server, String volume, AdminOptions admin, @Nullable Path passwordFile)
            throws IOException, InterruptedException {
        byte[] password =
                VolumeCommand.password(
                        server,
                        volume,
                        passwordFile == null
                                ? SecretFile.passwordOf(
                                        PasswordFile.defaultFile(admin.paths()), volume)
                                : passwordFile);
        MasterKey key =
                Keyring.open(
                        VolumeCommand.find(server, volume).getKeyring().toByteArray(), password);
        String secret = GeneratedPassword.random();
        byte[] keyring = Keyring.encrypt(key, secret.getBytes(StandardCharsets.US_ASCII));
        return new KeyGrant(
                KeySlot.newBuilder()
                        .setVolume(volume)
                        .setKeyring(ByteString.copyFrom(keyring))
                        .build(),
                WalletValue.Secret.newBuilder().setVolume(volume).setPassword(secret).build());
    }
}
