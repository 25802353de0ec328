package org.keelfs.metadata.access;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.namespace.QuotaSearch;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.Xattrs;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.XattrRow;

/**
 * A backstop that the server enforces against clients that ignore quotas (DESIGN, "Quotas"). The
 * bound is the quota plus a margin that exceeds what all well-behaved mounts can add together, so
 * they never reach it. Stateless.
 */
public final class QuotaBound {
    /**
     * Margin of files for each session. A mount may have a full queue of commands when it learns of
     * a new quota.
     */
    private static final long FILES_PER_SESSION = 2L * CommandQueue.COMMANDS_MAX;

    /**
     * Deeper than the usual search, because a mount reuses one reply for several levels of new
     * directories.
     */
    private static final int DEPTH_MAX = 2 * QuotaSearch.DEPTH_MAX;

    private QuotaBound() {}

    /**
     * Throws unless a file may get a new chunk that ends at this offset.
     *
     * @param file null while its creation is still queued at its mount; the error is then EAGAIN,
     *     because the server does not know yet which quotas apply
     */
    public static void requireChunk(
            Tables tables, QuotaSearch search, int volume, @Nullable InodeRow file, long end) {
        if (!tables.usage().hasQuotas(volume)) {
            return;
        }
        if (file == null) {
            throw new FsException(Errno.EAGAIN, "the file is not created yet");
        }
        long more = Math.max(0, Usage.blocksOfChunkEnd(end) - Usage.of(file).blocks());
        for (QuotaUse use :
                quotasOf(
                        search,
                        volume,
                        file.id(),
                        file.attributes().uid(),
                        file.attributes().gid())) {
            long over = use.used().blocks() + more - start(use).blocks();
            FsException.require(
                    over <= 0
                            || over
                                    <= tables.usage().sessionsMax(volume)
                                            * QuotaRow.MOUNT_ALLOWANCE.blocks(),
                    Errno.EDQUOT,
                    "the file is far above a quota");
        }
    }

    /** Marks the commands of a batch that would create an inode above the bound. */
    public static void screen(Tables tables, int volume, List<IssuedCommand> commands) {
        if (commands.stream().allMatch(issued -> parentOfNew(issued) == null)
                || !tables.usage().hasQuotas(volume)) {
            return;
        }
        QuotaSearch search = search(tables, volume);
        Map<InodeId, Optional<InodeRow>> parents = new LinkedHashMap<>();

        long margin = tables.usage().sessionsMax(volume) * FILES_PER_SESSION;
        for (int i = 0; i < commands.size(); i++) {
            IssuedCommand issued = commands.get(i);
            InodeId parent = parentOfNew(issued);
            if (parent == null) {
                continue;
            }
            int gid =
                    parents.computeIfAbsent(parent, id -> Optional.ofNullable(tables.inode(id)))
                            .map(InodeRow::attributes)
                            .filter(directory -> (directory.mode() & Modes.SETGID) != 0)
                            .map(Attributes::gid)
                            .orElse(issued.caller().gid());
            if (isAbove(quotasOf(search, volume, parent, issued.caller().uid(), gid), margin)) {
                commands.set(i, issued.withRefusal(Errno.EDQUOT));
            }
        }
    }

    /**
     * Marks the commands of a batch that would exceed the bound by adding hard links or extended
     * attributes. Used only for unprivileged sessions, because the others are trusted to stay
     * within the headroom that they have reserved.
     */
    public static void screenGrowth(Tables tables, int volume, List<IssuedCommand> commands) {
        if (commands.stream().allMatch(issued -> extended(issued) == null)
                || !tables.usage().hasQuotas(volume)) {
            return;
        }
        QuotaSearch search = search(tables, volume);
        var growth = new Growth();
        long margin = tables.usage().sessionsMax(volume) * FILES_PER_SESSION;
        commands.replaceAll(
                issued ->
                        extended(issued) instanceof InodeId id
                                        && tables.inode(id) instanceof InodeRow row
                                        && row.volume() == volume
                                        && growth.addsFiles(tables, row, issued)
                                        && isAbove(
                                                quotasOf(
                                                        search,
                                                        volume,
                                                        id,
                                                        row.attributes().uid(),
                                                        row.attributes().gid()),
                                                margin)
                                ? issued.withRefusal(Errno.EDQUOT)
                                : issued);
    }

