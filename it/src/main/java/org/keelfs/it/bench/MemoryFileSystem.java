package org.keelfs.it.bench;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;

/**
 * An in-memory file system that shows how fast an adapter can be, and that the adapters' tests
 * mount. It uses the metadata server's commands to change directory entries and attributes, and
 * leaves permission checks to the kernel. Thread-safe: this object guards the tables, and each file
 * guards its own data.
 *
 * <p>An fsync of a file with the xattr {@code user.wait} blocks until it is interrupted.
 */
public final class MemoryFileSystem implements FileSystem {
    private static final int O_TRUNC = 01000;
    private static final int O_APPEND = 02000;
    private static final int O_DIRECT = OpenFlags.DIRECT;
    private static final int FALLOC_KEEP_SIZE = 1;
    private static final int FALLOC_PUNCH_HOLE = 2;
    private static final int FALLOC_ZERO_RANGE = 16;
    private static final int SEEK_HOLE = 4;
    private static final int COPY_BYTES = 1 << 20;
    private static final int PAGE_ENTRIES = 128;
    private static final long INODES = 1L << 32;
    private static final int VOLUME = 1;
    private static final SessionId SESSION = new SessionId(1);
    private static final Name WAIT = Name.of("user.wait");
    private static final Name SELF = Name.of(".");
    private static final Name PARENT = Name.of("..");
    private static final Name UNNAMED = Name.of("");
    private static final byte[] NO_TARGET = {};
    private static final String ACL_PREFIX = "system.posix_acl_";

    private final boolean alwaysMoves;
    private final long bytesMax;
    private final long validNs;
    private final Tables tables = StoredTables.inMemory();

    /** For each inode its lookups by the kernel and its open handles. They pin the inode. */
    private final Map<InodeId, Long> references = new HashMap<>();

    private final ConcurrentHashMap<InodeId, MemoryBytes> files = new ConcurrentHashMap<>();
    private final AtomicLong bytesUsed = new AtomicLong();
    private final AtomicLong nextHandle = new AtomicLong();
    private final AtomicInteger waiting = new AtomicInteger();
    private volatile @Nullable CountDownLatch writeGate;

    /**
     * @param alwaysMoves every operation asks for a thread that may wait, as an uncached one would
     * @param bytesMax of all files
     * @param validNs how long the kernel may keep names and attributes
     */
    public MemoryFileSystem(boolean alwaysMoves, long bytesMax, long validNs) {
        this.alwaysMoves = alwaysMoves;
        this.bytesMax = bytesMax;
        this.validNs = validNs;
        InodeId root = RootDirectory.create(tables, VOLUME, 0, 0, 0755, Clock.SYSTEM.wallNs()).id();
        tables.putVolume(new VolumeRow(VOLUME, "memory", 64 << 20, 1, new byte[0], root));
    }

