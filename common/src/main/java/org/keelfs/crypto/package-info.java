/**
 * Encrypts sectors, and manages the keys of chunks and the keyring. A volume's {@link MasterKey}
 * wraps one {@link ChunkKey} per chunk, from which the keys for sectors are derived. Plaintext and
 * keys exist only in clients. Start at {@link org.keelfs.crypto.SectorCipher}.
 */
@NullMarked
package org.keelfs.crypto;

import org.jspecify.annotations.NullMarked;
