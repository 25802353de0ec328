package org.keelfs.client.mount;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.Opened;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Refuses a request for an inode of a deleted snapshot with ESTALE when a later snapshot has reused
 * its number. A request of the kernel has no generation, so this layer remembers in which snapshot
 * the kernel has looked up each inode. Thread-safe.
 */
public final class StaleSnapshots extends ForwardingFileSystem {
    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");

    /**
     * @param lookups those that the kernel has not forgotten, also of earlier snapshots
     */
    private record KnownInode(int snapshot, long lookups) {}

    private final Map<InodeId, KnownInode> known = new ConcurrentHashMap<>();
    private final Vfs vfs;

    public StaleSnapshots(FileSystem inner, Vfs vfs) {
        super(inner);
        this.vfs = vfs;
    }

    private void check(Call call, InodeId inode, boolean kernelIo) {
        if (inode.isInSnapshot() && !inode.isSnapshotDirectory()) {
            int now = vfs.snapshotOf(call, inode, kernelIo);
            // An unknown inode comes from a file handle, or from an earlier process of this mount.
            FsException.require(
                    known.computeIfAbsent(inode, _ -> new KnownInode(now, 0)).snapshot == now,
                    Errno.ESTALE,
                    "the snapshot was deleted");
        }
    }

    /** If the generation is new, the kernel gives up its old inode with this number. */
    private void onLookup(Attributes found) {
        if (found.inode().isInSnapshot()) {
            known.merge(
                    found.inode(),
                    new KnownInode(found.snapshot(), 1),
                    (old, now) -> new KnownInode(now.snapshot, old.lookups + 1));
        }
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        check(call, parent, false);
        Entry found = inner.lookup(call, parent, name);
        onLookup(found.attributes());
        return found;
    }

    @Override
    public void forget(InodeId inode, long lookups) {
        known.computeIfPresent(
                inode,
                (_, old) ->
                        old.lookups > lookups
                                ? new KnownInode(old.snapshot, old.lookups - lookups)
                                : null);
        inner.forget(inode, lookups);
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        check(call, inode, false);
        inner.readDirectory(
                call, inode, handle, position, plus, inode.isInSnapshot() ? counting(sink) : sink);
    }

    private DirectorySink counting(DirectorySink sink) {
        return new DirectorySink() {
            @Override
            public boolean hasCapacity(Name name) {
                return sink.hasCapacity(name);
            }

            @Override
            public boolean add(
                    Name name,
                    InodeId inode,
                    FileType type,
                    long nextPosition,
                    @Nullable Entry entry) {
                boolean fits = sink.add(name, inode, type, nextPosition, entry);
                if (fits && entry != null && !name.equals(DOT) && !name.equals(DOT_DOT)) {
                    onLookup(entry.attributes());
                }
                return fits;
            }
        };
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        check(call, inode, false);
        return inner.getAttributes(call, inode, forSize);
    }

    @Override
    public byte[] readLink(Call call, InodeId inode) {
        check(call, inode, false);
        return inner.readLink(call, inode);
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        check(call, inode, false);
        return inner.open(call, inode, flags);
    }

    @Override
    public Opened openDirectory(Call call, InodeId inode, int flags) {
        check(call, inode, false);
        return inner.openDirectory(call, inode, flags);
    }

    @Override
    public int read(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer target,
            boolean intoPageCache) {
        check(call, inode, true);
        return inner.read(call, inode, handle, offset, target, intoPageCache);
    }

    @Override
    public long seek(Call call, InodeId inode, long handle, long offset, int whence) {
        check(call, inode, false);
        return inner.seek(call, inode, handle, offset, whence);
    }

    @Override
    public long copyFileRange(
            Call call,
            InodeId source,
            long sourceHandle,
            long sourceOffset,
            InodeId target,
            long targetHandle,
            long targetOffset,
            long length) {
        check(call, source, false);
        return inner.copyFileRange(
                call,
                source,
                sourceHandle,
                sourceOffset,
                target,
                targetHandle,
                targetOffset,
                length);
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        check(call, inode, false);
        return inner.getXattr(call, inode, name);
    }

    @Override
    public List<Name> listXattrs(Call call, InodeId inode) {
        check(call, inode, false);
        return inner.listXattrs(call, inode);
    }

    @Override
    public void access(Call call, InodeId inode, int mask) {
        check(call, inode, false);
        inner.access(call, inode, mask);
    }
}
