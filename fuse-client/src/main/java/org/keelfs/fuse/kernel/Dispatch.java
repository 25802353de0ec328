package org.keelfs.fuse.kernel;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.SystemCall;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.fuse.kernel.protocol.FuseStructs.AccessIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.BatchForgetIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.CopyFileRange;
import org.keelfs.fuse.kernel.protocol.FuseStructs.CreateIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.EntryOut;
import org.keelfs.fuse.kernel.protocol.FuseStructs.FallocateIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.FlushIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.ForgetIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.FsyncIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.GetattrIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Getxattr;
import org.keelfs.fuse.kernel.protocol.FuseStructs.LinkIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.LkIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Lseek;
import org.keelfs.fuse.kernel.protocol.FuseStructs.MkdirIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.MknodIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.OpenIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.OpenOut;
import org.keelfs.fuse.kernel.protocol.FuseStructs.ReadIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.ReleaseIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.RenameIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.SetattrIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.SetxattrIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.WriteIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.WriteOut;
import org.keelfs.fuse.kernel.protocol.InitFlag;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Decodes a FUSE request, calls the file system, and encodes the reply. There is one method per
 * opcode, and each returns the length of the reply's body. Thread-safe.
 */
final class Dispatch {
    /** Returned instead of a length when the request gets no reply. */
    static final int NO_REPLY = -1;

    private static final int RENAME_FLAGS_KNOWN = 7;

    /**
     * Largest copy for COPY_FILE_RANGE, whose reply has a 32-bit count. It is a multiple of the
     * page size below 2^31.
     */
    private static final long COPY_BYTES_MAX = 0x7fff_f000L;

    /** Search permission, in the mask of access(2). */
    private static final int X_OK = 1;

    private final FileSystem fs;
    private final KernelCache kernel;
    private final Inspector inspector;
    private final Callers callers;
    private final Ioctls ioctls;
    private final Negotiation negotiation;

    private final boolean mayKeepAbsences;

    final KnownDirectories directories = new KnownDirectories();
    final LocalRenames renames = new LocalRenames();

    Dispatch(FileSystem fs, KernelCache kernel, Inspector inspector, Negotiation negotiation) {
        this.fs = fs;
        this.kernel = kernel;
        this.inspector = inspector;
        this.ioctls = new Ioctls(fs);
        this.callers = new Callers(fs::privileges);
        this.negotiation = negotiation;

        this.mayKeepAbsences = negotiation.mayKeepAbsences(Negotiation.kernelRelease());
    }

