package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Upgrades the metadata from any earlier format to the newest, which allows rows of that format. No
 * row needs converting, because each format has only added fields. This cannot be undone.
 */
public record RaiseFormatTransaction() implements Transaction<Boolean> {
    private static final Logger LOG = LoggerFactory.getLogger(RaiseFormatTransaction.class);

    /**
     * Submits the upgrade if the format is not yet the newest, and all metadata servers can read
     * the newest.
     */
    public static void submitIfDue(MetadataLog log, MetadataGroup group) {
        if (!log.read(MetadataFormat::isNewest)
                && group.status().stream()
                        .allMatch(member -> member.getFormat() >= MetadataFormat.NEWEST)) {
            LOG.info("The metadata gets format {}", MetadataFormat.NEWEST);
            var _ = log.submit(new RaiseFormatTransaction());
        }
    }

    @Override
    public Boolean apply(Tables tables) {
        tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
        return true;
    }
}
