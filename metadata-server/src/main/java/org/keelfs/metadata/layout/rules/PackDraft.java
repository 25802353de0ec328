package org.keelfs.metadata.layout.rules;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;

/**
 * An erasure-coded chunk (pack) that is being written, between BEGIN_PACK and COMMIT_PACK. It
 * exists only in the leader's memory.
 *
 * @param chunk the chunk that the pack replaces, or null if the position is empty
 * @param epoch the epoch in which the packer has read that chunk
 * @param pack the pack's row, without hashes and references unless it already exists
 * @param exists whether an identical pack already has a row and is reused
 */
public record PackDraft(
        SessionId session,
        SessionPrivileges privileges,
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
