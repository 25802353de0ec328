package org.keelfs.client.pack;

import java.util.BitSet;

/**
 * The index of a pack, as users see it.
 *
 * @param data the sectors of the chunk that have data
 * @param sha256 of these sectors in their order, 4,096 bytes each
 */
public record PackContents(BitSet data, byte[] sha256) {}
