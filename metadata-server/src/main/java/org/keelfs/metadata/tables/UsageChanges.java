package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.Usage;
import org.keelfs.schema.proto.Rows;

/**
 * Keeps the usage sums for quotas up to date, by comparing the inodes before and after one log
 * record (DESIGN, "Quotas"). A change in a directory must propagate to all its ancestors. To bound
 * the work per record, the part that has not reached a directory's parent yet is stored as that
 * directory's carry. Confined to the applying thread.
 *
 * <p>After each record, the sum of a directory equals the usage of its inodes, plus the sums of its
 * subdirectories, minus their carries. A renamed directory therefore moves "sum minus carry", and a
 * record may stop propagating at any directory.
 */
final class UsageChanges {
    /**
     * The most directories through which one record propagates changes, which takes a few
     * milliseconds. The rest is stored as carries.
     */
    private static final int STEPS_MAX = 2_048;

    private final StoredUsage rows;
    private final Map<QuotaAccount, Usage> owners = new LinkedHashMap<>();

    /** The part of each difference in {@link #directories} that comes from moved inodes. */
    private final Map<QuotaAccount, Usage> moving = new LinkedHashMap<>();

    /**
     * Pending differences by directory. They are processed from the highest inode number down,
     * because a directory is usually younger than its parent, so that most parents are written only
     * once.
     */
    private final TreeMap<QuotaAccount, Usage> directories =
            new TreeMap<>(Comparator.comparingLong(QuotaAccount::id));

    /**
     * The accounts to which an inode is charged, and its own usage.
     *
     * @param parent the directory of its first link, or null
     */
    private record Counted(List<QuotaAccount> owners, @Nullable QuotaAccount parent, Usage own) {}

    UsageChanges(StoredUsage rows) {
        this.rows = rows;
    }

    /** Compares the inodes before and after a command, and writes the differences. */
    void follow(Overlay changes) {
        Set<InodeId> changed = new LinkedHashSet<>();
        for (Family family : List.of(Family.INODE, Family.LINK)) {
            changes.changedKeys(family)
                    .forEach(key -> changed.add(new InodeId(Keys.longAt(key, 0))));
        }
        List<QuotaAccount> gone = new ArrayList<>();
        for (InodeId id : changed) {
            byte[] key = Keys.of(id.value());
            InodeRow before = inode(id, changes.original(Family.INODE, key));
            InodeRow after = inode(id, changes.get(Family.INODE, key));
            QuotaAccount tree =
                    before != null && before.isDirectory()
                            ? QuotaAccount.ofDirectory(before.volume(), id)
                            : null;
            move(
                    before == null ? null : counted(before, changes.original(Family.LINK, key)),
                    after == null ? null : counted(after, changes.get(Family.LINK, key)),
                    tree);
            if (tree != null && after == null) {
                gone.add(tree);
            }
        }
        for (QuotaAccount directory : gone) {
            directories.remove(directory);
            rows.delete(directory);
        }
        write();
    }

    private static @Nullable InodeRow inode(InodeId id, byte @Nullable [] value) {
        return value == null ? null : RowMessages.inode(id, value);
    }

    private static Counted counted(InodeRow row, byte @Nullable [] link) {
        return new Counted(QuotaAccount.ownersOf(row), parent(row.volume(), link), Usage.of(row));
    }

    private static @Nullable QuotaAccount parent(int volume, byte @Nullable [] link) {
        Rows.Link first = link == null ? null : RowMessages.parse(Rows.Link.parser(), link);
        return first == null || first.getPosition() == 0
                ? null
                : QuotaAccount.ofDirectory(volume, new InodeId(first.getDirectory()));
    }

    /**
     * @param tree the inode's own account, if it was a directory before the command
     */
    private void move(@Nullable Counted from, @Nullable Counted to, @Nullable QuotaAccount tree) {
        if (Objects.equals(from, to)) {
            return;
        }
        Usage below = tree == null ? Usage.ZERO : rows.sum(tree).minus(rows.carry(tree));
        if (from != null) {
            add(from, Usage.ZERO.minus(from.own), Usage.ZERO.minus(below));
        }
        if (to != null) {
            add(to, to.own, below);
        }
        if (from != null && to != null && to.parent != null && !to.parent.equals(from.parent)) {
            Usage amount = to.own.plus(below);
            moving.merge(to.parent, amount, Usage::plus);
            if (from.parent != null) {
                moving.merge(from.parent, Usage.ZERO.minus(amount), Usage::plus);
            }
        }
    }

    private void add(Counted where, Usage own, Usage below) {
        where.owners.forEach(owner -> add(owner, own));
        if (where.parent != null) {
            add(where.parent, own.plus(below));
        }
    }

    void add(QuotaAccount account, Usage difference) {
        (account.kind() == QuotaAccount.Kind.DIRECTORY ? directories : owners)
                .merge(account, difference, Usage::plus);
    }

    void addToParent(QuotaAccount directory, Usage difference) {
        addToParent(directory, difference, Usage.ZERO);
    }

    private void addToParent(QuotaAccount directory, Usage difference, Usage moved) {
        QuotaAccount parent =
                parent(directory.volume(), rows.keys().get(Family.LINK, Keys.of(directory.id())));
        if (parent != null) {
            add(parent, difference);
            if (!moved.equals(Usage.ZERO)) {
                moving.merge(parent, moved, Usage::plus);
            }
        }
    }

    /** Writes all differences, and propagates those of directories to their ancestors. */
    void write() {
        owners.forEach((owner, difference) -> rows.add(Keys.USAGE, owner, difference));
        Map<QuotaAccount, Usage> movedIn = new LinkedHashMap<>();
        for (int steps = 0; !directories.isEmpty(); steps++) {
            Map.Entry<QuotaAccount, Usage> next = directories.pollLastEntry();
            rows.add(Keys.USAGE, next.getKey(), next.getValue());
            Usage moved = Objects.requireNonNullElse(moving.remove(next.getKey()), Usage.ZERO);
            if (!moved.equals(Usage.ZERO)) {
                movedIn.merge(next.getKey(), moved, Usage::plus);
            }
            if (steps >= STEPS_MAX) {
                rows.add(Keys.CARRY, next.getKey(), next.getValue());
            } else if (!next.getValue().equals(Usage.ZERO) || !moved.equals(Usage.ZERO)) {
                addToParent(next.getKey(), next.getValue(), moved);
            }
        }
        movedIn.forEach(this::liftBound);
    }

    /**
     * Raises the server's enforcement bound of a quota by the usage that has moved in. Removing a
     * link always succeeds, but the file may then be charged to another quota, and the server must
     * not refuse the writes that mounts have already accepted there.
     */
    private void liftBound(QuotaAccount directory, Usage movedIn) {
        if (rows.quota(directory) instanceof QuotaRow quota) {
            Usage start = quota.limit().max(quota.usedWhenSet());
            Usage sum = rows.sum(directory).capped();
            Usage lifted =
                    start.max(
                            new Usage(
                                    Math.min(sum.blocks(), start.blocks() + movedIn.blocks()),
                                    Math.min(sum.files(), start.files() + movedIn.files())));
            if (!lifted.equals(start)) {
                rows.putQuota(new QuotaRow(directory, quota.limit(), lifted));
            }
        }
    }
}
