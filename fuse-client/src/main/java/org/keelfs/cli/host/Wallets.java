package org.keelfs.cli.host;

import com.google.protobuf.ByteString;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.proto.MetadataProto.RecoveryCopy;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/**
 * Functions that inspect and update a user's wallet, which holds the secrets of the user's volumes.
 * Stateless.
 */
public final class Wallets {
    private Wallets() {}

    /**
     * Returns a copy of the wallet in which this secret replaces any other secret of the volume.
     */
    public static WalletValue with(WalletValue wallet, String volume, String secret) {
        var next = wallet.toBuilder().clearSecrets();
        next.addSecretsBuilder().setVolume(volume).setPassword(secret);
        wallet.getSecretsList().stream()
                .filter(each -> !each.getVolume().equals(volume))
                .forEach(next::addSecrets);
        return next.build();
    }

    /** Returns the secrets of private volumes, by volume name. */
    public static Map<String, SlotSecret> privateSecrets(WalletValue wallet) {
        var found = new TreeMap<String, SlotSecret>();
        for (WalletValue.Secret each : wallet.getSecretsList()) {
            SlotSecret secret = SlotSecret.parse(each.getPassword());
            if (secret != null) {
                found.put(each.getVolume(), secret);
            }
        }
        return found;
    }

    /**
     * Builds the wallet for a first login, with a new recovery code. Only the secrets of ordinary
     * volumes are taken from the token's wallet, because the administrator knows everything in it.
     *
     * @param own the secrets of private volumes that the user's device still has
     */
    public static WalletValue first(WalletValue ofToken, Map<String, SlotSecret> own) {
        var wallet =
                WalletValue.newBuilder()
                        .setRecoveryCode(ByteString.copyFrom(OneTimeSecret.random().bytes()));
        ofToken.getSecretsList().stream()
                .filter(
                        each ->
                                SlotSecret.parse(each.getPassword()) == null
                                        && !own.containsKey(each.getVolume()))
                .forEach(wallet::addSecrets);
        own.forEach(
                (volume, secret) ->
                        wallet.addSecretsBuilder().setVolume(volume).setPassword(secret.text()));
        return wallet.build();
    }

    /**
     * Returns the copy of the private volumes' secrets that the user's recovery code decrypts, or
     * null if the wallet has no private volume.
     */
    static @Nullable RecoveryCopy copyOf(WalletValue wallet) {
        var copy = WalletValue.newBuilder();
        wallet.getSecretsList().stream()
                .filter(each -> SlotSecret.parse(each.getPassword()) != null)
                .forEach(copy::addSecrets);
        if (copy.getSecretsCount() == 0) {
            return null;
        }
        var code = new OneTimeSecret(wallet.getRecoveryCode().toByteArray());
        return RecoveryCopy.newBuilder()
                .setId(ByteString.copyFrom(code.proof()))
                .setWallet(ByteString.copyFrom(code.encrypt(copy.build().toByteArray())))
                .build();
    }
}
