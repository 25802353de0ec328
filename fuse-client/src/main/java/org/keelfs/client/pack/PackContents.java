package org.keelfs.client.pack;

import java.util.BitSet;

/**
 * The public view of the index of an erasure-coded chunk (pack).
 *
 * @param data the sectors of the chunk that have data
 * @param sha256 the hash of these sectors in order, 4,096 bytes each
 */
public record PackContents(BitSet data, byte[] sha256) {}
