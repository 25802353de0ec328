package org.keelfs.fuse.kernel;

import static org.keelfs.fuse.kernel.protocol.InitFlag.*;
import static org.keelfs.fuse.kernel.protocol.InitFlag.HAS_SYNCFS;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.keelfs.fuse.kernel.protocol.FuseStructs;
import org.keelfs.fuse.kernel.protocol.FuseStructs.InitIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.InitOut;

/**
 * The protocol version and features on which the kernel and the adapter agreed in INIT.
 *
 * @param minor protocol minor version in effect, at most {@link FuseStructs#MINOR}
 * @param flags init flags in effect
 * @param kernelMinor the kernel's own minor version
 */
record Negotiation(int minor, long flags, int kernelMinor) {
    /**
     * Older kernels have smaller structs and lack features that the adapter needs. 7.31 is Linux
     * 5.4.
     */
    static final int MINOR_MIN = 31;

    /**
     * Background requests at a time (read-ahead, async direct I/O, release). The default of 12 is
     * too few.
     */
    static final int BACKGROUND_MAX = 128;

    /**
     * Number of background requests at which the kernel considers the device congested: three
     * quarters of the maximum, as in the kernel itself.
     */
    static final int CONGESTION_THRESHOLD = 96;

    /* Flags to ask for. These are left out on purpose: WRITEBACK_CACHE lets the kernel decide
     * sizes, which several mounts share. REQUEST_TIMEOUT aborts the whole connection because of one
     * blocked lock. EXPLICIT_INVAL_DATA lets the mount of a stopped daemon serve its pages for
     * ever. NO_OPEN_SUPPORT allows no choice of caching for each open. PASSTHROUGH goes around the
     * encryption. ALLOW_IDMAP hides owners.
     */
    private static final long WANTED =
            ASYNC_READ
                    | ATOMIC_O_TRUNC
                    | EXPORT_SUPPORT
                    | BIG_WRITES
                    | AUTO_INVAL_DATA
                    | DO_READDIRPLUS
                    | READDIRPLUS_AUTO
                    | ASYNC_DIO
                    | PARALLEL_DIROPS
                    | ABORT_ERROR
                    | MAX_PAGES
                    | CACHE_SYMLINKS
                    | HANDLE_KILLPRIV_V2
                    | SETXATTR_EXT
                    | INIT_EXT
                    | CREATE_SUPP_GROUP
                    | HAS_EXPIRE_ONLY
                    | DIRECT_IO_ALLOW_MMAP
                    | HAS_RESEND
                    | HAS_SYNCFS;

    boolean has(long flag) {
        return (flags & flag) != 0;
    }

    /**
     * Returns whether the kernel may cache directory entries, which requires that it can expire
     * them (Linux 6.2).
     */
    boolean mayKeepNames() {
        return has(HAS_EXPIRE_ONLY);
    }

    /**
     * Returns whether the kernel may cache negative directory entries. Linux 6.19 to 7.1 do not
     * expire them when told to, which their protocol version does not show.
     *
     * @param release result of {@link #kernelRelease}
     */
    boolean mayKeepAbsences(String release) {
        return mayKeepNames()
                && !release.isEmpty()
                && (isBefore(release, 6, 19) || !isBefore(release, 7, 2));
    }

    /** Whether a kernel release is older than this version. False if the release is unknown. */
    static boolean isBefore(String release, int major, int minor) {
        String[] numbers = release.split("[^0-9]+", 3);
        return numbers.length > 1
                && Integer.parseInt(numbers[0]) * 1000 + Integer.parseInt(numbers[1])
                        < major * 1000 + minor;
    }

    /** Release of the running kernel, as in uname(2). Empty without /proc. */
    static String kernelRelease() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/osrelease")).strip();
        } catch (IOException _) {
            return "";
        }
    }

    /**
     * Decodes INIT at {@code at} and writes the body of the reply.
     *
     * @param pageBytes the kernel's page size, which is up to 64 KiB on arm64
     */
    static Negotiation answer(
            ByteBuffer in, int at, ByteBuffer out, int outAt, MountOptions options, int pageBytes) {
        int major = in.getInt(at + InitIn.MAJOR);
        int kernelMinor = in.getInt(at + InitIn.MINOR);
        if (major != FuseStructs.MAJOR || kernelMinor < MINOR_MIN) {
            throw new MountException(
                    "the kernel speaks FUSE %d.%d; needed is %d.%d (Linux 5.4) or newer"
                            .formatted(major, kernelMinor, FuseStructs.MAJOR, MINOR_MIN));
        }
        long offered = Integer.toUnsignedLong(in.getInt(at + InitIn.FLAGS));
        if ((offered & INIT_EXT) != 0) {
            offered |= Integer.toUnsignedLong(in.getInt(at + InitIn.FLAGS2)) << 32;
        }
        long flags = offered & wanted(options);
        int minor = Math.min(kernelMinor, FuseStructs.MINOR);
        for (int i = 0; i < InitOut.SIZE; i += Long.BYTES) {
            out.putLong(outAt + i, 0);
        }
        out.putInt(outAt + InitOut.MAJOR, FuseStructs.MAJOR);
        out.putInt(outAt + InitOut.MINOR, minor);
        out.putInt(outAt + InitOut.MAX_READAHEAD, in.getInt(at + InitIn.MAX_READAHEAD));
        out.putInt(outAt + InitOut.FLAGS, (int) flags);
        out.putShort(outAt + InitOut.MAX_BACKGROUND, (short) BACKGROUND_MAX);
        out.putShort(outAt + InitOut.CONGESTION_THRESHOLD, (short) CONGESTION_THRESHOLD);
        out.putInt(outAt + InitOut.MAX_WRITE, MountOptions.WRITE_BYTES_MAX);
        out.putInt(outAt + InitOut.TIME_GRAN, 1);
        out.putShort(outAt + InitOut.MAX_PAGES, (short) (MountOptions.WRITE_BYTES_MAX / pageBytes));
        out.putInt(outAt + InitOut.FLAGS2, (int) (flags >>> 32));
        return new Negotiation(minor, flags, kernelMinor);
    }

    private static long wanted(MountOptions options) {
        long wanted = WANTED;
        if (options.acl()) {
            // POSIX_ACL implies default_permissions.
            wanted |= options.kernelChecks() ? POSIX_ACL | DONT_MASK : DONT_MASK;
        }
        if (options.locks()) {
            wanted |= POSIX_LOCKS | FLOCK_LOCKS;
        }
        return wanted;
    }
}
