package org.keelfs.cli.host;

import com.google.protobuf.ByteString;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.proto.MetadataProto.RecoveryCopy;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/** Changes of a person's wallet. Stateless. */
public final class Wallets {
    private Wallets() {}

    /** The wallet with this secret in the place of any other one of the volume. */
    public static WalletValue with(WalletValue wallet, String volume, String secret) {
        var next = wallet.toBuilder().clearSecrets();
        next.addSecretsBuilder().setVolume(volume).setPassword(secret);
        wallet.getSecretsList().stream()
                .filter(each -> !each.getVolume().equals(volume))
                .forEach(next::addSecrets);
        return next.build();
    }

    /** The secrets of private volumes, by the names of these. */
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
     * The wallet of a first login, with a new recovery code. The administrator knows all that is in
     * the token's wallet. So only the secrets of ordinary volumes are taken from it.
     *
     * @param own the secrets of private volumes that her device still has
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

    /** The copy that her recovery code opens. Null: the wallet has no private volume. */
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
