package org.keelfs.metadata.namespace;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.keelfs.base.Pages;
import org.keelfs.model.InodeId;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;

/**
 * Checks the stored usage totals for quotas by recounting the inodes of one consistent state. Each
 * directory is compared with its own entries, so memory use does not grow with the tree.
 *
 * <p>No command changes the difference that a recount finds, so {@link
 * org.keelfs.schema.UsageTables#correct} can add it at any later time.
 */
public final class UsageRecount {
    /** Rows that are read at a time. */
    private static final int PAGE = 1_024;

    private final Tables tables;
    private final IntConsumer onRows;
    private final Consumer<Mismatch> out;
    private final Map<QuotaAccount, Usage> owners = new LinkedHashMap<>();

    /** A sum that is wrong. */
    public record Mismatch(QuotaAccount account, Usage stored, Usage counted) {}

    /**
     * @param onRows receives the number of inodes in each finished batch, and may throw to abort
     *     the recount
     */
    public UsageRecount(Tables tables, IntConsumer onRows, Consumer<Mismatch> out) {
        this.tables = tables;
        this.onRows = onRows;
        this.out = out;
    }

    public void run() {
        for (List<InodeRow> rows :
                Pages.of(new InodeId(0), PAGE, tables::inodesAfter, InodeRow::id)) {
            for (InodeRow row : rows) {
                QuotaAccount.ownersOf(row)
                        .forEach(owner -> owners.merge(owner, Usage.of(row), Usage::plus));
                if (row.isDirectory()) {
                    compare(QuotaAccount.ofDirectory(row.volume(), row.id()), entriesOf(row.id()));
                }
            }
            onRows.accept(rows.size());
        }
        tables.usage()
                .forEachSum(
                        (account, _) -> {
                            if (account.kind() != QuotaAccount.Kind.DIRECTORY) {
                                owners.putIfAbsent(account, Usage.ZERO);
                            }
                        });
        owners.forEach(this::compare);
    }

    private Usage entriesOf(InodeId directory) {
        Usage sum = Usage.ZERO;
        for (List<EntryRow> entries :
                Pages.of(
                        0L,
                        PAGE,
                        (at, size) -> tables.entriesAfter(directory, at, size),
                        EntryRow::position)) {
            for (EntryRow entry : entries) {
                sum = sum.plus(usageOf(directory, entry));
            }
            onRows.accept(0);
        }
        return sum;
    }

    private Usage usageOf(InodeId directory, EntryRow entry) {
        InodeRow row = tables.inode(entry.inode());
        if (row == null
                || !tables.links(row.id(), 1).contains(new LinkRow(directory, entry.position()))) {
            return Usage.ZERO;
        }
        if (!row.isDirectory()) {
            return Usage.of(row);
        }
        var tree = QuotaAccount.ofDirectory(row.volume(), row.id());
        return Usage.of(row).plus(tables.usage().sum(tree)).minus(tables.usage().carry(tree));
    }

    private void compare(QuotaAccount account, Usage counted) {
        Usage stored = tables.usage().sum(account);
        if (!stored.equals(counted)) {
            out.accept(new Mismatch(account, stored, counted));
        }
    }
}