    private static boolean isAbove(List<QuotaUse> quotas, long margin) {
        return quotas.stream()
                .anyMatch(use -> use.used().files() - start(use).files() >= Math.max(1, margin));
    }

    /**
     * Accumulates the hard links and extended attribute bytes that a batch adds to each inode. A
     * mount reserves no quota headroom for a command that does not increase the file count.
     */
    private static final class Growth {
        private final Map<InodeId, Integer> names = new LinkedHashMap<>();
        private final Map<InodeId, Integer> bytes = new LinkedHashMap<>();

        boolean addsFiles(Tables tables, InodeRow row, IssuedCommand issued) {
            if (issued.command() instanceof SetXattrCommand set) {
                int more =
                        Xattrs.totalWith(tables, row, new XattrRow(set.name(), set.value()))
                                - row.xattrBytes();
                return more > 0
                        && Usage.extraFiles(
                                        0,
                                        row.xattrBytes()
                                                + bytes.merge(row.id(), more, Integer::sum))
                                > Usage.extraFiles(0, row.xattrBytes());
            }
            int had = row.attributes().linkCount();
            return Usage.extraFiles(had + names.merge(row.id(), 1, Integer::sum), 0)
                    > Usage.extraFiles(had, 0);
        }
    }

    /** The inode to which a command would add a hard link or an extended attribute, or null. */
    private static @Nullable InodeId extended(IssuedCommand issued) {
        if (issued.refusal() != null) {
            return null;
        }
        return switch (issued.command()) {
            case LinkCommand link -> link.inode();
            case SetXattrCommand set -> set.inode();
            default -> null;
        };
    }

    /** The directory in which a command would create an inode, or null. */
    private static @Nullable InodeId parentOfNew(IssuedCommand issued) {
        if (issued.refusal() != null) {
            return null;
        }
        return switch (issued.command()) {
            case CreateCommand create -> create.parent();
            case RenameCommand rename when (rename.flags() & RenameCommand.WHITEOUT) != 0 ->
                    rename.oldParent();
            default -> null;
        };
    }

    static List<QuotaUse> quotasOf(
            QuotaSearch search, int volume, InodeId inode, int uid, int gid) {
        List<QuotaUse> all = new ArrayList<>(search.above(inode));
        all.addAll(search.of(QuotaAccount.ofUser(volume, uid)));
        all.addAll(search.of(QuotaAccount.ofGroup(volume, gid)));
        return all;
    }

    /**
     * The usage to which the sessions' margin is added: the limit, or the usage when the quota was
     * set if that is higher.
     */
    private static Usage start(QuotaUse use) {
        return use.quota().limit().max(use.quota().usedWhenSet());
    }

    /**
     * Updates the session count on which the margin is based. Call this when a volume gets a
     * session or a quota. The margin never shrinks, because what a mount has added remains after
     * its session ends.
     */
    public static void countSessions(Tables tables, int volume) {
        if (!tables.usage().hasQuotas(volume)) {
            return;
        }
        long open =
                tables.sessions().stream()
                        .filter(
                                row ->
                                        row.volume() == volume
                                                && row.state() == SessionRow.State.OPEN)
                        .count();
        if (open > tables.usage().sessionsMax(volume)) {
            tables.usage().putSessionsMax(volume, open);
        }
    }

    /** Creates a quota search, to be shared by all chunks or commands of a call. */
    public static QuotaSearch search(Tables tables, int volume) {
        return new QuotaSearch(tables, volume, DEPTH_MAX);
    }
}
