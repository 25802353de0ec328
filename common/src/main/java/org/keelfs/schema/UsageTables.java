package org.keelfs.schema;

import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Usage sums and quotas (DESIGN, "Quotas"). The sums are updated from the changed inodes at the end
 * of each log record, so no command changes them itself.
 */
public interface UsageTables {
    Usage sum(QuotaAccount account);

    /**
     * Returns the part of a directory's sum that has not been propagated to its parent yet. It is
     * nearly always zero.
     */
    Usage carry(QuotaAccount directory);

    /** Visits all sums that are not zero. */
    void forEachSum(BiConsumer<QuotaAccount, Usage> action);

    /** Adds to a sum that is wrong. The directories above a directory get the difference too. */
    void correct(QuotaAccount account, Usage difference);

    boolean hasCarries();

    /** Propagates some of the pending carries further up the directory tree. */
    void passCarries();

    @Nullable QuotaRow quota(QuotaAccount account);

    /** All quotas, by volume, kind and id. */
    List<QuotaRow> quotas();

    boolean hasQuotas(int volume);

    boolean hasDirectoryQuotas(int volume);

    void putQuota(QuotaRow row);

    void deleteQuota(QuotaAccount account);

    /** The most open sessions that {@code QuotaBound#countSessions} has found in a volume. */
    long sessionsMax(int volume);

    void putSessionsMax(int volume, long sessions);
}
