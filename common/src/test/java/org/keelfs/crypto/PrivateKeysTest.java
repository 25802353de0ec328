package org.keelfs.crypto;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.keelfs.base.FsException;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.wire.MessageLimits;

final class PrivateKeysTest {
    private static final Timestamp STAMP = new Timestamp(7, 11, 13);
    private static final byte[] PLAIN =
            "x".repeat(SectorRun.SECTOR_BYTES).getBytes(StandardCharsets.US_ASCII);

    private final SectorCipher cipher = new SectorCipher();
    private final PrivateKeys owner = PrivateKeys.random("diary", 1);
    private final byte[] wrapped = owner.masterKey().wrap(owner.masterKey().newChunkKey());

    private ByteBuffer write(PrivateKeys keys) {
        var stored = ByteBuffer.allocate(Payload.STORED_SECTOR_BYTES);
        try (var pass = cipher.begin()) {
            pass.use(keys.masterKey().unwrap(wrapped), 1, STAMP);
            pass.encrypt(0, ByteBuffer.wrap(PLAIN), 0, stored, 0);
        }
        return stored;
    }

    private byte[] read(ChunkKey key, ByteBuffer stored) throws DamagedSectorException {
        var plain = ByteBuffer.allocate(PLAIN.length);
        try (var pass = cipher.begin()) {
            pass.use(key, 1, STAMP);
            pass.decrypt(0, stored, 0, plain, 0);
        }
        return plain.array();
    }

    @Test
    void aFormerMemberReadsNoLaterSectorOfAnOldChunk() throws DamagedSectorException {
        ChunkKey former = owner.upTo(1).forMember().masterKey().unwrap(wrapped);
        assertArrayEquals(PLAIN, read(former, write(owner.upTo(1))));
        assertThrows(DamagedSectorException.class, () -> read(former, write(owner.upTo(2))));
    }

    @Test
    void aMemberReadsAllGenerationsInAnyOrder() throws DamagedSectorException {
        ChunkKey key = owner.upTo(3).forMember().masterKey().unwrap(wrapped);
        for (int generation : new int[] {0, 3, 1, 1, 2, 0}) {
            assertArrayEquals(PLAIN, read(key, write(owner.upTo(generation))));
        }
    }

    @Test
    void aWriterUsesTheNewestGenerationAlsoAfterAnOldRead() throws DamagedSectorException {
        var stored = ByteBuffer.allocate(Payload.STORED_SECTOR_BYTES);
        try (var pass = cipher.begin()) {
            pass.use(owner.upTo(1).masterKey().unwrap(wrapped), 1, STAMP);
            pass.decrypt(0, write(owner), 0, ByteBuffer.allocate(PLAIN.length), 0);
            pass.encrypt(0, ByteBuffer.wrap(PLAIN), 0, stored, 0);
        }
        assertThrows(
                DamagedSectorException.class,
                () -> read(owner.masterKey().unwrap(wrapped), stored));
    }

    @Test
    void onlyTheOwnerDerivesALostGenerationAgain() {
        assertEquals(owner.upTo(1).upTo(3).digest(), owner.upTo(3).digest());
        assertNotEquals(owner.upTo(1).digest(), owner.forNewOwner().upTo(1).digest());
        PrivateKeys member = owner.withMembers(Map.of("bob", SlotSecret.random())).forMember();
        assertFalse(member.areOfOwner());
        assertEquals(Map.of(), member.members());
    }

    @Test
    void aSlotNeedsItsSecretAndItsName() {
        var secret = SlotSecret.random();
        assertEquals(secret, SlotSecret.parse(secret.text()));
        assertNotNull(secret.open(secret.encrypt(owner), "diary"));
        assertNull(secret.open(secret.encrypt(owner), "other"));
        assertNull(SlotSecret.random().open(secret.encrypt(owner), "diary"));
    }

    @Test
    void aFormerMemberReadsNoLaterValue() {
        byte[] later =
                VolumeKeys.ofPrivate(owner.upTo(1).masterKey(), () -> {})
                        .encrypt(PLAIN, new byte[1]);
        var former = VolumeKeys.ofPrivate(owner.masterKey(), () -> {});
        assertThrows(FsException.class, () -> former.decrypt(later, new byte[1]));
        byte[] relabelled = later.clone();
        relabelled[1] = 0;
        assertThrows(FsException.class, () -> former.decrypt(relabelled, new byte[1]));
        former.learn(owner.upTo(1).masterKey());
        assertArrayEquals(PLAIN, former.decrypt(later, new byte[1]));
    }

    @Test
    void theLargestSlotFitsItsField() {
        var members = new TreeMap<String, SlotSecret>();
        for (int i = 0; i < MessageLimits.VOLUME_MEMBERS_MAX; i++) {
            members.put("u%031d".formatted(i), SlotSecret.random());
        }
        PrivateKeys largest =
                PrivateKeys.random("v".repeat(64), Long.MAX_VALUE)
                        .withMembers(members)
                        .upTo(MessageLimits.GENERATIONS_MAX);
        assertTrue(SlotSecret.random().encrypt(largest).size() <= 24_576);
    }
}
