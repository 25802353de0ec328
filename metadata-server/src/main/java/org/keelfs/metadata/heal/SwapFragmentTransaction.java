package org.keelfs.metadata.heal;

import org.keelfs.metadata.layout.rules.FragmentSwap;
import org.keelfs.metadata.layout.rules.FragmentSwaps;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;

/**
 * Replaces a fragment with its rebuilt copy through {@link FragmentSwaps#commit}. Returns the id of
 * the erasure-coded chunk (pack).
 */
public record SwapFragmentTransaction(FragmentSwaps rules, FragmentSwap swap, byte[] sha256)
        implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        rules.commit(tables, swap, sha256);
        return swap.pack();
    }
}
