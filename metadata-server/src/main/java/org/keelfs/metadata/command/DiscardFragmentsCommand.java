package org.keelfs.metadata.command;

import java.util.List;
import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.Tables;

/** Makes fragments garbage that no pack has got, and none will. Answers their number. */
public record DiscardFragmentsCommand(List<Fragment> fragments)
        implements MetadataCommand<Integer> {
    @Override
    public Integer apply(Tables tables) {
        List<Fragment> unused =
                fragments.stream()
                        .filter(each -> tables.packs().packOf(each.id()) == null)
                        .toList();
        unused.forEach(each -> tables.putGarbage(each.garbage()));
        return unused.size();
    }
}
