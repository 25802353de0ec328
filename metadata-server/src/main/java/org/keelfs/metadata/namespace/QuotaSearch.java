package org.keelfs.metadata.namespace;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;

/**
 * Finds the quotas that apply to inodes of one volume, by walking up to the root directory. An
 * instance serves one call, and caches the directories that it has visited.
 */
public final class QuotaSearch {
    /**
     * Maximum number of directory levels in a search for a mount. Nothing may grow at a deeper
     * level.
     */
    public static final int DEPTH_MAX = 1_024;

    /**
     * Directories that one call reads: about a second. What lies beyond them counts as too deep.
     */
    private static final int STEPS_MAX = 131_072;

    private final Tables tables;
    private final int volume;
    private final int depthMax;
    private @Nullable Boolean climbs;
    private int steps;
    private final Map<QuotaAccount, List<QuotaUse>> ofAccount = new LinkedHashMap<>();
    private final Map<InodeId, Above> passed = new LinkedHashMap<>();

    /**
     * @param depth number of levels up to the root
     */
    private record Above(List<QuotaUse> quotas, int depth) {}

    public QuotaSearch(Tables tables, int volume, int depthMax) {
        this.tables = tables;
        this.volume = volume;
        this.depthMax = depthMax;
    }

    /** The quota of this account, or nothing. */
    public List<QuotaUse> of(QuotaAccount account) {
        return ofAccount.computeIfAbsent(
                account,
                _ ->
                        tables.usage().quota(account) instanceof QuotaRow row
                                ? List.of(QuotaUse.of(tables, row))
                                : List.of());
    }

    /** The quotas of the volume, and of the directories from this inode up. */
    public List<QuotaUse> above(InodeId inode) {
        var known = new Above(of(QuotaAccount.ofVolume(volume)), -1);
        climbs = climbs == null ? tables.usage().hasDirectoryQuotas(volume) : climbs;
        if (!climbs) {
            return known.quotas;
        }
        List<InodeId> way = new ArrayList<>();
        for (InodeId at = inode; at != null; at = parentOf(at)) {
            if (passed.get(at) instanceof Above above) {
                known = above;
                break;
            }
            if (way.size() > depthMax || ++steps > STEPS_MAX) {
                return tooDeep();
            }
            way.add(at);
        }
        for (InodeId at : way.reversed()) {
            List<QuotaUse> own = of(QuotaAccount.ofDirectory(volume, at));
            known =
                    new Above(
                            own.isEmpty()
                                    ? known.quotas
                                    : Stream.concat(known.quotas.stream(), own.stream()).toList(),
                            known.depth + 1);
            passed.put(at, known);
        }
        return known.depth > depthMax ? tooDeep() : known.quotas;
    }

    private @Nullable InodeId parentOf(InodeId inode) {
        List<LinkRow> first = tables.links(inode, 1);
        return first.isEmpty() || first.getFirst().position() == 0
                ? null
                : first.getFirst().directory();
    }

    /**
     * Returns an exhausted quota for a directory that is too deep, so that a quota further up
     * cannot be evaded.
     */
    private List<QuotaUse> tooDeep() {
        var none = new QuotaRow(QuotaAccount.tooDeep(volume), Usage.ZERO, Usage.ZERO);
        return List.of(new QuotaUse(none, Usage.UNLIMITED.capped()));
    }
}
