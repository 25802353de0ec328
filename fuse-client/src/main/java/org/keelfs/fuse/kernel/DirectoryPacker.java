package org.keelfs.fuse.kernel;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Dirent;
import org.keelfs.fuse.kernel.protocol.FuseStructs.EntryOut;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Packs directory entries into the body of a reply. One thread uses it for one request. */
final class DirectoryPacker implements DirectorySink {
    /**
     * The subdirectories whose attributes are included in the reply, and which thereby become known
     * to the kernel.
     */
    final List<Attributes> directories = new ArrayList<>();

    private final ByteBuffer out;
    private final int start;
    private final int end;
    private final boolean plus;
    private final boolean mayKeepNames;
    private int at;

    DirectoryPacker(ByteBuffer out, int start, int bytesMax, boolean plus, boolean mayKeepNames) {
        this.out = out;
        this.start = start;
        this.end = start + bytesMax;
        this.plus = plus;
        this.mayKeepNames = mayKeepNames;
        this.at = start;
    }

    @Override
    public boolean hasCapacity(Name name) {
        int prefix = plus ? EntryOut.SIZE : 0;
        return at + prefix + Dirent.SIZE + padded(name) <= end;
    }

    private static int padded(Name name) {
        return (name.length() + 7) & ~7;
    }

    @Override
    public boolean add(
            Name name, InodeId inode, FileType type, long nextPosition, @Nullable Entry entry) {
        if (!hasCapacity(name)) {
            return false;
        }
        int padded = padded(name);
        if (plus) {
            if (entry != null) {
                Encoder.entry(out, at, entry, mayKeepNames);
                if (type == FileType.DIRECTORY && !inode.equals(InodeId.ROOT)) {
                    directories.add(entry.attributes());
                }
            } else {
                Encoder.clear(out, at, EntryOut.SIZE);
            }
            at += EntryOut.SIZE;
        }
        out.putLong(at + Dirent.INO, inode.value());
        out.putLong(at + Dirent.OFF, nextPosition);
        out.putInt(at + Dirent.NAMELEN, name.length());
        out.putInt(at + Dirent.TYPE, type.direntType());
        at += Dirent.SIZE;
        if (padded > 0) {
            out.putLong(at + padded - Long.BYTES, 0);
        }
        out.put(at, name.bytes());
        at += padded;
        return true;
    }

    /** Number of packed bytes. */
    int length() {
        return at - start;
    }
}
