package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.vfs.LostFiles;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.RowRepair;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rescues the dirty data of an evicted mount, which can no longer be written to the original files.
 * The data is stored as sparse files in lost+found/HOST-TIME, with the permissions of the mount's
 * next session. A single thread does the work. A file is linked into its directory only once it is
 * durable.
 */
final class LostAndFound {
    private static final Logger LOG = LoggerFactory.getLogger(LostAndFound.class);

    private static final Name PATH = Name.of("user.keelfs.path");
    private static final Name RANGES = Name.of("user.keelfs.ranges");

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    /**
     * Only one user may enter the new directories, because the original directories also protected
     * the file.
     */
    private static final int DIRECTORY_MODE = 0700;

    private static final int FILE_MODE = 0600;

    /** With an ACL, the group's bit is that of the mask, and so covers named users too. */
    private static final int WRITABLE_BY_OTHERS = 0022;

    private static final int NAME_ATTEMPTS = 4;

    /** Files that are lost within this time share a directory. */
    private static final Duration TOGETHER = Duration.ofSeconds(10);

    /** Delay before a retry after a server has not responded. */
    private static final Duration RETRY = Duration.ofSeconds(2);

    /** Time allowed for the remaining files at unmount. {@code down} has no more to spare. */
    private static final Duration END = Duration.ofSeconds(5);

    private static final Duration POLL = Duration.ofMillis(20);

    /** Number of ranges that fit into an extended attribute. SEEK_DATA still finds all of them. */
    private static final int RANGES_MAX = 1_500;

    /** Longest original name that is reused, which leaves space for two numbers in the new name. */
    private static final int OLD_NAME_BYTES_MAX = 200;

    private final ClientStack stack;
    private final FileSystem files;
    private final LostFiles lost;
    private final KernelCache kernel;
    private final Path stateDir;

    private final AtomicBoolean isStopped = new AtomicBoolean();

    private final SecureRandom random = new SecureRandom();
    private final Thread thread = Thread.ofVirtual().name("keelfs-lost").unstarted(this::run);

    /** The time in the name of the latest directory. Guarded by this object. */
    private Instant evicted = Instant.EPOCH;

    /**
     * Random suffix for a directory name that is taken. It is reused for as long as it works, so
     * that the files share a directory. Guarded by this object.
     */
    private int suffix = random.nextInt();

    /** A directory and its path for the log. */
    private record Place(InodeId inode, String path) {}

    LostAndFound(ClientStack stack, KernelCache kernel, Path stateDir) {
        this.stateDir = stateDir;
        this.stack = stack;
        this.files = stack.fileSystem();
        this.lost = stack.vfs().lostFiles();
        this.kernel = kernel;
    }

    void start() {
        lost.begin();
        thread.start();
    }

    /** Waits a short time for the files that are left. */
    void awaitKept() {
        long beganNs = System.nanoTime();
        while (lost.heldBytes() > 0 && System.nanoTime() - beganNs < END.toNanos()) {
            LockSupport.parkNanos(POLL.toNanos());
        }
    }

    /** Writes the files that are left to the spool, and returns their paths. Runs once. */
    List<String> stop() {
        if (isStopped.getAndSet(true)) {
            return List.of();
        }
        List<LostFiles.LostFile> left = lost.held();
        thread.interrupt();
        for (LostFiles.LostFile file : left) {
            boolean _ = tryKeepInSpool(file, "the mount ends");
        }
        return left.stream().map(file -> stack.path(file.inode())).toList();
    }

    private boolean tryKeepInSpool(LostFiles.LostFile file, @Nullable String why) {
        String path = Printable.of(stack.path(file.inode()));
        try {
            LOG.error(
                    "The unsynced bytes of {} wait in {} for the next mount, because lost+found does not take them: {}",
                    path,
                    SpoolWriter.keep(stack.parts(), file, stateDir),
                    why);
            return true;
        } catch (IOException | FsException e) {
            LOG.error("The unsynced bytes of {} cannot be kept: {}; {}", path, why, e.getMessage());
            return false;
        }
    }

