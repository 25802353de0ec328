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
 * Tracks the fragments of erasure-coded chunks (packs) that are being rebuilt, and decides whether
 * a rebuilt fragment replaces the old one. The new fragment has no row until then, and a node's
 * report must not cause it to be deleted. Swaps do not survive a server restart. Confined to its
 * driver, except for {@link #commit}, which uses only the tables.
 */
public class FragmentSwaps {
    private final Set<ChunkId> pending = new LinkedHashSet<>();

    /** Registers a swap when a node is instructed to write the new fragment. */
    public void begin(FragmentSwap swap) {
        pending.add(swap.fresh().id());
    }

    /**
     * Forgets a swap once the tables contain the new fragment, or it is certain that they never
     * will.
     */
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

    /**
     * Checks the rebuilt fragment's hash. A single bad source fragment yields wrong bytes with
     * valid checksums, which only the hash reveals.
     */
    protected boolean hasRightHash(Fragment old, byte[] sha256) {
        return Arrays.equals(old.sha256(), sha256);
    }
}
