package org.keelfs.metadata.pack;

import java.util.List;
import org.keelfs.metadata.layout.rules.PackDraft;
import org.keelfs.metadata.layout.rules.PackRules;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.DiskClass;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/**
 * Commits an erasure-coded chunk (pack) with {@link PackRules#commit}. Returns the id of the pack.
 */
public record CommitPackTransaction(PackRules rules, PackDraft draft, List<byte[]> hashes)
        implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        rules.commit(tables, draft, hashes);
        if (draft.pack().diskClass() != DiskClass.NONE) {
            tables.putCounter(Counter.DISK_CLASSES, 1);
        }
        return draft.pack().id();
    }
}