    private void run() {
        try {
            while (true) {
                LostFiles.LostFile file = lost.take();
                if (tryKeep(file)) {
                    lost.release(file);
                } else {
                    lost.putBack(file);
                    LockSupport.parkNanos(RETRY.toNanos());
                }
            }
        } catch (InterruptedException _) {
            LOG.debug("The mount ends");
        }
    }

    /**
     * Saves a file, and returns false if it needs another attempt. A missing reply is not treated
     * as a refusal.
     */
    synchronized boolean tryKeep(LostFiles.LostFile file) {
        String path = stack.path(file.inode());
        try {
            LOG.warn(
                    "The unsynced bytes of {} are kept in {}",
                    Printable.of(path),
                    Printable.of(keep(file, path)));
        } catch (FsException e) {
            if (e.errno() == Errno.EINTR) {
                Thread.currentThread().interrupt();
                return false;
            }
            if (e.errno() == Errno.EIO || e.errno() == Errno.ESTALE) {
                LOG.debug("{} waits for lost+found: {}", file.inode(), e.getMessage());
                return false;
            }
            return tryKeepInSpool(file, e.getMessage());
        }
        return true;
    }

    /** Returns the path of the new file. */
    private String keep(LostFiles.LostFile file, String path) {
        // This call waits for the next session, whose permissions apply.
        var _ = files.getAttributes(call(Caller.ROOT), InodeId.ROOT);
        Call call = call(writer(file.known()));
        if (file.time().isAfter(evicted.plus(TOGETHER))) {
            evicted = file.time();
        }
        Place place = place(call, file.inode());
        try (VolumeFile kept = new Volume(files, call).createUnnamed(place.inode, FILE_MODE)) {
            InodeId inode = kept.inode();
            file.sectors()
                    .forEach((offset, bytes) -> kept.writeFully(offset, ByteBuffer.wrap(bytes)));
            files.setXattr(call, inode, PATH, path.getBytes(StandardCharsets.UTF_8), 0, false);
            files.setXattr(
                    call,
                    inode,
                    RANGES,
                    ranges(file.sectors()).getBytes(StandardCharsets.US_ASCII),
                    0,
                    false);
            kept.fsync();
            if (file.known() instanceof Attributes old && !files.privileges().isUnprivileged()) {
                giveToOwner(call, inode, old);
            }
            Name name = link(call, inode, place.inode, name(file.inode(), path));
            files.fsyncDirectory(call, place.inode, 0, false);
            return place.path + "/" + name;
        }
    }

    private static Call call(Caller caller) {
        return new Call(caller, 0, 0, true);
    }

    /**
     * Returns the identity under which a file is saved. An unprivileged host acts as the owner of
     * the file, because it would otherwise act as nobody, whose files many users can read. The
     * calls of a user's mount always run as that user.
     */
    private Caller writer(@Nullable Attributes known) {
        SessionPrivileges privileges = files.privileges();
        if (!privileges.isUnprivileged() || privileges.isLoggedInUser()) {
            return Caller.ROOT;
        }
        if (known == null || known.uid() == 0 || !privileges.hasUid(known.uid())) {
            throw new FsException(Errno.EPERM, "this host may not act as the owner of the file");
        }
        return new Caller(known.uid(), known.gid(), new int[0]);
    }

    /**
     * The directory HOST-TIME, in the topmost directory above the file that the caller may write.
     */
    private Place place(Call call, InodeId file) {
        var candidates = new ArrayList<>(List.of(InodeId.ROOT));
        candidates.addAll(lost.ancestors(file));
        for (InodeId top : candidates) {
            try {
                if (stack.checked().mayWrite(call, top)) {
                    var above = new Place(top, top.equals(InodeId.ROOT) ? "" : stack.path(top));
                    return directory(
                            call,
                            directory(call, above, topName(call, top)),
                            Host.name() + "-" + TIME.format(evicted));
                }
            } catch (FsException e) {
                if (e.errno() == Errno.EIO || e.errno() == Errno.EINTR) {
                    throw e;
                }
                LOG.debug("{} takes no lost+found: {}", top, e.getMessage());
            }
        }
        throw new FsException(Errno.EACCES, "no directory above the file takes a lost+found");
    }

