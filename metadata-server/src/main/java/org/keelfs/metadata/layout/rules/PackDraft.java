package org.keelfs.metadata.layout.rules;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionRights;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;

/**
 * A pack between BEGIN_PACK and COMMIT_PACK. It exists only in the leader's memory.
 *
 * @param chunk that the pack replaces; null: the position is empty
 * @param epoch in which the packer has read that chunk
 * @param pack without hashes and references, unless it exists
 * @param exists whether the pack is an equal one that has its row already
 */
public record PackDraft(
        SessionId session,
        SessionRights rights,
        ChunkPosition at,
        @Nullable ChunkId chunk,
        long epoch,
        PackRow pack,
        boolean exists) {
    /** The fragments that the packer writes. */
    public List<Fragment> newFragments() {
        return exists ? List.of() : pack.fragments();
    }
}
