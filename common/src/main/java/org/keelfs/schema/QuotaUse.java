package org.keelfs.schema;

/** A quota, and how much of it is used. */
public record QuotaUse(QuotaRow quota, Usage used) {
    public static QuotaUse of(Tables tables, QuotaRow quota) {
        return new QuotaUse(quota, tables.usage().sum(quota.account()).capped());
    }

    /**
     * Returns the used fraction of whichever limit is closer to being reached; 1 means that the
     * quota is reached.
     */
    public double fraction() {
        return Math.max(
                (double) used.blocks() / quota.limit().blocks(),
                (double) used.files() / quota.limit().files());
    }
}
