package org.keelfs.client.permissions;

import java.util.Collections;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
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
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Modes;

/**
 * Makes the denials of POSIX ACLs hold through NFS-Ganesha (docs/decisions/0128). Thread-safe.
 *
 * <p>Ganesha opens files as root, and checks its clients' permissions against the mode that stat(2)
 * returns. So this class shows it a narrower mode, which allows nothing that the ACL denies. Local
 * programs see the real mode, although they share the kernel's attribute cache with Ganesha. That
 * requires two invariants while the mount is exported:
 *
 * <ul>
 *   <li>The kernel never caches the attributes of a file whose mode must be narrowed, so each
 *       stat(2) of it arrives here, with its caller.
 *   <li>The kernel never stores a narrowed mode. It passes such a reply to the caller, but discards
 *       it because an invalidation has crossed it.
 * </ul>
 *
 * <p>In a snapshot the narrower mode also lacks the setuid and setgid bits of a program, and all
 * permissions of a device node, because clients use those without asking.
 *
 * <p>That invalidation also discards the replies to local programs that are under way, and the
 * kernel would keep an old size or mode for as long as NFS clients keep asking. So when a file has
 * changed, the kernel's copy is corrected before the next narrowed reply.
 */
public final class NfsExportedFileSystem extends ForwardingFileSystem {
    /** An empty extended attribute that exists if the mount can recognize the asking process. */
    public static final String CAN_EXPORT = "system.keelfs.can-export";

    private static final Name CAN_EXPORT_NAME = Name.of(CAN_EXPORT);
    private static final int GROUP_BITS = 0070;
    private static final int OTHER_BITS = 0007;

    /** Forgetting a file only costs one more refresh. */
    private static final int REFRESHED_FILES_MAX = 10_000;

    /** For each file with a narrowed mode, the attributes that the kernel is known to have. */
    private final Map<InodeId, Attributes> refreshed =
            Collections.synchronizedMap(BoundedMap.lru(REFRESHED_FILES_MAX));

    private final KernelCache kernel;
    private final boolean isSnapshot;
    private final IntPredicate isNfsServer;
    private final Runnable invalidateAllAttributes;

    /** Set when an NFS server starts. Until then this class costs nothing. */
    private volatile boolean isExported;

    /**
     * @param isSnapshot whether the mount shows a single snapshot, with inode numbers like live
     *     ones
     * @param isNfsServer tells whether a thread ID belongs to NFS-Ganesha
     * @param invalidateAllAttributes drops the attributes of all inodes from the kernel's cache
     */
    public NfsExportedFileSystem(
            FileSystem inner,
            KernelCache kernel,
            boolean isSnapshot,
            IntPredicate isNfsServer,
            Runnable invalidateAllAttributes) {
        super(inner);
        this.kernel = kernel;
        this.isSnapshot = isSnapshot;
        this.isNfsServer = isNfsServer;
        this.invalidateAllAttributes = invalidateAllAttributes;
    }

    /** Records that an NFS server had started before this process took over the mount. */
    public void markExported() {
        isExported = true;
    }

    /** A thread of Ganesha that has taken a client's identity is checked by the kernel instead. */
    private boolean isFromNfsServer(Call call) {
        return call.caller().uid() == 0 && isNfsServer.test(call.pid());
    }

    /**
     * Ganesha calls statfs(2) before it exports a file system, and the kernel never caches that.
     */
    @Override
    public FileSystemStatistics statfs(Call call, InodeId inode) {
        if (!isExported && isFromNfsServer(call)) {
            call.requireMayBlock(); // There may be 100,000 inodes.
            isExported = true;
            invalidateAllAttributes.run();
        }
        return inner.statfs(call, inode);
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        CachedAttributes answer = inner.getAttributes(call, inode, forSize);
        if (!isExported) {
            return answer;
        }
        Attributes real = answer.attributes();
        // When the kernel asks only for the size, it needs the reply itself and shows it to no
        // application.
        boolean mayBeShownToServer = !forSize && call.caller().uid() == 0;
        if ((answer.validNs() <= 0 && !mayBeShownToServer) || !mayNeedNarrowing(real)) {
            return answer;
        }
        int narrowed = narrowedMode(call, inode, real) & ~privilegesInSnapshot(real);
        if (narrowed == real.mode()) {
            return answer;
        }
        if (!mayBeShownToServer || !isFromNfsServer(call)) {
            return new CachedAttributes(real, 0);
        }
        if (!isSameForKernel(refreshed.get(inode), real)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            if (kernel.refreshAttributes(inode, 0)) {
                refreshed.put(inode, real);
            }
        }
        boolean _ = kernel.invalidateAttributes(inode);
        return new CachedAttributes(real.withPrivileges(narrowed, real.uid(), real.gid()), 0);
    }

    /**
     * Returns whether the kernel's copy is still current. A directory's timestamps are ignored, so
     * that a busy directory is not refreshed constantly.
     */
    private static boolean isSameForKernel(@Nullable Attributes known, Attributes now) {
        return known != null
                && known.mode() == now.mode()
                && known.uid() == now.uid()
                && known.gid() == now.gid()
                && (!now.isRegular()
                        || (known.size() == now.size() && known.ctimeNs() == now.ctimeNs()));
    }

