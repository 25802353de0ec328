package org.keelfs.client.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.config.SecretText;
import org.keelfs.crypto.GeneratedPassword;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;

/** A malicious server offers keys to a client. */
final class KeyKeeperTest {
    private static final VolumeInfo PRIVATE = VolumeInfo.newBuilder().setOwner("alice").build();

    private final SlotSecret secret = SlotSecret.random();
    private final PrivateKeys keys = PrivateKeys.random("diary", 100);
    private ReadKeysReply offered = ReadKeysReply.getDefaultInstance();

    @TempDir Path login;

    private KeyKeeper open(String password, VolumeInfo info) {
        return new KeyKeeper(
                SeenKeys.beside(login.resolve("user.crt"), "diary"),
                new SecretText("test", password.getBytes(StandardCharsets.UTF_8)),
                info,
                () -> offered);
    }

    private void offer(SlotSecret under, PrivateKeys content) {
        offered =
                ReadKeysReply.newBuilder()
                        .setGeneration(content.generation())
                        .setSlot(under.encrypt(content))
                        .build();
    }

    private KeyKeeper open(SlotSecret under, PrivateKeys content) {
        offer(under, content);
        return open(under.text(), PRIVATE);
    }

    private static VolumeInfo withPassword(String password) {
        return VolumeInfo.newBuilder()
                .setKeyring(
                        ByteString.copyFrom(
                                Keyring.encrypt(
                                        MasterKey.random(),
                                        password.getBytes(StandardCharsets.UTF_8))))
                .build();
    }

    private static void assertRejected(Executable opening) {
        assertEquals(Errno.EKEYREJECTED, assertThrows(FsException.class, opening).errno());
    }

    /** Up to 0.3.0, a byte order mark and blanks were part of a volume's password. */
    @Test
    void aPasswordFileOpensVolumesOfThisAndOfEarlierReleases() {
        String file = "\uFEFFcorrect horse \r\na note\r\n";
        assertFalse(open(file, withPassword("correct horse")).keys().isPrivate());
        assertFalse(open(file, withPassword("\uFEFFcorrect horse ")).keys().isPrivate());
        assertRejected(() -> open(file, withPassword("a note")));
    }

    @Test
    void theServersOwnSlotIsRejected() {
        offer(SlotSecret.random(), PrivateKeys.random("diary", 200));
        assertRejected(() -> open(secret.text(), PRIVATE));
    }

    @Test
    void aVolumeWithAPasswordNeverStandsInForAPrivateOne() {
        assertRejected(() -> open(secret.text(), withPassword(secret.text())));
        String ofOlderWallet = GeneratedPassword.random();
        assertFalse(open(ofOlderWallet, withPassword(ofOlderWallet)).keys().isPrivate());
        assertTrue(open(secret, keys).keys().isPrivate());
        assertRejected(() -> open(ofOlderWallet, withPassword(ofOlderWallet)));
    }

    @Test
    void theServerCannotSayThatItIsNotPrivate() {
        offer(secret, keys);
        assertTrue(open(secret.text(), VolumeInfo.getDefaultInstance()).keys().isPrivate());
    }

    @Test
    void anOlderGenerationIsRejected() {
        open(secret, keys).onKeys(1, secret.encrypt(keys.upTo(1)));
        assertRejected(() -> open(secret, keys));
        assertEquals(2, open(secret, keys.upTo(2)).keys().generation());
        assertRejected(() -> open(secret, keys.upTo(1)));
    }

    @Test
    void anOlderWalletBringsBackNoEarlierVolume() {
        var _ = open(secret, keys);
        assertRejected(() -> open(SlotSecret.random(), PrivateKeys.random("diary", 99)));
        assertTrue(open(SlotSecret.random(), PrivateKeys.random("diary", 101)).keys().isPrivate());
    }

    @Test
    void aRunningClientNeverGoesBackAndWritesNothingUnderAnOldKey() {
        KeyKeeper keeper = open(secret, keys.upTo(1));
        keeper.onKeys(2, secret.encrypt(keys));
        assertEquals(1, keeper.keys().generation());
        assertThrows(FsException.class, keeper.keys()::masterForWrites);
        keeper.onKeys(2, secret.encrypt(keys.upTo(2)));
        assertSame(keeper.keys().master(), keeper.keys().masterForWrites());
    }

    @Test
    void aWrongTagFetchesTheSlot() {
        KeyKeeper keeper = open(secret, keys);
        assertFalse(keeper.keys().hasLaterThan(0));
        offer(secret, keys.upTo(1));
        assertTrue(keeper.keys().hasLaterThan(0));
    }
}
