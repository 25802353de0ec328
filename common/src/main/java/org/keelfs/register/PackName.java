package org.keelfs.register;

/**
 * Identifies the pack (erasure-coded form) that has replaced a chunk, as recorded in the tombstone
 * of a replica.
 *
 * @param label the first half of the SHA-256 of the pack's label. A writer can forge a label, but
 *     not this name
 */
public record PackName(long pack, Digest label) {}
