package org.keelfs.client.api;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Receives the entries of readdir. */
public interface DirectorySink {
    /** Whether an entry with this name fits. */
    default boolean hasRoom(Name name) {
        return true;
    }

    /**
     * Adds an entry. Returns false when there is no room for it.
     *
     * @param nextPosition cookie to continue behind this entry
     * @param entry attributes for readdirplus, which count as a lookup; null when unknown or not
     *     asked for
     */
    boolean add(Name name, InodeId inode, FileType type, long nextPosition, @Nullable Entry entry);
}
