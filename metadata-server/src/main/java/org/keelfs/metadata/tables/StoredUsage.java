package org.keelfs.metadata.tables;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.Usage;
import org.keelfs.schema.UsageTables;

/**
 * Implements {@link UsageTables} over a key space. Each value is a list of 8-byte numbers. As
 * thread-safe as the key space.
 */
record StoredUsage(KeySpace keys) implements UsageTables {
    private static final int KEY_BYTES = 14;
    private static final int USAGE_BYTES = 2 * Long.BYTES;

    /** The most carries that one step propagates. */
    private static final int CARRIES_MAX = 256;

    private static byte[] keyOf(byte table, QuotaAccount account) {
        return ByteBuffer.allocate(KEY_BYTES)
                .put(table)
                .putInt(account.volume())
                .put((byte) account.kind().ordinal())
                .putLong(account.id())
                .array();
    }

    private static QuotaAccount accountOf(byte[] key) {
        return new QuotaAccount(
                Keys.intAt(key, 1), QuotaAccount.Kind.values()[key[5]], Keys.longAt(key, 6));
    }

    private static Usage usageAt(byte[] value, int at) {
        return new Usage(Keys.longAt(value, at), Keys.longAt(value, at + Long.BYTES));
    }

    private static QuotaRow quotaOf(QuotaAccount account, byte[] value) {
        return new QuotaRow(account, usageAt(value, 0), usageAt(value, USAGE_BYTES));
    }

    private Usage get(byte table, QuotaAccount account) {
        byte[] value = keys.get(Family.CLUSTER, keyOf(table, account));
        return value == null ? Usage.ZERO : usageAt(value, 0);
    }

    /** Adds to a row of USAGE or CARRY. A value of zero is stored as no row. */
    void add(byte table, QuotaAccount account, Usage difference) {
        if (!difference.equals(Usage.ZERO)) {
            Usage sum = get(table, account).plus(difference);
            keys.change(
                    Family.CLUSTER,
                    keyOf(table, account),
                    sum.equals(Usage.ZERO) ? null : Keys.of(sum.blocks(), sum.files()));
        }
    }

    /** Deletes all rows of a directory that is gone. */
    void delete(QuotaAccount directory) {
        add(Keys.USAGE, directory, Usage.ZERO.minus(sum(directory)));
        add(Keys.CARRY, directory, Usage.ZERO.minus(carry(directory)));
        deleteQuota(directory);
    }

    @Override
    public Usage sum(QuotaAccount account) {
        return get(Keys.USAGE, account);
    }

    @Override
    public Usage carry(QuotaAccount directory) {
        return get(Keys.CARRY, directory);
    }

    @Override
    public void forEachSum(BiConsumer<QuotaAccount, Usage> action) {
        byte[] prefix = {Keys.USAGE};
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, value) -> {
                    action.accept(accountOf(key), usageAt(value, 0));
                    return true;
                });
    }

    @Override
    public void correct(QuotaAccount account, Usage difference) {
        var changes = new UsageChanges(this);
        changes.add(account, difference);
        changes.write();
    }

    @Override
    public boolean hasCarries() {
        return hasAny(new byte[] {Keys.CARRY});
    }

    @Override
    public void passCarries() {
        List<QuotaAccount> directories = new ArrayList<>();
        byte[] prefix = {Keys.CARRY};
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, _) -> directories.add(accountOf(key)) && directories.size() < CARRIES_MAX);
        var changes = new UsageChanges(this);
        for (QuotaAccount directory : directories) {
            Usage carry = carry(directory);
            add(Keys.CARRY, directory, Usage.ZERO.minus(carry));
            changes.addToParent(directory, carry);
        }
        changes.write();
    }

    @Override
    public @Nullable QuotaRow quota(QuotaAccount account) {
        byte[] value = keys.get(Family.CLUSTER, keyOf(Keys.QUOTA, account));
        return value == null ? null : quotaOf(account, value);
    }

    @Override
    public List<QuotaRow> quotas() {
        List<QuotaRow> rows = new ArrayList<>();
        byte[] prefix = {Keys.QUOTA};
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, value) -> rows.add(quotaOf(accountOf(key), value)));
        return rows;
    }

    @Override
    public boolean hasQuotas(int volume) {
        return hasAny(Keys.of(Keys.QUOTA, volume));
    }

    @Override
    public boolean hasDirectoryQuotas(int volume) {
        byte[] key = keyOf(Keys.QUOTA, new QuotaAccount(volume, QuotaAccount.Kind.DIRECTORY, 0));
        return hasAny(Arrays.copyOf(key, KEY_BYTES - Long.BYTES));
    }

    private boolean hasAny(byte[] prefix) {
        boolean[] found = {false};
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (_, _) -> {
                    found[0] = true;
                    return false;
                });
        return found[0];
    }

    @Override
    public void putQuota(QuotaRow row) {
        var value = ByteBuffer.allocate(2 * USAGE_BYTES);
        value.putLong(row.limit().blocks()).putLong(row.limit().files());
        value.putLong(row.usedWhenSet().blocks()).putLong(row.usedWhenSet().files());
        keys.put(Family.CLUSTER, keyOf(Keys.QUOTA, row.account()), value.array());
    }

    @Override
    public void deleteQuota(QuotaAccount account) {
        if (quota(account) != null) {
            keys.delete(Family.CLUSTER, keyOf(Keys.QUOTA, account));
        }
    }

    @Override
    public long sessionsMax(int volume) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.SESSIONS_MAX, volume));
        return value == null ? 0 : Keys.longAt(value, 0);
    }

    @Override
    public void putSessionsMax(int volume, long sessions) {
        keys.put(Family.CLUSTER, Keys.of(Keys.SESSIONS_MAX, volume), Keys.of(sessions));
    }
}
