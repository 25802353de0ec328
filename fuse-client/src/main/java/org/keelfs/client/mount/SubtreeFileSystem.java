package org.keelfs.client.mount;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Presents a {@link Subtree} as a whole file system by translating inode numbers in requests and
 * replies. The numbers of newly created inodes need no translation, because nothing is created in a
 * snapshot. Thread-safe.
 */
final class SubtreeFileSystem extends ForwardingFileSystem {
    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");

    private final Subtree subtree;

    SubtreeFileSystem(FileSystem inner, Subtree subtree) {
        super(inner);
        this.subtree = subtree;
    }

    @Override
    protected InodeId in(InodeId nodeid) {
        return subtree.inode(nodeid);
    }

    private Attributes out(Attributes attributes) {
        return attributes.withInode(subtree.nodeid(attributes.inode()));
    }

    private Entry out(Entry entry) {
        return new Entry(out(entry.attributes()), entry.entryValidNs(), entry.attributesValidNs());
    }

    private CachedAttributes out(CachedAttributes answer) {
        return new CachedAttributes(out(answer.attributes()), answer.validNs());
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        boolean leaves = parent.equals(InodeId.ROOT) && name.equals(DOT_DOT);
        if (name.equals(DOT) && in(InodeId.ROOT).isInSnapshot()) {
            // A file handle must not lead into a later snapshot that has the slot of this one.
            var _ = super.getAttributes(call, InodeId.ROOT, false);
        }
        Entry found = super.lookup(call, parent, leaves ? DOT : name);
        Entry shown = out(found);
        // The file handle of a directory outside leads up to the root of the volume.
        FsException.require(
                in(shown.attributes().inode()).equals(found.attributes().inode()),
                Errno.ESTALE,
                "not below the mounted directory");
        return shown;
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        return out(super.getAttributes(call, inode, forSize));
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        return out(super.setAttributes(call, inode, change));
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        super.readDirectory(
                call, inode, handle, position, plus, sink.mapping(subtree::nodeid, this::out));
    }
}
