package org.keelfs.crypto;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.util.HexFormat;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.wire.proto.KeysProto.SlotValue;

/**
 * The secret that decrypts one member's key slot of a private volume. Its text form is {@code
 * keelfs-private-} followed by 16 random bytes in hexadecimal. A client recognizes a private volume
 * by this form.
 */
public record SlotSecret(ByteString bytes) {
    private static final String PREFIX = "keelfs-private-";
    private static final Pattern FORM = Pattern.compile(PREFIX + "[0-9a-f]{32}");

    /** Generates a new secret. */
    public static SlotSecret random() {
        return new SlotSecret(ByteString.copyFrom(OneTimeSecret.random().bytes()));
    }

    /** Reverses {@link #text}. Null for any other text, such as a password. */
    public static @Nullable SlotSecret parse(String text) {
        return FORM.matcher(text).matches()
                ? new SlotSecret(ByteString.fromHex(text.substring(PREFIX.length())))
                : null;
    }

    /** The form in a wallet and in a token. */
    public String text() {
        return PREFIX + HexFormat.of().formatHex(bytes.toByteArray());
    }

    /** Encrypts the keys into a key slot for the server to store. */
    public ByteString encrypt(PrivateKeys keys) {
        return ByteString.copyFrom(
                new OneTimeSecret(bytes.toByteArray()).encrypt(keys.value().toByteArray()));
    }

    /** Reverses {@link #encrypt}. Null for a slot of another secret, or of another volume. */
    public @Nullable PrivateKeys open(ByteString slot, String volume) {
        try {
            var value =
                    SlotValue.parseFrom(
                            new OneTimeSecret(bytes.toByteArray()).decrypt(slot.toByteArray()));
            return value.getVolume().equals(volume)
                            && value.getMasterKey().size() == MasterKey.BYTES
                    ? new PrivateKeys(value)
                    : null;
        } catch (FsException | InvalidProtocolBufferException _) {
            return null;
        }
    }

    @Override
    public String toString() {
        return "SlotSecret";
    }
}
