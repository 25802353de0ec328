package org.keelfs.client.inode;

import java.util.List;
import org.keelfs.client.cache.CachedDirectory.Listed;

/**
 * Consecutive entries of a directory, as received from the server. A handle keeps the page, because
 * the kernel asks for only a few entries at a time.
 *
 * @param after the position before the first entry
 * @param entries the entries, by ascending position
 * @param end whether no further entry follows
 * @param lastPosition no entry of the directory had a higher position when the page was read
 */
public record DirectoryPage(long after, List<Listed> entries, boolean end, long lastPosition) {
    /** Returns whether this page can tell which entry follows {@code position}. */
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
