package org.keelfs.metadata.access;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.namespace.QuotaSearch;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;

/**
 * Checks a command against the exact usage, in the log record that applies it. Mounts ask for this
 * when a call adds more than they may decide themselves. Two such calls of different mounts
 * therefore cannot both take the last headroom, and neither has to wait for the other. Stateless.
 */
public final class QuotaCheck {
    private final Tables tables;
    private final int volume;
    private final QuotaSearch search;

    private QuotaCheck(Tables tables, int volume) {
        this.tables = tables;
        this.volume = volume;
        this.search = QuotaBound.search(tables, volume);
    }

    /**
     * Returns the command, marked with EDQUOT if it asks for the check and would exceed a quota. An
     * error of the command's own check takes precedence.
     */
    public static IssuedCommand screen(Tables tables, IssuedCommand issued, Origin origin) {
        if (!issued.checksQuota()
                || issued.refusal() != null
                || !tables.usage().hasQuotas(origin.volume())) {
            return issued;
        }
        try {
            var _ = issued.command().check(tables, origin);
            boolean fits = new QuotaCheck(tables, origin.volume()).fits(issued.command(), origin);
            return fits ? issued : issued.withRefusal(Errno.EDQUOT);
        } catch (FsException _) {
            return issued; // It fails in the same way when it runs.
        }
    }

    private boolean fits(NamespaceCommand<?> command, Origin origin) {
        return switch (command) {
            case WriteBackCommand c -> sizeFits(row(c.inode()), c.size());
            case CloneCommand c -> sizeFits(row(c.target()), c.size());
            case SetAttributesCommand c ->
                    (c.size() == null || sizeFits(row(c.inode()), c.size())) && ownersFit(c);
            case RenameCommand c -> renameFits(c.check(tables, origin), c.flags());
            case LinkCommand c -> moveFits(row(c.inode()), c.inode(), c.parent(), null);
            default -> true;
        };
    }

    private InodeRow row(InodeId inode) {
        return NamespaceReads.inode(tables, volume, inode);
    }

    private boolean sizeFits(InodeRow file, long size) {
        Attributes now = file.attributes();
        var growth = new Usage(Usage.blocksOf(size) - Usage.of(file).blocks(), 0);
        return allHave(
                QuotaBound.quotasOf(search, volume, file.id(), now.uid(), now.gid()), growth);
    }

    private boolean ownersFit(SetAttributesCommand set) {
        InodeRow row = row(set.inode());
        List<QuotaUse> gained = new ArrayList<>();
        if (set.uid() != null && set.uid() != row.attributes().uid()) {
            gained.addAll(search.of(QuotaAccount.ofUser(volume, set.uid())));
        }
        if (set.gid() != null && set.gid() != row.attributes().gid()) {
            gained.addAll(search.of(QuotaAccount.ofGroup(volume, set.gid())));
        }
        return allHave(gained, Usage.of(row));
    }

    private boolean renameFits(RenameCommand.Plan plan, int flags) {
        InodeId from = plan.oldParent().id();
        InodeId to = plan.newParent().id();
        InodeRow source = plan.source().inode();
        InodeRow target = plan.target() == null ? null : plan.target().inode();
        return moveFits(source, from, to, target)
                && (target == null
                        || flags != RenameCommand.EXCHANGE
                        || moveFits(target, to, from, source));
    }

    /**
     * @param from the inode's current directory, or the file itself
     * @param replaced the inode whose entry in the new directory is replaced, or null
     */
    private boolean moveFits(
            InodeRow moved, InodeId from, InodeId to, @Nullable InodeRow replaced) {
        List<QuotaUse> gained = new ArrayList<>(search.above(to));
        gained.removeAll(search.above(from));
        boolean frees =
                replaced != null
                        && (replaced.isDirectory() || replaced.attributes().linkCount() == 1);
        return allHave(
                gained,
                withTree(moved).minus(replaced != null && frees ? withTree(replaced) : Usage.ZERO));
    }

    private Usage withTree(InodeRow row) {
        return row.isDirectory()
                ? Usage.of(row)
                        .plus(
                                tables.usage()
                                        .sum(QuotaAccount.ofDirectory(volume, row.id()))
                                        .capped())
                : Usage.of(row);
    }

    /** A quota that is exceeded in one part still takes additions to the other. */
    private static boolean allHave(List<QuotaUse> quotas, Usage amount) {
        return quotas.stream()
                .map(use -> use.quota().limit().minus(use.used()).max(Usage.ZERO))
                .allMatch(
                        left -> amount.blocks() <= left.blocks() && amount.files() <= left.files());
    }
}
