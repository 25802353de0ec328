package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.config.SecretFile;
import org.keelfs.config.SecretText;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.KeysProto.ReadKeysRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Unlocks the encryption keys of a client's volume, with the volume's password or, for a private
 * volume, with the user's secret. It then picks up each new key generation that the server
 * announces. Thread-safe.
 */
final class KeyKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(KeyKeeper.class);

    private final String volume;
    private final Supplier<ReadKeysReply> server;
    private final SeenKeys seen;

    /** Null for a volume with a password. */
    private final @Nullable SlotSecret secret;

    private final VolumeKeys keys;

    /**
     * Unlocks the keys. Fails with EKEYREJECTED for keys that this client cannot unlock or must not
     * use.
     *
     * @param password the volume's password, or the text of a {@link SlotSecret}
     * @param server fetches the user's key slot of a private volume
     */
    KeyKeeper(SeenKeys seen, SecretText password, VolumeInfo info, Supplier<ReadKeysReply> server) {
        this.volume = seen.volume();
        this.server = server;
        this.seen = seen;
        this.secret = SlotSecret.parse(new String(password.secret(), StandardCharsets.UTF_8));
        if (secret == null) {
            seen.requireNoEarlierVolume(null);
            if (!info.getOwner().isEmpty()) {
                throw noKey();
            }
            byte[] keyring = info.getKeyring().toByteArray();
            this.keys = VolumeKeys.of(password.unlock(each -> Keyring.open(keyring, each)));
        } else {

            this.keys = VolumeKeys.ofPrivate(first(secret).masterKey(), this::fetch);
        }
    }

    private PrivateKeys first(SlotSecret own) {
        PrivateKeys opened = own.open(server.get().getSlot(), volume);
        if (opened == null) {
            throw noKey();
        }
        seen.requireNoEarlierVolume(opened);
        if (opened.generation() < seen.generation(opened)) {
            throw new FsException(
                    Errno.EKEYREJECTED,
                    "the server has older keys of '%s' than this device has seen; its owner runs `keelfs volume rekey %1$s`"
                            .formatted(volume));
        }
        seen.note(opened);
        return opened;
    }

    private FsException noKey() {
        return new FsException(
                Errno.EKEYREJECTED,
                "your secret does not open the volume '%s': run `keelfs login`, accept a new token, or finish `keelfs volume rekey --new-secret`"
                        .formatted(volume));
    }

    VolumeKeys keys() {
        return keys;
    }

    /** Opens the keys of a session's volume. */
    static KeyKeeper of(MountConfig config, SecretText password, MetadataSession session) {
        var request = ReadKeysRequest.newBuilder().setVolume(config.volume()).build();
        var keeper =
                new KeyKeeper(
                        SeenKeys.beside(config.cert(), config.volume()),
                        password,
                        session.volume(),
                        () -> session.call(Rpcs.READ_KEYS, _ -> request));
        if (keeper.keys.isPrivate() && config.allowOther()) {
            throw new FsException(
                    Errno.EINVAL, "a private volume cannot be mounted with allow_other");
        }
        return keeper;
    }

    private void fetch() {
        ReadKeysReply reply = server.get();
        onKeys(reply.getGeneration(), reply.getSlot());
    }

    /** The server has sent this client's slot. */
    synchronized void onKeys(int generation, ByteString slot) {
        if (secret == null || generation <= keys.generation()) {
            return;
        }
        PrivateKeys opened = secret.open(slot, volume);
        if (opened != null) {
            keys.learn(opened.masterKey());
        }
        keys.announce(generation);
        if (opened != null && keys.generation() == generation) {
            seen.note(opened);
        } else {
            LOG.warn("The keys of generation {} cannot be opened: all writes fail", generation);
        }
    }

    /** Reads the volume's password file. */
    static SecretText readPassword(MountConfig config) {
        Path file = SecretFile.passwordOf(config.passwordFile(), config.volume());
        try {
            return SecretFile.read(file);
        } catch (IOException e) {
            throw new FsException(Errno.ENOENT, "password file " + file + " cannot be read");
        }
    }
}
