package org.keelfs.crypto;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.keelfs.base.FsException;

class MasterKeyTest {
    private final MasterKey key = MasterKey.random();
    private final byte[] plain = {1, 2, 3};
    private final byte[] encrypted = key.encrypt(7, plain);

    @Test
    void anAppendComesBackAndNeverLooksTheSame() {
        assertArrayEquals(plain, key.decrypt(7, encrypted));
        assertFalse(Arrays.equals(encrypted, 16, 35, key.encrypt(7, plain), 16, 35));
    }

    @Test
    void aChangedOrForeignAppendIsFound() {
        assertThrows(FsException.class, () -> key.decrypt(8, encrypted));
        assertThrows(FsException.class, () -> MasterKey.random().decrypt(7, encrypted));
        for (int i = 0; i < encrypted.length; i++) {
            byte[] changed = encrypted.clone();
            changed[i] ^= 1;
            byte[] cut = Arrays.copyOf(encrypted, i);
            assertThrows(FsException.class, () -> key.decrypt(7, changed));
            assertThrows(FsException.class, () -> key.decrypt(7, cut));
        }
    }
}
