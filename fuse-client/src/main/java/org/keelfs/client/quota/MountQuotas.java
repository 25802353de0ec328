package org.keelfs.client.quota;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.quota.QuotaLedger.QuotaBalance;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.Xattrs;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Usage;
import org.keelfs.schema.XattrRow;
import org.keelfs.wire.QuotaCodec;
import org.keelfs.wire.proto.QuotaProto.QuotaKind;
import org.keelfs.wire.proto.QuotaProto.QuotaValue;
import org.keelfs.wire.proto.QuotaProto.RoomReply;

/**
 * Enforces quotas in a mount, and provides the figures for df(1) and {@code keelfs du} (DESIGN,
 * "Quotas"). Before a call changes anything, it obtains a {@link Reservation} of quota headroom
 * here, or fails with EDQUOT. Thread-safe. A caller may be using leases, but must not hold the lock
 * of any file's state.
 */
public final class MountQuotas {
    /**
     * Extended attribute of every directory that reports the bytes and the number of files below
     * it, as "BYTES FILES".
     */
    public static final Name USAGE = Name.of("system.keelfs.usage");

    private static final Usage ONE_FILE = new Usage(0, 1);

    /**
     * Unlinking one of several hard links to a file up to this size does not wait for the server,
     * because git(1) links and unlinks every object.
     */
    private static final long SMALL_BYTES = 64 << 10;

    private final MetadataSession session;
    private final InodeReader reader;
    private final PendingUsage pendingChanges;
    private final QuotaReservations reservations;

    public MountQuotas(
            MetadataSession session,
            InodeReader reader,
            PendingUsage pendingChanges,
            Function<InodeId, String> paths) {
        this.session = session;
        this.reader = reader;
        this.pendingChanges = pendingChanges;
        this.reservations = new QuotaReservations(session, pendingChanges, paths);
        session.news().onQuotaChange(reservations::onQuotaChange);
    }

    private boolean areAbsent() {
        return !session.news().hasQuotas();
    }

    private List<QuotaAccount> owners(int uid, int gid) {
        int volume = session.volume().getId();
        return List.of(QuotaAccount.ofUser(volume, uid), QuotaAccount.ofGroup(volume, gid));
    }

    // ---- growth ----

    /**
     * Reserves quota for growing a file to a new size. The caller is using the file's WRITE lease.
     */
    public Reservation grow(Call call, InodeUse file, long size) {
        return areAbsent() ? Reservation.none() : grow(call, file.attributes(call), size);
    }

    private Reservation grow(Call call, Attributes file, long size) {
        long blocks = Usage.blocksOf(size) - Usage.blocksOf(file.size());
        return blocks <= 0 || !file.isRegular()
                ? Reservation.none()
                : reservations.reserveGrowth(call, searchOf(call, file), new Usage(blocks, 0));
    }

    private QuotaReservations.Search searchOf(Call call, Attributes file) {
        return anew ->
                reservations.find(call, file.inode(), owners(file.uid(), file.gid()), anew).all();
    }

    /**
     * Reserves quota for one more hard link to a file, in the quotas that the file is currently
     * charged to.
     */
    public Reservation newName(Call call, InodeId inode) {
        if (areAbsent()) {
            return Reservation.none();
        }
        int names = reader.attributes(call, inode).linkCount();
        return extend(call, inode, Usage.extraFiles(names + 1, 0) - Usage.extraFiles(names, 0));
    }

    /** Reserves quota for a new value of an extended attribute. */
    public Reservation xattr(Call call, InodeId inode, Name name, byte[] value) {
        if (areAbsent()) {
            return Reservation.none();
        }
        var all = new HashMap<>(reader.xattrs(call, inode));
        int before = extraFiles(all);
        all.put(name, value);
        return extend(call, inode, extraFiles(all) - before);
    }

    private static int extraFiles(Map<Name, byte[]> xattrs) {
        return Usage.extraFiles(
                0,
                xattrs.entrySet().stream()
                        .mapToInt(
                                each ->
                                        Xattrs.bytesOf(
                                                new XattrRow(each.getKey(), each.getValue())))
                        .sum());
    }

    private Reservation extend(Call call, InodeId inode, int files) {
        return files <= 0
                ? Reservation.none()
                : reservations.reserve(
                        call, searchOf(call, reader.attributes(call, inode)), new Usage(0, files));
    }

