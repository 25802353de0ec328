package org.keelfs.fuse.kernel;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;

/**
 * Options of a mount.
 *
 * @param source first column of /proc/mounts
 * @param allowOther other users than the mounting one may use the mount (allow_other; ordinary
 *     users need user_allow_other in /etc/fuse.conf)
 * @param flags options of mount(8)
 * @param acl POSIX ACLs: the file system stores system.posix_acl_* xattrs and applies default ACLs
 *     and umask
 * @param readers threads that read requests, or {@link #READERS_BY_CPU}
 * @param movedBytesMax memory for waiting requests and replies of 128 KiB or more
 * @param readAheadKb the kernel's read-ahead, which only root can set; 0 keeps the system's 128
 * @param locks fcntl(2) and flock(2) locks go to the file system instead of staying in this kernel
 * @param ownDirectories directories that this process needs to run (stores, logs): a mount point
 *     may not contain them
 * @param kernelChecks the kernel checks modes and ACLs (default_permissions)
 * @param syncfs whether to mount as fuseblk ({@link SyncSupport})
 */
public record MountOptions(
        String source,
        boolean allowOther,
        Set<MountFlag> flags,
        boolean acl,
        int readers,
        long movedBytesMax,
        int readAheadKb,
        boolean locks,
        List<Path> ownDirectories,
        boolean kernelChecks,
        Syncfs syncfs) {
    /** The values of the setting syncfs. */
    public enum Syncfs {
        AUTO,
        ON,
        OFF
    }

    /** Largest READ and WRITE, 1 MiB: what the kernel takes without a sysctl (256 pages). */
    public static final int WRITE_BYTES_MAX = 1 << 20;

    /** Value of {@link #readers} that selects twice the number of processors, but at least 4. */
    public static final int READERS_BY_CPU = 0;

    /** Usual value of {@link #movedBytesMax}. */
    public static final long MOVED_BYTES_MAX = 64L << 20;

    public MountOptions {
        ownDirectories = List.copyOf(ownDirectories);
        flags = Set.copyOf(flags);
    }

    /**
     * Returns the number of reader threads. The default is twice the number of processors, so that
     * while one reader copies a large reply, another can serve its processor's queue.
     */
    int readersOrDefault() {
        return readers > 0 ? readers : Math.max(4, 2 * Runtime.getRuntime().availableProcessors());
    }

    /** Options that fit most uses. */
    public static MountOptions of(String source, boolean acl) {
        return new MountOptions(
                source,
                true,
                Set.of(),
                acl,
                READERS_BY_CPU,
                MOVED_BYTES_MAX,
                4096,
                false,
                List.of(),
                true,
                Syncfs.OFF);
    }

    /**
     * Returns these options adjusted to a session's permissions. A mount with the role reader is
     * read-only. A user's mount is accessible only to that user, and has no kernel permission
     * checks because the kernel does not know the user's groups.
     */
    MountOptions within(SessionPrivileges privileges) {
        var all = new HashSet<>(flags);
        if (privileges.role() == VolumeRole.READER) {
            all.add(MountFlag.RO);
        }
        boolean ofHost = !privileges.isLoggedInUser();
        return new MountOptions(
                source,
                allowOther && ofHost,
                all,
                acl,
                readers,
                movedBytesMax,
                readAheadKb,
                locks,
                ownDirectories,
                kernelChecks && ofHost,
                syncfs);
    }

    /** The flags as words, in the order of mount(8). */
    public List<String> words() {
        var words = new ArrayList<String>();
        words.add(flags.contains(MountFlag.RO) ? MountFlag.RO.word() : "rw");
        for (MountFlag flag : MountFlag.values()) {
            if (flag != MountFlag.RO && flags.contains(flag)) {
                words.add(flag.word());
            }
        }
        return words;
    }
}
