package org.keelfs.metadata.transaction;

import java.util.List;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.Tables;

/**
 * Hands to the garbage collector those fragments that belong to no erasure-coded chunk (pack), and
 * never will. The result is their number.
 */
public record DiscardFragmentsTransaction(List<Fragment> fragments)
        implements Transaction<Integer> {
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
