package org.keelfs.metadata.pack;

import java.util.List;
import org.keelfs.layout.PackDraft;
import org.keelfs.layout.PackRules;
import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.schema.Tables;

/** {@link PackRules#commit}. Answers the id of the pack. */
public record CommitPackCommand(PackRules rules, PackDraft draft, List<byte[]> hashes)
        implements MetadataCommand<Long> {
    @Override
    public Long apply(Tables tables) {
        rules.commit(tables, draft, hashes);
        return draft.pack().id();
    }
}
