package org.keelfs.client.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Entry;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Prevents a rename(2) from succeeding in the kernel alone (docs/decisions/0124). Thread-safe.
 *
 * <p>The kernel looks up the old name, and then the new one. If another mount makes the same rename
 * in between, both names have the same inode. The kernel then returns 0 and sends no RENAME
 * (vfs_rename in fs/namei.c), so both programs believe that they have moved the file.
 */
public final class MovedFiles {
    /** Marks a second nodeid of a file. No inode number has this bit. */
    private static final long ALIAS = 1L << 63;

    /** Inodes with the same remainder share a slot. */
    private static final int SLOTS = 1 << 16;

    /** Numbers of rename, renameat and renameat2 on x86-64. */
    private static final Set<String> X86_RENAMES = Set.of("82", "264", "316");

    /** Numbers of renameat and renameat2 on arm64 and others (asm-generic/unistd.h). */
    private static final Set<String> GENERIC_RENAMES = Set.of("38", "276");

    /** A thread that has sent a request sleeps within this time, also on a busy host. */
    private static final long ASLEEP_NS = 1_000_000_000;

    private static final long POLL_INTERVAL_NS = 100_000;

    /** A name of an inode. */
    public record ToldName(InodeId inode, InodeId parent, Name name) {}

    private final AtomicReferenceArray<@Nullable ToldName> told = new AtomicReferenceArray<>(SLOTS);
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

    /** The name that the kernel has last learnt for the inode; null when it is this or unknown. */
    public @Nullable ToldName otherName(InodeId inode, InodeId parent, Name name) {
        ToldName last = told.get(slot(inode));
        boolean known = last != null && last.inode.equals(inode);
        return known && !new ToldName(inode, parent, name).equals(last) ? last : null;
    }

    /**
     * The answer to a lookup that finds an inode whose {@link #otherName} may be gone. A caller in
     * rename(2) gets a file under a second nodeid, so the kernel sends RENAME. That request has
     * only names. The kernel keeps nothing of the alias.
     *
     * @return null when the ordinary answer is right
     * @throws FsException ESTALE for a directory, below whose alias the kernel would cache names.
     *     The kernel repeats the rename.
     */
    public @Nullable Entry answerInRename(Call call, Attributes found, InodeId parent, Name name) {
        InodeId inode = found.inode();
        if ((found.isDirectory() && !latestLookups.isLatest(call, inode)) || !isInRename(call)) {
            return null;
        }
        if (found.isDirectory()) {
            onTold(inode, parent, name);
            throw new FsException(Errno.ESTALE, inode + " has been moved");
        }
        // The kernel applies the rename to the alias only.
        kernel.invalidateAttributes(inode);
        return new Entry(found.withInode(new InodeId(inode.value() | ALIAS)), 0, 0);
    }

    /** False also when this process may not inspect the caller (proc_pid_syscall(5)). */
    private static boolean isInRename(Call call) {
        call.beforeWait();
        Path file = Path.of("/proc/" + call.pid() + "/syscall");
        long beganNs = System.nanoTime();
        try {
            String state = Files.readString(file);
            while (state.startsWith("running") && System.nanoTime() - beganNs < ASLEEP_NS) {
                LockSupport.parkNanos(POLL_INTERVAL_NS);
                state = Files.readString(file);
            }
            boolean x86 = Files.readString(Path.of("/proc/sys/kernel/arch")).startsWith("x86_64");
            return (x86 ? X86_RENAMES : GENERIC_RENAMES).contains(state.split(" ", 2)[0]);
        } catch (IOException _) {
            return false;
        }
    }
}
