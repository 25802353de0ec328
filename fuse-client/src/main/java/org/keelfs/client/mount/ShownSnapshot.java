package org.keelfs.client.mount;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.IntSupplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.Opened;
import org.keelfs.client.names.EntryNames;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Shows the last complete snapshot of a mirror's copy in place of its live tree
 * (docs/design/mount.md). Thread-safe. While the server names a snapshot:
 *
 * <ul>
 *   <li>Only the top directory changes its meaning. Every other inode has its number in one
 *       snapshot, so neither an open file nor a page of the kernel ever mixes two.
 *   <li>The kernel caches neither the attributes nor the entries of the top directory, so moving to
 *       the next snapshot needs no invalidation.
 *   <li>A listing stays in the directory that it has opened.
 *   <li>Reading a live inode fails with ESTALE. Changes need no check here, because the session has
 *       the role reader.
 * </ul>
 */
final class ShownSnapshot extends ForwardingFileSystem {
    private final Vfs vfs;
    private final IntSupplier shown;
    private final InodeId top;

    /**
     * @param shown returns the number of the snapshot, or 0 for the live tree
     * @param top the live directory at which all paths begin
     */
    ShownSnapshot(FileSystem inner, Vfs vfs, IntSupplier shown, InodeId top) {
        super(inner);
        this.vfs = vfs;
        this.shown = shown;
        this.top = top;
    }

    @Override
    protected InodeId in(InodeId inode) {
        int snapshot = shown.getAsInt();
        return snapshot != 0 && inode.equals(top) ? vfs.in(top).inSnapshot(snapshot) : inode;
    }

    private InodeId forReading(InodeId inode) {
        return requireShown(in(inode));
    }

    private InodeId requireShown(InodeId inode) {
        FsException.require(
                inode.isInSnapshot() || shown.getAsInt() == 0,
                Errno.ESTALE,
                "the volume has become the copy of a mirror");
        return inode;
    }

    private InodeId opened(InodeId directory, long handle) {
        return directory.equals(top) && vfs.fileOf(handle) instanceof InodeId open
                ? open
                : directory;
    }

    /**
     * Whether the kernel must not cache a reply. Asked after the call, so that either this or the
     * invalidation of the live tree catches a reply that has crossed the first snapshot.
     */
    private boolean isMoving(InodeId nodeid, InodeId used) {
        return nodeid.equals(top) && (used.isInSnapshot() || shown.getAsInt() != 0);
    }

    private static Entry withUncachedName(Entry entry) {
        return new Entry(entry.attributes(), 0, entry.attributesValidNs());
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        boolean leadsToSnapshots = parent.equals(InodeId.ROOT) && name.equals(Name.SNAPSHOTS);
        InodeId directory = leadsToSnapshots ? parent : forReading(parent);
        Entry found = inner.lookup(call, directory, name);
        InodeId inode = found.attributes().inode();
        if (shown.getAsInt() != 0 && EntryNames.isDots(name)) {
            boolean isTop = parent.equals(top) || inode.equals(top) || inode.equals(in(top));
            return isTop ? new Entry(getAttributes(call, top).attributes(), 0, 0) : found;
        }
        return isMoving(parent, directory) ? withUncachedName(found) : found;
    }

    @Override
    public long absenceValidNs(InodeId parent, Name name) {
        InodeId directory = in(parent);
        long validNs = inner.absenceValidNs(directory, name);
        return isMoving(parent, directory) ? 0 : validNs;
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        InodeId used = forReading(inode);
        CachedAttributes answer = inner.getAttributes(call, used, forSize);
        return isMoving(inode, used)
                ? new CachedAttributes(answer.attributes().withInode(top), 0)
                : answer;
    }

    @Override
    public Opened openDirectory(Call call, InodeId inode, int flags) {
        return inner.openDirectory(call, forReading(inode), flags);
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        InodeId directory = requireShown(opened(inode, handle));
        DirectorySink shownSink =
                inode.equals(top)
                        ? sink.mapping(
                                number -> number.equals(directory) ? top : number,
                                each -> isMoving(inode, directory) ? withUncachedName(each) : each)
                        : sink;
        inner.readDirectory(call, directory, handle, position, plus, shownSink);
    }

    @Override
    public void fsyncDirectory(Call call, InodeId inode, long handle, boolean dataOnly) {
        inner.fsyncDirectory(call, opened(inode, handle), handle, dataOnly);
    }

    @Override
    public void releaseDirectory(Call call, InodeId inode, long handle) {
        inner.releaseDirectory(call, opened(inode, handle), handle);
    }

    /** Snapshots keep no sums, so the space in use is that of the live tree. */
    @Override
    public FileSystemStatistics statfs(Call call, InodeId inode) {
        return inner.statfs(call, inode);
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        return inner.getXattr(
                call, name.equals(MountQuotas.USAGE) ? inode : forReading(inode), name);
    }

    @Override
    public List<Name> listXattrs(Call call, InodeId inode) {
        return inner.listXattrs(call, forReading(inode));
    }

    @Override
    public byte[] readLink(Call call, InodeId inode) {
        return inner.readLink(call, forReading(inode));
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        return inner.open(call, forReading(inode), flags);
    }

    @Override
    public int read(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer target,
            boolean intoPageCache) {
        return inner.read(call, forReading(inode), handle, offset, target, intoPageCache);
    }

    @Override
    public long seek(Call call, InodeId inode, long handle, long offset, int whence) {
        return inner.seek(call, forReading(inode), handle, offset, whence);
    }
}