    /**
     * Reserves quota for the growth caused by a write. If only the first part fits, lowers the
     * buffer's limit, which results in a short write as write(2) allows.
     */
    public Reservation write(
            Call call, InodeUse use, long offset, boolean append, ByteBuffer source) {
        if (areAbsent()) {
            return Reservation.none();
        }
        Attributes file = use.attributes(call);
        long at = append ? file.size() : offset;
        if (!source.hasRemaining() || at > FileSize.MAX_BYTES - source.remaining()) {
            return Reservation.none();
        }
        try {
            return grow(call, file, at + source.remaining());
        } catch (FsException e) {
            if (e.errno() != Errno.EDQUOT) {
                throw e;
            }
            long end =
                    new Usage(
                                    Usage.blocksOf(file.size())
                                            + reservations.ledger.blocksLeft(
                                                    searchOf(call, file).reservations(false)),
                                    0)
                            .bytes();
            if (end <= at) {
                throw e;
            }
            source.limit(source.position() + (int) Math.min(source.remaining(), end - at));
            return grow(call, file, at + source.remaining());
        }
    }

    /** Runs a call that creates an inode in this directory, if the quotas allow it. */
    public Attributes create(Call call, InodeId parent, Supplier<Attributes> creation) {
        try (Reservation headroom = newInode(call, parent)) {
            Attributes made = creation.get();
            headroom.use();
            if (!areAbsent() && made.linkCount() > 0) {
                reservations.ledger.onMade(parent, made);
            }
            return made;
        }
    }

    /** Reserves quota for one more inode in this directory. */
    public Reservation newInode(Call call, InodeId parent) {
        return areAbsent()
                ? Reservation.none()
                : reservations.reserve(call, anew -> ofNew(call, parent, anew), ONE_FILE);
    }

    private List<QuotaBalance> ofNew(Call call, InodeId parent, boolean anew) {
        Caller caller = call.caller();
        QuotaLedger.Found found =
                reservations.find(call, parent, owners(caller.uid(), caller.gid()), anew);
        Integer gid = found.scope().inheritedGid();
        if (reader.cached(parent) instanceof CachedInode known) {
            gid = (known.attributes().mode() & Modes.SETGID) == 0 ? null : known.attributes().gid();
        }
        return (gid == null || gid == caller.gid()
                        ? found
                        : reservations.find(call, parent, owners(caller.uid(), gid), anew))
                .all();
    }

    // ---- moves between quotas ----

    /**
     * Reserves an inode's usage in the quotas of its new owner and group. A null id is left
     * unchanged.
     */
    public Reservation chown(
            Call call, InodeId inode, @Nullable Integer uid, @Nullable Integer gid) {
        if (areAbsent() || (uid == null && gid == null)) {
            return Reservation.none();
        }
        Attributes now = reader.attributes(call, inode);
        var gained =
                new ArrayList<>(
                        owners(uid == null ? now.uid() : uid, gid == null ? now.gid() : gid));
        gained.removeAll(owners(now.uid(), now.gid()));
        return gained.isEmpty()
                ? Reservation.none()
                : reservations.reserve(
                        call,
                        anew -> reservations.ofOwners(call, inode, gained, anew),
                        Usage.of(now));
    }

    /**
     * Reserves a file's usage in the quotas of the directory that gets a new hard link to it. The
     * file is charged there as soon as its other links are gone.
     */
    public Reservation link(Call call, InodeId inode, InodeId parent) {
        return areAbsent()
                ? Reservation.none()
                : move(call, reader.attributes(call, inode), inode, parent, null);
    }

    /**
     * Reserves quota for moving an inode, with everything below it, to another directory.
     *
     * @param from its current directory, or the file itself
     * @param replaced the inode whose entry in {@code to} is replaced, or null
     */
    public Reservation move(
            Call call, Attributes moved, InodeId from, InodeId to, @Nullable Attributes replaced) {
        if (areAbsent()
                || from.equals(to)
                || above(call, from, false).equals(above(call, to, false))) {
            return Reservation.none();
        }
        QuotaReservations.Search gained =
                anew -> {
                    var all = new ArrayList<>(above(call, to, anew));
                    all.removeAll(above(call, from, anew));
                    return all;
                };
        Usage amount = Usage.ZERO;
        if (!gained.reservations(false).isEmpty()) {
            Usage freed =
                    replaced != null && (replaced.isDirectory() || replaced.linkCount() == 1)
                            ? withTree(call, replaced)
                            : Usage.ZERO;
            amount = withTree(call, moved).minus(freed).max(Usage.ZERO);
        }
        Reservation headroom = reservations.reserve(call, gained, amount);
        // Other mounts may add any amount to the tree between the usage query and the move.
        boolean needsServer =
                headroom.needsServer() || (moved.isDirectory() && !amount.equals(Usage.ZERO));
        return new Reservation(
                used -> {
                    if (used) {
                        reservations.onMoved(moved);
                    }
                    headroom.end(used);
                },
                needsServer);
    }

