package org.keelfs.metadata.layout.rules;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;

/**
 * Decides whether a rebuilt fragment takes the place of the old one. No report may drop the new
 * fragment meanwhile. A restarted server has no swaps. Confined to its driver, except for {@link
 * #commit}, which uses only the tables.
 */
public class FragmentSwaps {
    private final Set<ChunkId> pending = new LinkedHashSet<>();

    /** A node gets the order to write the new fragment. */
    public void begin(FragmentSwap swap) {
        pending.add(swap.fresh().id());
    }

    /** The tables have the new fragment, or never will. */
    public void end(FragmentSwap swap) {
        pending.remove(swap.fresh().id());
    }

    /** Whether this is a fragment that may still get a row. */
    public boolean isPending(ChunkId id) {
        return pending.contains(id);
    }

    /**
     * Puts the new fragment into its pack, and makes the old one garbage.
     *
     * @param sha256 of the new fragment, which is durable
     * @throws FsException ESTALE when the pack has changed, EIO for a wrong hash
     */
    public void commit(Tables tables, FragmentSwap swap, byte[] sha256) {
        PackRow pack = tables.packs().pack(swap.pack());
        if (pack == null || !pack.fragments().get(swap.index()).id().equals(swap.old())) {
            throw new FsException(Errno.ESTALE, "the pack has just changed");
        }
        Fragment fresh = swap.fresh();
        var fragments = new ArrayList<>(pack.fragments());
        Fragment old = fragments.remove(swap.index());
        FsException.require(
                fragments.stream().noneMatch(each -> each.node().equals(fresh.node())),
                Errno.ESTALE,
                "the node has another fragment of the pack");
        FsException.require(
                hasRightHash(old, sha256), Errno.EIO, "the rebuilt fragment has a wrong SHA-256");
        fragments.add(
                swap.index(), new Fragment(fresh.id(), fresh.node(), fresh.epoch(), old.sha256()));
        FsException.require(
                CertificateRule.allows(tables, nodesOf(pack.fragments()), nodesOf(fragments)),
                Errno.ESTALE,
                "another store with the node's certificate has a fragment of the pack");
        tables.packs().putPack(pack.withFragments(fragments));
        tables.putGarbage(old.garbage());
    }

    private static List<NodeId> nodesOf(List<Fragment> fragments) {
        return fragments.stream().map(Fragment::node).toList();
    }

    /** One wrong source gives wrong bytes with right checksums. Only the hash shows that. */
    protected boolean hasRightHash(Fragment old, byte[] sha256) {
        return Arrays.equals(old.sha256(), sha256);
    }
}
