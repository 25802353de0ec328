package org.keelfs.client.inode;

import java.util.List;
import org.keelfs.client.cache.CachedDirectory.Listed;

/**
 * Consecutive entries of a directory from the server. A handle keeps them, because the kernel asks
 * for a few at a time.
 *
 * @param after position before the first entry
 * @param entries by ascending positions
 * @param end whether no entry follows
 * @param lastPosition no entry had a higher position at that time
 */
public record DirectoryPage(long after, List<Listed> entries, boolean end, long lastPosition) {
    /** Whether this page answers which entry follows {@code position}. */
    public boolean covers(long position) {
        if (position < after) {
            return false;
        }
        return end || (!entries.isEmpty() && position < entries.getLast().child().position());
    }

    /** Position of the last entry. */
    public long endsAt() {
        return entries.isEmpty() ? after : entries.getLast().child().position();
    }
}
