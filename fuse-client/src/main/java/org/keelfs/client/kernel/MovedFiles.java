package org.keelfs.client.kernel;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.SystemCall;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Prevents a rename(2) from succeeding in the kernel without ever reaching the file system
 * (docs/decisions/0124). Thread-safe.
 *
 * <p>The kernel looks up the old name and then the new one. If another mount performs the same
 * rename in between, both names resolve to the same inode. The kernel then returns 0 and sends no
 * RENAME (vfs_rename in fs/namei.c), so both applications believe that they have moved the file. To
 * prevent this, the second lookup returns the file under an alias, a different nodeid.
 */
public final class MovedFiles {
    /** Marks a second nodeid of a file. No inode number has this bit. */
    private static final long ALIAS = 1L << 63;

    /** Inodes with the same remainder share a slot. */
    private static final int SLOTS = 1 << 16;

    /** A directory entry of an inode, as reported to the kernel. */
    public record ToldName(InodeId inode, InodeId parent, Name name) {}

    private final AtomicReferenceArray<@Nullable ToldName> told = new AtomicReferenceArray<>(SLOTS);

    /** By thread, the old name that its rename has kept from being dropped. */
    private final Map<Integer, ToldName> undropped = new ConcurrentHashMap<>();

    private final LatestLookups latestLookups;
    private final KernelCache kernel;

    public MovedFiles(LatestLookups latestLookups, KernelCache kernel) {
        this.latestLookups = latestLookups;
        this.kernel = kernel;
    }

    /** The inode of a nodeid, which may be an alias. */
    public static InodeId withoutAlias(InodeId nodeid) {
        return (nodeid.value() & ALIAS) == 0 ? nodeid : new InodeId(nodeid.value() & ~ALIAS);
    }

    private static int slot(InodeId inode) {
        return (int) inode.value() & (SLOTS - 1);
    }

    /** The kernel learns that the inode has this name. */
    public void onTold(InodeId inode, InodeId parent, Name name) {
        told.set(slot(inode), new ToldName(inode, parent, name));
    }

    /**
     * Returns the name that was last reported to the kernel for the inode, or null if that is the
     * given name or is unknown.
     */
    public @Nullable ToldName otherName(InodeId inode, InodeId parent, Name name) {
        ToldName last = told.get(slot(inode));
        boolean known = last != null && last.inode.equals(inode);
        return known && !new ToldName(inode, parent, name).equals(last) ? last : null;
    }

    /**
     * Returns the reply to a lookup that found an inode whose {@link #otherName} may be gone. A
     * caller inside rename(2) gets the file under a second nodeid, so that the kernel sends RENAME,
     * a request that contains only names. The kernel caches nothing about the alias.
     *
     * @return null if the ordinary reply is correct
     * @throws FsException ESTALE for a directory, because the kernel would cache entries below its
     *     alias. The kernel then retries the rename.
     */
    public @Nullable Entry answerInRename(Call call, Attributes found, InodeId parent, Name name) {
        InodeId inode = found.inode();
        if ((found.isDirectory() && !latestLookups.isLatest(call, inode)) || !isInRename(call)) {
            return null;
        }
        if (found.isDirectory()) {
            onTold(inode, parent, name);
            // With ENOENT the kernel sends RENAME, which finds that the old name is gone.
            throw new FsException(
                    kernel.repeatsAfterStale(call.pid()) ? Errno.ESTALE : Errno.ENOENT,
                    inode + " has been moved");
        }
        // The kernel applies the rename to the alias only.
        kernel.invalidateAttributes(inode);
        return new Entry(found.withInode(new InodeId(inode.value() | ALIAS)), 0, 0);
    }

    /**
     * Prepares the reply to a lookup that has found a directory in a new parent. The kernel moves
     * the entry that it still has for the old name, and needs the rename lock of the file system
     * for that. Inside a rename(2) it already has that lock, and fails with ESTALE (__d_unalias in
     * fs/dcache.c). So the old entry is dropped first.
     *
     * @param found the new name
     * @param isAbsent asks the server, because dropping a name that is in use again would detach
     *     the mounts below it
     * @throws FsException ESTALE if the rename has locked the old parent. The kernel then unlocks
     *     it and retries, and the retry {@link #finishDrop finishes the drop}
     */
    public void dropOldName(Call call, ToldName old, ToldName found, Predicate<ToldName> isAbsent) {
        if (!drop(call, old, isAbsent) && kernel.repeatsAfterStale(call.pid())) {
            // A thread that is killed before its retry leaves its entry.
            undropped.keySet().removeIf(thread -> SystemCall.hasLeft(thread, SystemCall.UNKNOWN));
            undropped.put(call.pid(), old);
            onTold(found.inode, found.parent, found.name);
            // Even a retry without a path to look up then sends a request before it locks.
            kernel.invalidateAttributes(old.parent);
            throw new FsException(Errno.ESTALE, old.inode + " still has its old name");
        }
    }

    /** Precedes each request with which the kernel may begin the retry of a rename. */
    public void finishDrop(Call call, Predicate<ToldName> isAbsent) {
        if (undropped.get(call.pid()) instanceof ToldName old && drop(call, old, isAbsent)) {
            undropped.remove(call.pid());
        }
    }

    /** Returns false if the name has yet to be dropped. */
    private boolean drop(Call call, ToldName old, Predicate<ToldName> isAbsent) {
        if (!isInRename(call)) {
            return true;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        return !isAbsent.test(old) || kernel.dropName(old.parent, old.name);
    }

    /**
     * Returns whether the caller is inside rename(2). Also returns false if this process may not
     * inspect the caller (proc_pid_syscall(5)).
     */
    private static boolean isInRename(Call call) {
        call.requireMayBlock();
        return SystemCall.of(call.pid()).isRename();
    }
}