    /**
     * Serves a request.
     *
     * @return length of the reply's body at {@link Exchange#BODY_AT}, or {@link #NO_REPLY}
     * @throws FsException the errno to reply
     * @throws org.keelfs.client.api.WouldBlock when the request must be served again with {@code
     *     mayBlock}
     */
    int serve(Exchange x, boolean mayBlock) {
        return switch (x.opcode()) {
            case Opcode.LOOKUP -> lookup(x, callers.plain(x, mayBlock));
            case Opcode.FORGET -> forget(x);
            case Opcode.BATCH_FORGET -> batchForget(x);
            case Opcode.GETATTR -> getattr(x, callers.plain(x, mayBlock));
            case Opcode.STATX -> statx(x, callers.plain(x, mayBlock));
            case Opcode.SETATTR -> setattr(x, changingMode(x, mayBlock));
            case Opcode.READLINK -> readlink(x, callers.plain(x, mayBlock));
            case Opcode.SYMLINK -> symlink(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.MKNOD ->
                    mknod(x, callers.withCredentials(x, x.intAt(MknodIn.UMASK), mayBlock));
            case Opcode.MKDIR ->
                    mkdir(x, callers.withCredentials(x, x.intAt(MkdirIn.UMASK), mayBlock));
            case Opcode.UNLINK -> unlink(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.RMDIR -> rmdir(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.RENAME ->
                    rename(x, callers.withCredentials(x, 0, mayBlock), RenameIn.SIZE, 0);
            case Opcode.RENAME2 -> rename2(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.LINK -> link(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.OPEN -> open(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.CREATE ->
                    create(x, callers.withCredentials(x, x.intAt(CreateIn.UMASK), mayBlock));
            case Opcode.TMPFILE ->
                    tmpfile(x, callers.withCredentials(x, x.intAt(CreateIn.UMASK), mayBlock));
            case Opcode.READ -> read(x, callers.plain(x, mayBlock));
            case Opcode.WRITE -> write(x, callers.plain(x, mayBlock));
            case Opcode.FLUSH -> flush(x, Callers.bare(x, mayBlock));
            case Opcode.RELEASE -> release(x, Callers.bare(x, mayBlock));
            case Opcode.FSYNC -> fsync(x, callers.plain(x, mayBlock));
            case Opcode.OPENDIR -> opendir(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.READDIR -> readdir(x, callers.plain(x, mayBlock), false);
            case Opcode.READDIRPLUS -> readdir(x, callers.plain(x, mayBlock), true);
            case Opcode.RELEASEDIR -> releasedir(x, Callers.bare(x, mayBlock));
            case Opcode.FSYNCDIR -> fsyncdir(x, callers.plain(x, mayBlock));
            case Opcode.ACCESS -> access(x, callers.plain(x, mayBlock));
            case Opcode.STATFS -> statfs(x, callers.plain(x, mayBlock));
            case Opcode.GETXATTR -> getxattr(x, mayBlock);
            case Opcode.LISTXATTR -> listxattr(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.SETXATTR -> setxattr(x, changingMode(x, mayBlock));
            case Opcode.REMOVEXATTR -> removexattr(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.FALLOCATE -> fallocate(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.LSEEK -> lseek(x, callers.plain(x, mayBlock));
            case Opcode.COPY_FILE_RANGE ->
                    copyFileRange(x, callers.withCredentials(x, 0, mayBlock), false);
            case Opcode.COPY_FILE_RANGE_64 ->
                    copyFileRange(x, callers.withCredentials(x, 0, mayBlock), true);
            case Opcode.GETLK -> getlk(x, callers.plain(x, mayBlock));
            case Opcode.SETLK -> setlk(x, callers.plain(x, mayBlock), false);
            case Opcode.SETLKW -> setlk(x, callers.plain(x, mayBlock), true);
            case Opcode.IOCTL -> ioctls.serve(x, callers.withCredentials(x, 0, mayBlock));
            case Opcode.SYNCFS -> syncfs(x, callers.plain(x, mayBlock));
            case Opcode.DESTROY -> destroy(x, callers.plain(x, mayBlock));
            case Opcode.NOTIFY_REPLY -> NO_REPLY;
            // POLL also gets this reply, and the kernel then treats files as always ready.
            default -> throw new FsException(Errno.ENOSYS, "unknown operation");
        };
    }

    /**
     * Undoes a request whose reply the kernel did not accept, because the kernel will never close
     * what the request opened.
     */
    void undo(Exchange x) {
        int body = Exchange.BODY_AT;
        Call call = callers.plain(x, true);
        switch (x.opcode()) {
            case Opcode.OPEN ->
                    fs.release(call, x.inode(), x.reply().getLong(body + OpenOut.FH), 0, false);
            case Opcode.OPENDIR ->
                    fs.releaseDirectory(call, x.inode(), x.reply().getLong(body + OpenOut.FH));
            case Opcode.CREATE, Opcode.TMPFILE -> {
                long handle = x.reply().getLong(body + EntryOut.SIZE + OpenOut.FH);
                var inode = new InodeId(x.reply().getLong(body + EntryOut.NODEID));
                fs.release(call, inode, handle, 0, false);
                fs.forget(inode, 1);
            }
            case Opcode.LOOKUP, Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK, Opcode.LINK -> {
                long inode = x.reply().getLong(body + EntryOut.NODEID);
                if (inode != 0) {
                    forget(new InodeId(inode), 1);
                }
            }
            case Opcode.SETATTR -> {
                // A truncation may have completed after the application got its reply, which
                // changed the size.
                boolean _ = kernel.invalidateAttributes(x.inode());
            }
            default -> {}
        }
    }

    /** Whether a request changes or opens something, so that it must not run twice. */
    static boolean leavesTraces(Exchange x) {
        return switch (x.opcode()) {
            case Opcode.SETATTR,
                    Opcode.SYMLINK,
                    Opcode.MKNOD,
                    Opcode.MKDIR,
                    Opcode.UNLINK,
                    Opcode.RMDIR,
                    Opcode.RENAME,
                    Opcode.RENAME2,
                    Opcode.LINK,
                    Opcode.CREATE,
                    Opcode.TMPFILE,
                    Opcode.SETXATTR,
                    Opcode.REMOVEXATTR,
                    Opcode.FALLOCATE,
                    Opcode.COPY_FILE_RANGE,
                    Opcode.COPY_FILE_RANGE_64,
                    Opcode.WRITE,
                    Opcode.OPEN,
                    Opcode.OPENDIR,
                    Opcode.IOCTL ->
                    true;
            default -> false;
        };
    }

    private int entry(Exchange x, Entry entry) {
        directories.onEntry(entry.attributes());
        return Encoder.entry(x.reply(), Exchange.BODY_AT, entry, mayKeepNames());
    }

    /**
     * Returns whether the kernel may cache directory entries. A stale entry is corrected with
     * ESTALE, once per system call, but the calls of processes outside this PID namespace cannot be
     * told apart.
     */
    private boolean mayKeepNames() {
        return negotiation.mayKeepNames() && !callers.hasOutsiders();
    }

    /**
     * Returns the context for a call that may change the mode. Only the kernel knows the groups of
     * a process outside this PID namespace, and it clears setgid itself. It may base that on an
     * outdated group, so this is relied on only for directories.
     */
    private Call changingMode(Exchange x, boolean mayBlock) {
        Call call = callers.withCredentials(x, 0, mayBlock);
        if (x.pid() != 0 || x.uid() == 0) {
            return call;
        }
        Attributes file = fs.getAttributes(call, x.inode()).attributes();
        return file.isDirectory() ? call.as(call.caller().withGroup(file.gid())) : call;
    }

    private int lookup(Exchange x, Call call) {
        callers.onProgramRequest(x);
        InodeId parent = x.inode();
        if (fs.privileges().isLoggedInUser() && x.stringAt(0).length > Name.BYTES_MAX) {
            // EACCES takes precedence over ENAMETOOLONG, and on a user's mount the kernel has
            // checked no permissions.
            fs.access(call, parent, X_OK);
        }
        Name name = x.nameAt(0);
        try {
            return entry(x, fs.lookup(call, parent, name));
        } catch (FsException e) {
            long validNs =
                    e.errno() == Errno.ENOENT && mayKeepAbsences && mayKeepNames()
                            ? fs.absenceValidNs(parent, name)
                            : 0;
            if (validNs <= 0) {
                throw e;
            }
            return Encoder.absence(x.reply(), Exchange.BODY_AT, validNs);
        }
    }

    private int forget(Exchange x) {
        forget(x.inode(), x.longAt(ForgetIn.NLOOKUP));
        return NO_REPLY;
    }

    private void forget(InodeId inode, long lookups) {
        directories.forget(inode);
        fs.forget(inode, lookups);
    }

    private int batchForget(Exchange x) {
        int count = x.intAt(BatchForgetIn.COUNT);
        for (int i = 0; i < count; i++) {
            int at = BatchForgetIn.SIZE + i * BatchForgetIn.ONE_SIZE;
            forget(
                    new InodeId(x.longAt(at + BatchForgetIn.ONE_NODEID)),
                    x.longAt(at + BatchForgetIn.ONE_NLOOKUP));
        }
        return NO_REPLY;
    }

    private int getattr(Exchange x, Call call) {
        boolean forSize = (x.intAt(GetattrIn.FLAGS) & GetattrIn.GETATTR_FH) != 0;
        return Encoder.attributesAnswer(
                x.reply(),
                Exchange.BODY_AT,
                directories.onAttributes(fs.getAttributes(call, x.inode(), forSize)));
    }

    private int statx(Exchange x, Call call) {
        return Encoder.statx(
                x.reply(),
                Exchange.BODY_AT,
                directories.onAttributes(fs.getAttributes(call, x.inode())));
    }

    private int setattr(Exchange x, Call call) {
        int valid = x.intAt(SetattrIn.VALID);
        var change =
                new AttributeChange(
                        has(valid, SetattrIn.FATTR_MODE) ? x.intAt(SetattrIn.MODE) & 07777 : null,
                        has(valid, SetattrIn.FATTR_UID) ? x.intAt(SetattrIn.UID) : null,
                        has(valid, SetattrIn.FATTR_GID) ? x.intAt(SetattrIn.GID) : null,
                        has(valid, SetattrIn.FATTR_SIZE) ? x.longAt(SetattrIn.FILE_SIZE) : null,
                        time(
                                x,
                                SetattrIn.FATTR_ATIME,
                                SetattrIn.FATTR_ATIME_NOW,
                                SetattrIn.ATIME,
                                SetattrIn.ATIMENSEC),
                        time(
                                x,
                                SetattrIn.FATTR_MTIME,
                                SetattrIn.FATTR_MTIME_NOW,
                                SetattrIn.MTIME,
                                SetattrIn.MTIMENSEC),
                        time(x, SetattrIn.FATTR_CTIME, 0, SetattrIn.CTIME, SetattrIn.CTIMENSEC),
                        has(valid, SetattrIn.FATTR_FH) ? x.longAt(SetattrIn.FH) : 0,
                        has(valid, SetattrIn.FATTR_KILL_SUIDGID));
        return Encoder.attributesAnswer(
                x.reply(), Exchange.BODY_AT, fs.setAttributes(call, x.inode(), change));
    }

    private static @Nullable Long time(
            Exchange x, int flag, int nowFlag, int secondsAt, int nanosAt) {
        int valid = x.intAt(SetattrIn.VALID);
        if (has(valid, nowFlag)) {
            return AttributeChange.NOW;
        }
        return has(valid, flag)
                ? AttributeChange.timeNs(x.longAt(secondsAt), x.intAt(nanosAt))
                : null;
    }

    private static boolean has(int flags, int flag) {
        return (flags & flag) != 0;
    }

    private int readlink(Exchange x, Call call) {
        byte[] target = fs.readLink(call, x.inode());
        x.reply().put(Exchange.BODY_AT, target);
        return target.length;
    }

    private int symlink(Exchange x, Call call) {
        Name name = x.nameAt(0);
        byte[] target = x.stringAt(name.length() + 1);
        return entry(x, fs.symlink(call, x.inode(), name, target));
    }

    private int mknod(Exchange x, Call call) {
        return entry(
                x,
                fs.makeNode(
                        call,
                        x.inode(),
                        x.nameAt(MknodIn.SIZE),
                        x.intAt(MknodIn.MODE),
                        x.intAt(MknodIn.RDEV)));
    }

    private int mkdir(Exchange x, Call call) {
        int mode = x.intAt(MkdirIn.MODE) & 07777;
        return entry(x, fs.makeDirectory(call, x.inode(), x.nameAt(MkdirIn.SIZE), mode));
    }

    private int unlink(Exchange x, Call call) {
        fs.unlink(call, x.inode(), x.nameAt(0));
        return 0;
    }

    private int rmdir(Exchange x, Call call) {
        fs.removeDirectory(call, x.inode(), x.nameAt(0));
        return 0;
    }

    private int rename2(Exchange x, Call call) {
        int flags = x.intAt(RenameIn.FLAGS_2);
        if ((flags & ~RENAME_FLAGS_KNOWN) != 0) {
            throw new FsException(Errno.EINVAL, "unknown flags of renameat2");
        }
        return rename(x, call, RenameIn.SIZE_2, flags);
    }

    private int rename(Exchange x, Call call, int namesAt, int flags) {
        Name from = x.nameAt(namesAt);
        Name to = x.nameAt(namesAt + from.length() + 1);
        var newParent = new InodeId(x.longAt(RenameIn.NEWDIR));
        renames.run(
                LocalRenames.slot(x.inode(), from),
                LocalRenames.slot(newParent, to),
                () -> fs.rename(call, x.inode(), from, newParent, to, flags));
        return 0;
    }

    private int link(Exchange x, Call call) {
        var inode = new InodeId(x.longAt(LinkIn.OLDNODEID));
        return entry(x, fs.link(call, inode, x.inode(), x.nameAt(LinkIn.SIZE)));
    }

    private int open(Exchange x, Call call) {
        int flags = x.intAt(OpenIn.FLAGS);
        if (has(x.intAt(OpenIn.OPEN_FLAGS), OpenIn.KILL_SUIDGID)) {
            // Comes only with O_TRUNC. This separate change is done before any byte is removed.
            fs.setAttributes(call, x.inode(), AttributeChange.KILL_SUIDGID);
        }
        return Encoder.opened(x.reply(), Exchange.BODY_AT, fs.open(call, x.inode(), flags));
    }

    private int create(Exchange x, Call call) {
        int mode = x.intAt(CreateIn.MODE) & 07777;
        int flags = x.intAt(CreateIn.FLAGS);
        return created(x, fs.create(call, x.inode(), x.nameAt(CreateIn.SIZE), mode, flags));
    }

    private int tmpfile(Exchange x, Call call) {
        int mode = x.intAt(CreateIn.MODE) & 07777;
        return created(x, fs.createUnnamed(call, x.inode(), mode, x.intAt(CreateIn.FLAGS)));
    }

    private int created(Exchange x, Created created) {
        int bytes = entry(x, created.entry());
        return bytes + Encoder.opened(x.reply(), Exchange.BODY_AT + bytes, created.opened());
    }

    private int read(Exchange x, Call call) {
        int bytes = x.intAt(ReadIn.BYTES);
        // The kernel would take a shorter reply for the end of the file.
        FsException.require(bytes <= x.replyCapacity(), Errno.EIO, "a READ exceeds max_pages");
        ByteBuffer target = x.reply().slice(Exchange.BODY_AT, bytes);
        // The kernel passes a lock owner when it reads for a system call, but not when it fills a
        // page.
        boolean intoPageCache = !has(x.intAt(ReadIn.READ_FLAGS), ReadIn.READ_LOCKOWNER);
        return fs.read(
                call,
                x.inode(),
                x.longAt(ReadIn.FH),
                x.longAt(ReadIn.OFFSET),
                target,
                intoPageCache);
    }

    private int write(Exchange x, Call call) {
        int bytes = x.intAt(WriteIn.BYTES);
        int writeFlags = x.intAt(WriteIn.WRITE_FLAGS);
        int written =
                fs.write(
                        call,
                        x.inode(),
                        x.longAt(WriteIn.FH),
                        x.longAt(WriteIn.OFFSET),
                        x.bytesAt(WriteIn.SIZE, bytes),
                        x.intAt(WriteIn.FLAGS),
                        has(writeFlags, WriteIn.WRITE_KILL_SUIDGID),
                        has(writeFlags, WriteIn.WRITE_CACHE));
        x.reply().putLong(Exchange.BODY_AT + WriteOut.BYTES, written);
        return WriteOut.SIZE;
    }

    private int flush(Exchange x, Call call) {
        fs.flush(call, x.inode(), x.longAt(FlushIn.FH), x.longAt(FlushIn.LOCK_OWNER));
        return 0;
    }

    private int release(Exchange x, Call call) {
        fs.release(
                call,
                x.inode(),
                x.longAt(ReleaseIn.FH),
                x.longAt(ReleaseIn.LOCK_OWNER),
                has(x.intAt(ReleaseIn.RELEASE_FLAGS), ReleaseIn.FLOCK_UNLOCK));
        return 0;
    }

    private int fsync(Exchange x, Call call) {
        fs.fsync(call, x.inode(), x.longAt(FsyncIn.FH), dataOnly(x));
        return 0;
    }

    private int syncfs(Exchange x, Call call) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        inspector.syncFileSystem(SystemCall.of(x.pid()).mayBeSyncfs());
        return 0;
    }

    /** The last copy of a fuseblk mount is gone. The kernel sends no SYNCFS for that. */
    private int destroy(Exchange x, Call call) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        SystemCall caller = SystemCall.of(x.pid());
        // Neither a lazy unmount nor the end of a container may wait for the servers.
        if (caller.isWaitingUnmount() || (!caller.isKnown() && !Processes.isExiting(x.pid()))) {
            inspector.onUnmount(caller.isKnown());
        }
        return 0;
    }

    private static boolean dataOnly(Exchange x) {
        return has(x.intAt(FsyncIn.FSYNC_FLAGS), FsyncIn.FDATASYNC);
    }

    private int getlk(Exchange x, Call call) {
        FileLock found =
                fs.getLock(
                        call,
                        x.inode(),
                        x.longAt(LkIn.FH),
                        x.longAt(LkIn.OWNER),
                        FileLockStruct.of(x));
        return FileLockStruct.encode(x.reply(), Exchange.BODY_AT, found);
    }

    private int setlk(Exchange x, Call call, boolean waits) {
        fs.setLock(
                call,
                x.inode(),
                x.longAt(LkIn.FH),
                x.longAt(LkIn.OWNER),
                FileLockStruct.of(x),
                waits);
        return 0;
    }

    private int opendir(Exchange x, Call call) {
        callers.onProgramRequest(x);
        return Encoder.openedDirectory(
                x.reply(),
                Exchange.BODY_AT,
                fs.openDirectory(call, x.inode(), x.intAt(OpenIn.FLAGS)));
    }

    private int readdir(Exchange x, Call call, boolean plus) {
        int bufferBytes = Math.min(x.intAt(ReadIn.BYTES), x.replyCapacity());
        var packer =
                new DirectoryPacker(x.reply(), Exchange.BODY_AT, bufferBytes, plus, mayKeepNames());
        if (x.inode().equals(InodeId.ROOT) && x.longAt(ReadIn.OFFSET) == 0) {
            HiddenName.listForKernel(fs, call, x.intAt(ReadIn.FLAGS), packer);
        }
        fs.readDirectory(
                call, x.inode(), x.longAt(ReadIn.FH), x.longAt(ReadIn.OFFSET), plus, packer);
        packer.directories.forEach(directories::onEntry);
        return packer.length();
    }

    private int releasedir(Exchange x, Call call) {
        fs.releaseDirectory(call, x.inode(), x.longAt(ReleaseIn.FH));
        return 0;
    }

    private int fsyncdir(Exchange x, Call call) {
        fs.fsyncDirectory(call, x.inode(), x.longAt(FsyncIn.FH), dataOnly(x));
        return 0;
    }

    private int access(Exchange x, Call call) {
        fs.access(call, x.inode(), x.intAt(AccessIn.MASK));
        return 0;
    }

    private int statfs(Exchange x, Call call) {
        return Encoder.statistics(x.reply(), Exchange.BODY_AT, fs.statfs(call, x.inode()));
    }

    private int getxattr(Exchange x, boolean mayBlock) {
        Name name = x.nameAt(Getxattr.SIZE);
        // The kernel checks no permission for these, so the mount needs the caller's groups.
        Call call =
                name.toString().startsWith("system.keelfs.")
                        ? callers.withCredentials(x, 0, mayBlock)
                        : callers.plain(x, mayBlock);
        byte[] value = xattr(x, call, name);
        int bufferBytes = x.intAt(Getxattr.BYTES);
        if (bufferBytes == 0) {
            return xattrLength(x, value.length);
        }
        if (value.length > Math.min(bufferBytes, x.replyCapacity())) {
            throw new FsException(Errno.ERANGE, "the value does not fit");
        }
        x.reply().put(Exchange.BODY_AT, value);
        return value.length;
    }

    private byte[] xattr(Exchange x, Call call, Name name) {
        if (MountInspector.isQuestion(name, x.inode().value() == KnownDirectories.ROOT)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            return inspector.answer(name, call.caller().uid(), call.pid());
        }
        return fs.getXattr(call, x.inode(), name);
    }

    private int listxattr(Exchange x, Call call) {
        List<Name> names = fs.listXattrs(call, x.inode());
        int bytes = 0;
        for (Name name : names) {
            bytes += name.length() + 1;
        }
        int bufferBytes = x.intAt(Getxattr.BYTES);
        if (bufferBytes == 0) {
            return xattrLength(x, bytes);
        }
        if (bytes > Math.min(bufferBytes, x.replyCapacity())) {
            throw new FsException(Errno.ERANGE, "the names do not fit");
        }
        int at = Exchange.BODY_AT;
        for (Name name : names) {
            x.reply().put(at, name.bytes());
            at += name.length();
            x.reply().put(at++, (byte) 0);
        }
        return bytes;
    }

    private static int xattrLength(Exchange x, int bytes) {
        x.reply().putLong(Exchange.BODY_AT + Getxattr.BYTES, bytes);
        return Getxattr.SIZE;
    }

    private int setxattr(Exchange x, Call call) {
        boolean extended = negotiation.has(InitFlag.SETXATTR_EXT);
        int nameAt = extended ? SetxattrIn.SIZE : SetxattrIn.SIZE_COMPAT;
        Name name = x.nameAt(nameAt);
        byte[] value = x.copyAt(nameAt + name.length() + 1, x.intAt(SetxattrIn.BYTES));
        boolean killSgid =
                extended && has(x.intAt(SetxattrIn.SETXATTR_FLAGS), SetxattrIn.ACL_KILL_SGID);
        fs.setXattr(call, x.inode(), name, value, x.intAt(SetxattrIn.FLAGS), killSgid);
        return 0;
    }

    private int removexattr(Exchange x, Call call) {
        fs.removeXattr(call, x.inode(), x.nameAt(0));
        return 0;
    }

    private int fallocate(Exchange x, Call call) {
        fs.fallocate(
                call,
                x.inode(),
                x.longAt(FallocateIn.FH),
                x.intAt(FallocateIn.MODE),
                x.longAt(FallocateIn.OFFSET),
                x.longAt(FallocateIn.LENGTH));
        return 0;
    }

    private int lseek(Exchange x, Call call) {
        long found =
                fs.seek(
                        call,
                        x.inode(),
                        x.longAt(Lseek.FH),
                        x.longAt(Lseek.OFFSET),
                        x.intAt(Lseek.WHENCE));
        x.reply().putLong(Exchange.BODY_AT + Lseek.OUT_OFFSET, found);
        return Lseek.OUT_SIZE;
    }

    /**
     * Serves both variants of COPY_FILE_RANGE. The 32-bit reply is a fuse_write_out with padding in
     * its upper half, so both replies can be written as one 64-bit number.
     */
    private int copyFileRange(Exchange x, Call call, boolean wide) {
        long length = x.longAt(CopyFileRange.LEN);
        long copied =
                fs.copyFileRange(
                        call,
                        x.inode(),
                        x.longAt(CopyFileRange.FH_IN),
                        x.longAt(CopyFileRange.OFF_IN),
                        new InodeId(x.longAt(CopyFileRange.NODEID_OUT)),
                        x.longAt(CopyFileRange.FH_OUT),
                        x.longAt(CopyFileRange.OFF_OUT),
                        wide ? length : Math.min(length, COPY_BYTES_MAX));
        x.reply().putLong(Exchange.BODY_AT + CopyFileRange.OUT_BYTES, copied);
        return CopyFileRange.OUT_SIZE;
    }
}