    private boolean mayNeedNarrowing(Attributes file) {
        return file.type() != FileType.SYMLINK
                && (file.mode() & (GROUP_BITS | OTHER_BITS | privilegesInSnapshot(file))) != 0;
    }

    private int privilegesInSnapshot(Attributes file) {
        if (!isSnapshot && !file.inode().isInSnapshot()) {
            return 0;
        }
        if (NoPrivilegesInSnapshots.isDevice(file)) {
            return file.mode();
        }
        return file.isRegular() ? Modes.SETUID | Modes.SETGID : 0;
    }

    private int narrowedMode(Call call, InodeId inode, Attributes file) {
        Acl acl = accessAcl(call, inode);
        if (acl != null) {
            return acl.narrow(file.mode(), file.uid(), file.gid());
        }
        // If the ACL has just been removed, the older mode still has its mask as the group's bits.
        int current = inner.getAttributes(call, inode, false).attributes().mode();
        return file.mode() & (current | ~(GROUP_BITS | OTHER_BITS));
    }

    private @Nullable Acl accessAcl(Call call, InodeId inode) {
        try {
            return Acl.decode(inner.getXattr(call, inode, Acl.ACCESS));
        } catch (FsException e) {
            if (e.errno() == Errno.ENODATA) {
                return null;
            }
            throw e;
        }
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        if (isExported && change.mode() instanceof Integer wanted && isFromNfsServer(call)) {
            Attributes real = inner.getAttributes(call, inode, false).attributes();
            Acl acl = accessAcl(call, inode);
            if (acl != null) {
                int mode = modeToStore(wanted, real, acl);
                return inner.setAttributes(call, inode, change.withMode(mode));
            }
        }
        return inner.setAttributes(call, inode, change);
    }

    /**
     * Returns the mode to store for a client's chmod(2) of a file with an ACL. A command such as
     * {@code chmod u+x} writes the narrowed bits back, and must not shrink the ACL. But {@code
     * chmod 700} can send the same mode, and must not leave access open that the client cannot see.
     *
     * @throws FsException EPERM if the mode could have either meaning
     */
    private static int modeToStore(int wanted, Attributes real, Acl acl) {
        int shown = acl.narrow(real.mode(), real.uid(), real.gid());
        boolean removesNothing = (shown & ~wanted) == 0 && (wanted & GROUP_BITS) != 0;
        int mode = removesNothing ? wanted | acl.maskBeyondOwningGroup() : wanted;
        for (int bits : new int[] {GROUP_BITS, OTHER_BITS}) {
            if ((real.mode() & ~mode & bits) != 0 && (shown & ~wanted & bits) == 0) {
                throw new FsException(
                        Errno.EPERM, "the new mode would remove permissions that NFS hides");
            }
        }
        return mode;
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        return name.equals(CAN_EXPORT_NAME) && call.pid() != 0
                ? new byte[0]
                : inner.getXattr(call, inode, name);
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        inner.setXattr(call, inode, name, value, flags, killSgid);
        if (isExported && name.equals(Acl.ACCESS)) {
            // The kernel's own invalidation would not discard a reply that is under way.
            boolean _ = kernel.invalidateAttributes(inode);
        }
    }

    /**
     * NFS sends flock(2) as an fcntl(2) lock on the whole file, which flock(2) on a mount would not
     * see. So the NFS server gets such a lock in both kinds, and any unlock ends the flock.
     */
    @Override
    public void setLock(
            Call call, InodeId inode, long handle, long owner, FileLock lock, boolean waits) {
        boolean isWhole = lock.start() == 0 && lock.end() == Long.MAX_VALUE;
        boolean unlocks = lock.type() == FileLock.Type.UNLOCK;
        if (!isExported || lock.flock() || !(isWhole || unlocks) || !isNfsServer.test(call.pid())) {
            inner.setLock(call, inode, handle, owner, lock, waits);
            return;
        }
        call.requireMayBlock();
        inner.setLock(call, inode, handle, owner, asFlock(lock.type(), lock), waits);
        try {
            inner.setLock(call, inode, handle, owner, lock, waits);
        } catch (FsException e) {
            inner.setLock(call, inode, handle, owner, asFlock(FileLock.Type.UNLOCK, lock), false);
            throw e;
        }
    }

    private static FileLock asFlock(FileLock.Type type, FileLock lock) {
        return new FileLock(true, type, 0, Long.MAX_VALUE, lock.pid());
    }

    /** An entry does not include the ACL, so a later GETATTR decides what the kernel may cache. */
    private Entry uncached(Entry entry) {
        return isExported && mayNeedNarrowing(entry.attributes())
                ? new Entry(entry.attributes(), entry.entryValidNs(), 0)
                : entry;
    }

    private Created uncached(Created created) {
        return new Created(uncached(created.entry()), created.opened());
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        return uncached(inner.lookup(call, parent, name));
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        inner.readDirectory(
                call,
                inode,
                handle,
                position,
                plus,
                sink.mapping(UnaryOperator.identity(), this::uncached));
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        return uncached(inner.makeNode(call, parent, name, mode, rdev));
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        return uncached(inner.makeDirectory(call, parent, name, mode));
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        return uncached(inner.link(call, inode, newParent, newName));
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        return uncached(inner.create(call, parent, name, mode, flags));
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        return uncached(inner.createUnnamed(call, parent, mode, flags));
    }
}