    private void begin(Call call) {
        if (alwaysMoves) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
        }
    }

    private synchronized CommandOutcome run(Caller caller, NamespaceCommand<?> command) {
        var origin = new Origin(SESSION, VOLUME, caller, Clock.SYSTEM.wallNs());
        CommandOutcome outcome = command.run(tables, origin);
        if (outcome.errno() != null) {
            throw new FsException(outcome.errno(), command.toString());
        }
        return outcome;
    }

    private CommandOutcome change(Call call, NamespaceCommand<?> command) {
        begin(call);
        return run(call.caller(), command);
    }

    private synchronized Attributes attributes(InodeId inode) {
        Attributes a = NamespaceReads.inode(tables, VOLUME, inode).attributes();
        return a.isRegular() ? a.withSize(bytes(inode).size(), bytes(inode).sectors()) : a;
    }

    private MemoryBytes bytes(InodeId file) {
        return files.computeIfAbsent(file, _ -> new MemoryBytes(bytesUsed));
    }

    private Entry entry(InodeId inode) {
        return new Entry(attributes(inode), validNs, validNs);
    }

    /** Returns the reply to a lookup, and records the reference that it gives the kernel. */
    private synchronized Entry lookedUp(InodeId inode) {
        Entry entry = entry(inode);
        refer(inode);
        return entry;
    }

    private synchronized void refer(InodeId inode) {
        if (references.merge(inode, 1L, Long::sum) == 1) {
            tables.putPin(inode, SESSION);
        }
    }

    @Override
    public synchronized void forget(InodeId inode, long count) {
        long left = references.getOrDefault(inode, 0L) - count;
        if (left > 0) {
            references.put(inode, left);
            return;
        }
        references.remove(inode);
        var _ = run(Caller.ROOT, new PinCommand(inode, false));
        dropIfRemoved(inode);
    }

    private void dropIfRemoved(InodeId inode) {
        MemoryBytes dropped = tables.inode(inode) == null ? files.remove(inode) : null;
        if (dropped != null) {
            dropped.truncate(0);
        }
    }

    @Override
    public synchronized Entry lookup(Call call, InodeId parent, Name name) {
        begin(call);
        return lookedUp(NamespaceReads.lookup(tables, VOLUME, parent, name, Caller.ROOT).id());
    }

    @Override
    public long absenceValidNs(InodeId parent, Name name) {
        return validNs;
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        begin(call);
        return new CachedAttributes(attributes(inode), validNs);
    }

    @Override
    public void setInodeFlags(Call call, InodeId inode, int flags) {
        throw new FsException(Errno.EOPNOTSUPP, "no inode flags here");
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        Long atime = change.atimeNs();
        Long mtime = change.mtimeNs();
        boolean atimeNow = atime != null && atime == AttributeChange.NOW;
        boolean mtimeNow = mtime != null && mtime == AttributeChange.NOW;
        begin(call);
        // The kernel clears setuid bits of a written file in the name of the writer.
        var _ =
                run(
                        Caller.ROOT,
                        new SetAttributesCommand(
                                inode,
                                change.mode(),
                                change.uid(),
                                change.gid(),
                                change.size(),
                                atimeNow ? null : atime,
                                mtimeNow ? null : mtime,
                                null,
                                atimeNow,
                                mtimeNow,
                                true,
                                change.killSuidGid(),
                                0));
        if (change.size() != null) {
            bytes(inode).truncate(change.size());
        }
        return getAttributes(call, inode);
    }

    @Override
    public synchronized byte[] readLink(Call call, InodeId inode) {
        begin(call);
        return NamespaceReads.inode(tables, VOLUME, inode).target();
    }

    private InodeId make(Call call, InodeId parent, Name name, int mode, int rdev, byte[] target) {
        boolean unnamed = name.length() == 0;
        var command =
                new CreateCommand(
                        parent, name, mode, call.umask(), rdev, target, unnamed, false, 0);
        Attributes made = change(call, command).inode();
        if (made == null) {
            throw new IllegalStateException(command + " made nothing");
        }
        return made.inode();
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        return lookedUp(make(call, parent, name, mode, rdev, NO_TARGET));
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        int whole = FileType.DIRECTORY.modeBits() | mode;
        return lookedUp(make(call, parent, name, whole, 0, NO_TARGET));
    }

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        return lookedUp(make(call, parent, name, FileType.SYMLINK.modeBits(), 0, target));
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        var _ = change(call, new LinkCommand(inode, newParent, newName));
        return lookedUp(inode);
    }

    @Override
    public void unlink(Call call, InodeId parent, Name name) {
        remove(call, parent, name, new UnlinkCommand(parent, name, false));
    }

    @Override
    public void removeDirectory(Call call, InodeId parent, Name name) {
        remove(call, parent, name, new UnlinkCommand(parent, name, true));
    }

    @Override
    public void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        var command = new RenameCommand(oldParent, oldName, newParent, newName, flags);
        remove(call, newParent, newName, command);
    }

    /** Runs a command that may remove the inode of this name. */
    private synchronized void remove(
            Call call, InodeId parent, Name name, NamespaceCommand<?> command) {
        EntryRow old = tables.entry(parent, name);
        var _ = change(call, command);
        if (old != null) {
            dropIfRemoved(old.inode());
        }
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        begin(call);
        if ((flags & O_TRUNC) != 0) {
            bytes(inode).truncate(0);
            written(call, inode, false);
        }
        return opened(inode, flags);
    }

    private Opened opened(InodeId inode, int flags) {
        refer(inode);
        boolean direct = (flags & O_DIRECT) != 0;
        return new Opened(nextHandle.incrementAndGet(), true, false, direct);
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        int whole = FileType.REGULAR.modeBits() | mode;
        InodeId inode = make(call, parent, name, whole, 0, NO_TARGET);
        return new Created(lookedUp(inode), opened(inode, flags));
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        return create(call, parent, UNNAMED, mode, flags);
    }

    @Override
    public int read(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer target,
            boolean intoPageCache) {
        begin(call);
        return bytes(inode).read(offset, target);
    }

    private void await(Call call, CountDownLatch gate) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        waiting.incrementAndGet();
        try {
            gate.await();
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted");
        } finally {
            waiting.decrementAndGet();
        }
    }

    /** Blocks later writes until the gate opens. Pass null to stop blocking them. */
    public void holdWrites(@Nullable CountDownLatch gate) {
        writeGate = gate;
    }

    /** Returns the number of calls that are currently blocked. */
    public int waiting() {
        return waiting.get();
    }

    @Override
    public int write(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer source,
            int flags,
            boolean killSuidGid,
            boolean fromPageCache) {
        begin(call);
        CountDownLatch gate = writeGate;
        if (gate != null) {
            await(call, gate);
        }
        int count = source.remaining();
        if (bytesUsed.get() + count > bytesMax) {
            throw new FsException(Errno.ENOSPC, "the memory is full");
        }
        bytes(inode).write((flags & O_APPEND) != 0 && !fromPageCache ? -1 : offset, source);
        written(call, inode, killSuidGid);
        return count;
    }

    private void written(Call call, InodeId inode, boolean killSuidGid) {
        long now = Clock.SYSTEM.wallNs();
        var command = new WriteBackCommand(inode, 0, now, 0, 0, killSuidGid, 0);
        var _ = run(call.caller(), command);
    }

    @Override
    public void flush(Call call, InodeId inode, long handle, long lockOwner) {
        begin(call);
    }

    @Override
    public void release(
            Call call, InodeId inode, long handle, long lockOwner, boolean unlockFlock) {
        begin(call);
        forget(inode, 1);
    }

    @Override
    public void fsync(Call call, InodeId inode, long handle, boolean dataOnly) {
        begin(call);
        if (xattr(inode, WAIT) != null) {
            await(call, new CountDownLatch(1));
        }
    }

    @Override
    public FileLock getLock(Call call, InodeId inode, long handle, long lockOwner, FileLock lock) {
        throw new FsException(Errno.ENOSYS, "locks stay in the kernel");
    }

    @Override
    public void setLock(
            Call call, InodeId inode, long handle, long lockOwner, FileLock lock, boolean waits) {
        throw new FsException(Errno.ENOSYS, "locks stay in the kernel");
    }

    @Override
    public Opened openDirectory(Call call, InodeId inode, int flags) {
        begin(call);
        return opened(inode, 0);
    }

    @Override
    public synchronized void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        begin(call);
        InodeId parent = NamespaceReads.directory(tables, VOLUME, inode).parent();
        if ((position < 1 && !add(sink, SELF, inode, 1, plus))
                || (position < 2 && !add(sink, PARENT, parent, 2, plus))) {
            return;
        }
        List<EntryRow> page = tables.entriesAfter(inode, position, PAGE_ENTRIES);
        while (!page.isEmpty()) {
            for (EntryRow row : page) {
                if (!add(sink, row.name(), row.inode(), row.position(), plus)) {
                    return;
                }
                if (plus) {
                    refer(row.inode());
                }
            }
            page = tables.entriesAfter(inode, page.getLast().position(), PAGE_ENTRIES);
        }
    }

    private boolean add(DirectorySink sink, Name name, InodeId inode, long next, boolean plus) {
        Entry entry = entry(inode);
        return sink.add(name, inode, entry.attributes().type(), next, plus ? entry : null);
    }

    @Override
    public void releaseDirectory(Call call, InodeId inode, long handle) {
        release(call, inode, handle, 0, false);
    }

    @Override
    public void fsyncDirectory(Call call, InodeId inode, long handle, boolean dataOnly) {
        begin(call);
    }

    @Override
    public synchronized FileSystemStatistics statfs(Call call, InodeId inode) {
        begin(call);
        long free = Math.max(0, bytesMax - bytesUsed.get()) / MemoryBytes.SECTOR;
        long inodesFree = INODES - tables.counter(Counter.LIVE_INODES);
        return new FileSystemStatistics(
                bytesMax / MemoryBytes.SECTOR, free, INODES, inodesFree, Name.BYTES_MAX);
    }

    private synchronized byte @Nullable [] xattr(InodeId inode, Name name) {
        return tables.xattr(inode, name);
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        begin(call);
        refuseAcl(name);
        byte[] value = xattr(inode, name);
        if (value == null) {
            throw new FsException(Errno.ENODATA, "the attribute does not exist");
        }
        return value;
    }

    private static void refuseAcl(Name name) {
        FsException.require(
                !name.toString().startsWith(ACL_PREFIX),
                Errno.EOPNOTSUPP,
                "no access control lists here");
    }

    @Override
    public synchronized List<Name> listXattrs(Call call, InodeId inode) {
        begin(call);
        return tables.xattrs(inode).stream().map(XattrRow::name).toList();
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        refuseAcl(name);
        var _ = change(call, new SetXattrCommand(inode, name, value, flags, killSgid));
    }

    @Override
    public void removeXattr(Call call, InodeId inode, Name name) {
        var _ = change(call, new RemoveXattrCommand(inode, name));
    }

    @Override
    public void fallocate(
            Call call, InodeId inode, long handle, int mode, long offset, long length) {
        begin(call);
        FsException.require(
                (mode & ~(FALLOC_KEEP_SIZE | FALLOC_PUNCH_HOLE | FALLOC_ZERO_RANGE)) == 0,
                Errno.EOPNOTSUPP,
                "unknown mode of fallocate");
        MemoryBytes file = bytes(inode);
        if ((mode & (FALLOC_PUNCH_HOLE | FALLOC_ZERO_RANGE)) != 0) {
            file.zero(offset, offset + length);
        }
        if ((mode & FALLOC_KEEP_SIZE) == 0) {
            file.extend(offset + length);
        }
        written(call, inode, false);
    }

    @Override
    public long seek(Call call, InodeId inode, long handle, long offset, int whence) {
        begin(call);
        long found = bytes(inode).seek(offset, whence == SEEK_HOLE);
        FsException.require(found >= 0, Errno.ENXIO, "nothing behind this offset");
        return found;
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
        begin(call);
        var buffer = ByteBuffer.allocate((int) Math.min(length, COPY_BYTES));
        int count = bytes(source).read(sourceOffset, buffer);
        bytes(target).write(targetOffset, buffer.flip());
        written(call, target, false);
        return count;
    }
}
