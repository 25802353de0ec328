package org.keelfs.register;

/**
 * The pack that has replaced a chunk, as the tombstone of a replica names it.
 *
 * @param label the first half of the SHA-256 of the pack's label. A writer can imitate a label, but
 *     not this name
 */
public record PackName(long pack, Digest label) {}