    /**
     * Accounts for the removal of one of several hard links, after which the file may be charged to
     * other quotas. This is never refused.
     *
     * @param file the file that loses a link, or null
     */
    public Reservation unlink(Call call, @Nullable Attributes file) {
        if (areAbsent() || file == null || file.isDirectory() || file.linkCount() < 2) {
            return Reservation.none();
        }
        boolean isLarge = file.size() > SMALL_BYTES;
        if (isLarge && pendingChanges.writeBacks().isIncomplete(file.inode())) {
            call.beforeWait(WaitRank.SERVER);
            pendingChanges.trySend(file.inode());
        }
        return new Reservation(
                used -> {
                    if (used) {
                        reservations.onMoved(file);
                        if (isLarge) {
                            reservations.ledger.forgetAnswers();
                        }
                    }
                },
                false);
    }

    private List<QuotaBalance> above(Call call, InodeId inode, boolean anew) {
        return reservations.find(call, inode, List.of(), anew).scope().reservations();
    }

    private Usage withTree(Call call, Attributes inode) {
        return Usage.of(inode).plus(inode.isDirectory() ? below(call, inode.inode()) : Usage.ZERO);
    }

    // ---- queries ----

    /**
     * Returns the usage below a directory, including all changes made by this mount. Fails with
     * EACCES without permission to read the directory.
     */
    private Usage below(Call call, InodeId directory) {
        call.beforeWait(WaitRank.SERVER);
        reservations.send(true, false);
        RoomReply reply = reservations.ask(directory, List.of());
        if (reply.getErrno() != 0) {
            throw new FsException(Errno.of(reply.getErrno()));
        }
        FsException.require(reply.hasBelow(), Errno.EACCES, "no permission to read the directory");
        return QuotaCodec.decode(reply.getBelow());
    }

    /** Returns the value of {@link #USAGE}. For a file, this is the file's own usage. */
    public byte[] usage(Call call, InodeId inode) {
        Attributes now = reader.attributes(call, inode);
        Usage usage = now.isDirectory() ? below(call, inode) : Usage.of(now);
        return (usage.bytes() + " " + usage.files()).getBytes(StandardCharsets.US_ASCII);
    }

    /** Asks for the directories with a quota above an inode. Empty if the server cannot tell. */
    public Set<InodeId> limitedAbove(InodeId inode) {
        return reservations.ask(inode, List.of()).getQuotasList().stream()
                .filter(quota -> quota.getKind() == QuotaKind.DIRECTORY_TREE)
                .map(quota -> new InodeId(quota.getId()))
                .collect(Collectors.toSet());
    }

    /** Returns the statfs(2) result restricted to the tightest quota above an inode. */
    public FileSystemStatistics limit(Call call, InodeId inode, FileSystemStatistics whole) {
        if (areAbsent()) {
            return whole;
        }
        call.beforeWait(WaitRank.SERVER);
        reservations.send(false, false);
        var size = new Usage(whole.blocks(), whole.inodes());
        var left = new Usage(whole.blocksFree(), whole.inodesFree());
        var tightest = Usage.UNLIMITED;
        for (QuotaValue quota : reservations.ask(inode, List.of()).getQuotasList()) {
            Usage limit = QuotaCodec.decode(quota.getLimit());
            Usage free = limit.minus(QuotaCodec.decode(quota.getUsed())).max(Usage.ZERO);
            boolean byBlocks =
                    limit.blocks() != Usage.NO_LIMIT && free.blocks() < tightest.blocks();
            boolean byFiles = limit.files() != Usage.NO_LIMIT && free.files() < tightest.files();
            size =
                    new Usage(
                            byBlocks ? limit.blocks() : size.blocks(),
                            byFiles ? limit.files() : size.files());
            tightest =
                    new Usage(
                            byBlocks ? free.blocks() : tightest.blocks(),
                            byFiles ? free.files() : tightest.files());
        }
        return new FileSystemStatistics(
                size.blocks(),
                Math.min(left.blocks(), tightest.blocks()),
                size.files(),
                Math.min(left.files(), tightest.files()),
                whole.nameBytesMax());
    }
}