    /** In a shared directory each user gets a name of their own. */
    private String topName(Call call, InodeId top) {
        SessionPrivileges privileges = files.privileges();
        String name = RowRepair.LOST_AND_FOUND.toString();
        if (!privileges.isUnprivileged()) {
            return name;
        }
        int uid = uidOf(call);
        return files.getAttributes(call, top).attributes().uid() == uid
                ? name
                : name + "-" + Integer.toUnsignedString(uid);
    }

    private int uidOf(Call call) {
        SessionPrivileges privileges = files.privileges();
        return privileges.isLoggedInUser()
                ? privileges.uids().ranges().getFirst().first()
                : call.caller().uid();
    }

    /**
     * Finds or makes a directory that only the caller may change. Another user may have taken the
     * name in advance, in order to see or replace the files. The name then gets a random suffix.
     */
    private Place directory(Call call, Place parent, String wanted) {
        for (int attempt = 0; attempt < NAME_ATTEMPTS; attempt++) {
            suffix = attempt < 2 ? suffix : random.nextInt();
            String name = attempt == 0 ? wanted : "%s-%08x".formatted(wanted, suffix);
            Attributes found = findOrMakeDirectory(call, parent, Name.of(name));
            if (found.isDirectory()
                    && found.uid() == uidOf(call)
                    && (found.mode() & WRITABLE_BY_OTHERS) == 0) {
                return new Place(found.inode(), parent.path + "/" + name);
            }
        }
        throw new FsException(Errno.EEXIST, "other users own " + wanted + " and similar names");
    }

    private Attributes findOrMakeDirectory(Call call, Place parent, Name name) {
        try {
            return new Volume(files, call).findOrMakeDirectory(parent.inode, name, DIRECTORY_MODE);
        } finally {
            tellKernel(parent.inode, name);
        }
    }

    /**
     * Changes the owner to that of the original file. A file that would exceed that owner's quota
     * remains owned by root.
     */
    private void giveToOwner(Call call, InodeId inode, Attributes old) {
        try {
            var _ = files.setAttributes(call, inode, AttributeChange.ofOwner(old.uid(), old.gid()));
        } catch (FsException e) {
            if (e.errno() != Errno.EDQUOT) {
                throw e;
            }
        }
    }

    /** Builds the new name from the file's old inode number and its last known name. */
    private static String name(InodeId inode, String path) {
        String old = path.substring(path.lastIndexOf('/') + 1);
        boolean fits = path.startsWith("/") && Name.of(old).length() <= OLD_NAME_BYTES_MAX;
        return Long.toUnsignedString(inode.value()) + (fits ? "-" + old : "");
    }

    /**
     * Links the file under an unused name. An existing file is never replaced, because the same
     * file may be lost twice.
     */
    private Name link(Call call, InodeId inode, InodeId directory, String wanted) {
        for (int count = 1; ; count++) {
            Name name = Name.of(count == 1 ? wanted : wanted + "." + count);
            try {
                var _ = files.link(call, inode, directory, name);
                return name;
            } catch (FsException e) {
                if (e.errno() != Errno.EEXIST) {
                    throw e;
                }
            } finally {
                tellKernel(directory, name);
            }
        }
    }

    /**
     * Invalidates the kernel's cache of a directory, because the change did not go through the
     * kernel and no recall will report it.
     */
    private void tellKernel(InodeId directory, Name name) {
        boolean _ = kernel.invalidateData(directory, 0, 0);
        kernel.expireNames(directory, List.of(name));
    }

    /** OFFSET+LENGTH in bytes for each range, with spaces between them. */
    private static String ranges(NavigableMap<Long, byte[]> sectors) {
        var lengths = new TreeMap<Long, Long>();
        sectors.forEach(
                (offset, bytes) -> {
                    Map.Entry<Long, Long> last = lengths.lastEntry();
                    boolean follows = last != null && last.getKey() + last.getValue() == offset;
                    lengths.merge(
                            follows ? lengths.lastKey() : offset, (long) bytes.length, Long::sum);
                });
        return lengths.entrySet().stream()
                .limit(RANGES_MAX)
                .map(range -> range.getKey() + "+" + range.getValue())
                .collect(Collectors.joining(" ", "", lengths.size() > RANGES_MAX ? " ..." : ""));
    }
}
