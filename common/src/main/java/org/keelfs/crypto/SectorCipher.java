package org.keelfs.crypto;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.zip.CRC32C;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;

/**
 * Encrypts sectors with AES-256-GCM in the layout of {@link Payload}. The key is that of the
 * timestamp's epoch. The nonce is random, 96 bits. The additional data are key id, sector index and
 * timestamp. Thread-safe. A {@link Pass} does the work and is confined to one thread.
 */
public final class SectorCipher {
    /* The AES-GCM of the JDK is fastest from array to array. With direct buffers it copies in small
     * pieces. So a pass has one array for a stored sector and one for plaintext, and moves bytes by
     * bulk copies. The content of a pass (two arrays, a Cipher, random bytes) is costly to make. A
     * small pool keeps passes; a thread local would not help, because virtual threads are many and
     * short.
     */

    /**
     * Passes to keep. More passes than cores at once bring nothing, so the collector takes the
     * rest.
     */
    private static final int IDLE_PASSES_MAX = 16;

    private final ArrayBlockingQueue<Pass> idle = new ArrayBlockingQueue<>(IDLE_PASSES_MAX);

    /** Begins work on any number of sectors. Closing the pass returns it to the pool. */
    public Pass begin() {
        Pass pass = idle.poll();
        return pass == null ? new Pass(this) : pass;
    }

    /**
     * Works on sectors with one key and timestamp at a time. Confined to one thread until it is
     * closed.
     */
    public static final class Pass implements AutoCloseable {
        private static final int SECTOR = SectorRun.SECTOR_BYTES;
        private static final int TAG_AT = AesGcm.NONCE_BYTES;
        private static final int CRC_AT = TAG_AT + AesGcm.TAG_BYTES;
        private static final int TEXT_AT = Payload.ENVELOPE_BYTES;

        /** Nonces drawn at once. A system call for each nonce would cost as much as AES. */
        private static final int NONCES_DRAWN = 256;

        private final SectorCipher owner;
        private final Cipher cipher = AesGcm.cipher();
        private final SecureRandom random = new SecureRandom();
        private final byte[] nonces = new byte[NONCES_DRAWN * AesGcm.NONCE_BYTES];
        private int nonceAt = nonces.length;
        private final CRC32C crc = new CRC32C();
        private final byte[] plain = new byte[SECTOR];

        /** One stored sector. The JDK wants the tag behind it. */
        private final byte[] stored = new byte[Payload.STORED_SECTOR_BYTES + AesGcm.TAG_BYTES];

        private final byte[] additional = new byte[8 + 4 + 24];
        private final ByteBuffer additionalView =
                ByteBuffer.wrap(additional).order(ByteOrder.LITTLE_ENDIAN);
        private final ByteBuffer storedView =
                ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN);
        private @Nullable ChunkKey chunkKey;
        private long epoch;

        /** Derived from the chunk key, for {@link #generation}. Null until a sector needs it. */
        private @Nullable SecretKey key;

        private int generation;

        private Pass(SectorCipher owner) {
            this.owner = owner;
        }

        /** Sets the key, key id and timestamp of the next sectors. */
        public void use(ChunkKey chunkKey, long keyId, Timestamp timestamp) {
            this.chunkKey = chunkKey;
            epoch = timestamp.epoch();
            key = null;
            additionalView
                    .putLong(0, keyId)
                    .putLong(12, timestamp.epoch())
                    .putLong(20, timestamp.counter())
                    .putLong(28, timestamp.session());
        }

        /**
         * Encrypts one sector.
         *
         * @param sector index in the chunk
         * @param from plaintext, 4096 bytes at {@code fromAt}; positions do not move
         * @param to stored sector, 4128 bytes at {@code toAt}
         */
        public void encrypt(int sector, ByteBuffer from, int fromAt, ByteBuffer to, int toAt) {
            from.get(fromAt, plain, 0, SECTOR);
            drawNonce();
            try {
                init(Cipher.ENCRYPT_MODE, sector, Objects.requireNonNull(chunkKey).newest());
                cipher.doFinal(plain, 0, SECTOR, stored, TEXT_AT);
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("AES-GCM failed to encrypt a sector", e);
            }
            System.arraycopy(stored, TEXT_AT + SECTOR, stored, TAG_AT, AesGcm.TAG_BYTES);
            storedView.putInt(CRC_AT, checksum());
            to.put(toAt, stored, 0, Payload.STORED_SECTOR_BYTES);
        }

        /**
         * Decrypts one sector. The CRC is for nodes and not checked here: the tag covers the same
         * bytes.
         */
        public void decrypt(int sector, ByteBuffer from, int fromAt, ByteBuffer to, int toAt)
                throws DamagedSectorException {
            from.get(fromAt, stored, 0, Payload.STORED_SECTOR_BYTES);
            System.arraycopy(stored, TAG_AT, stored, TEXT_AT + SECTOR, AesGcm.TAG_BYTES);
            ChunkKey keys = Objects.requireNonNull(chunkKey);
            int likely = keys.lastRead();
            if (!opens(sector, likely)) {
                // A sector does not name its generation: the tag tells it.
                int other = keys.newest();
                while (other >= 0 && (other == likely || !opens(sector, other))) {
                    other--;
                }
                if (other < 0) {
                    throw new DamagedSectorException(sector);
                }
                keys.onRead(other);
            }
            to.put(toAt, plain, 0, SECTOR);
        }

        private boolean opens(int sector, int tried) {
            try {
                init(Cipher.DECRYPT_MODE, sector, tried);
                cipher.doFinal(stored, TEXT_AT, SECTOR + AesGcm.TAG_BYTES, plain, 0);
                return true;
            } catch (AEADBadTagException _) {
                return false;
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("AES-GCM failed to decrypt a sector", e);
            }
        }

        private void init(int mode, int sector, int wanted) throws GeneralSecurityException {
            if (key == null || generation != wanted) {
                key = Objects.requireNonNull(chunkKey).derived(epoch, wanted);
                generation = wanted;
            }
            additionalView.putInt(8, sector);
            cipher.init(
                    mode,
                    key,
                    new GCMParameterSpec(AesGcm.TAG_BITS, stored, 0, AesGcm.NONCE_BYTES));
            cipher.updateAAD(additional);
        }

        private void drawNonce() {
            if (nonceAt == nonces.length) {
                random.nextBytes(nonces);
                nonceAt = 0;
            }
            System.arraycopy(nonces, nonceAt, stored, 0, AesGcm.NONCE_BYTES);
            nonceAt += AesGcm.NONCE_BYTES;
        }

        private int checksum() {
            crc.reset();
            crc.update(stored, 0, CRC_AT);
            crc.update(stored, TEXT_AT, SECTOR);
            return (int) crc.getValue();
        }

        @Override
        public void close() {
            key = null;
            chunkKey = null;
            boolean _ = owner.idle.offer(this);
        }
    }
}
