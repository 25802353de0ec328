package org.keelfs.metadata.layout.rules;

import org.keelfs.model.ChunkId;
import org.keelfs.schema.Fragment;

/**
 * A fragment of an erasure-coded chunk (pack) that is being rebuilt under a new id. This record
 * exists only in the leader's memory.
 *
 * @param index position of the fragment in its pack
 * @param old the id in the pack's row when the rebuild began
 * @param fresh the replacement fragment, without a hash
 */
public record FragmentSwap(long pack, int index, ChunkId old, Fragment fresh) {}
