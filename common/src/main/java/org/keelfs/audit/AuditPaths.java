package org.keelfs.audit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Resolves the inodes of one volume to paths of the form VOLUME:/DIRECTORY/NAME, for the audit log.
 * For a file with several hard links, the first link is used. An instance caches the paths of
 * directories, and lives for one command.
 */
public final class AuditPaths {
    /** Limits the work for one path. The leading components of a deeper path are omitted. */
    private static final int DEPTH_MAX = 256;

    private final Tables tables;
    private final int volume;
    private final Map<InodeId, String> directories = new HashMap<>();

    public AuditPaths(Tables tables, int volume) {
        this.tables = tables;
        this.volume = volume;
    }

    /** Returns the placeholder for an inode that has no path in this volume. */
    public static String unknown(InodeId inode) {
        return "(inode " + Long.toUnsignedString(inode.value()) + ")";
    }

    /** The path of an inode, or {@link #unknown}. */
    public String of(InodeId inode) {
        String path = find(inode);
        if (path == null) {
            return unknown(inode);
        }
        return path.indexOf('/') < 0 ? path + "/" : AuditTexts.shortened(path);
    }

    /** Returns the path of a directory entry, which need not exist. */
    public String of(InodeId directory, Name name) {
        String above = find(directory);
        if (above != null) {
            directories.put(directory, above);
        }
        return AuditTexts.shortened(
                (above == null ? unknown(directory) : above) + "/" + AuditTexts.name(name.bytes()));
    }

    /** Clears the cached paths. Called when a directory has moved. */
    void forget() {
        directories.clear();
    }

    private @Nullable String find(InodeId inode) {
        if (directories.isEmpty()) {
            VolumeRow row = tables.volume(volume);
            if (row == null) {
                return null;
            }
            directories.put(row.root(), Printable.of(row.name()) + ":");
        }
        return find(inode, DEPTH_MAX);
    }

    private @Nullable String find(InodeId inode, int depthLeft) {
        String known = directories.get(inode);
        if (known != null) {
            return known;
        }
        if (depthLeft == 0) {
            return "...";
        }
        List<LinkRow> links = tables.links(inode, 1);
        if (links.isEmpty()) {
            return null;
        }
        LinkRow link = links.getFirst();
        EntryRow entry = tables.entryAt(link.directory(), link.position());
        String above = entry == null ? null : find(link.directory(), depthLeft - 1);
        if (entry == null || above == null) {
            return null;
        }
        directories.put(link.directory(), above);
        return AuditTexts.shortened(above + "/" + AuditTexts.name(entry.name().bytes()));
    }
}
