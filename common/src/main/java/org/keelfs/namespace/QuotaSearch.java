package org.keelfs.namespace;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.model.InodeId;

/**
 * Finds the quotas that apply to inodes of one volume. An object serves one call, and remembers the
 * directories that it has passed.
 */
public final class QuotaSearch {
    /** Levels of directories that a search for a mount passes. Nothing grows at a deeper place. */
    public static final int DEPTH_MAX = 1_024;

    private final Tables tables;
    private final int volume;
    private final int depthMax;
    private final boolean climbs;
    private final Map<QuotaAccount, List<QuotaUse>> ofAccount = new LinkedHashMap<>();
    private final Map<InodeId, List<QuotaUse>> ofDirectory = new LinkedHashMap<>();

    public QuotaSearch(Tables tables, int volume, int depthMax) {
        this.tables = tables;
        this.volume = volume;
        this.depthMax = depthMax;
        this.climbs = tables.usage().hasDirectoryQuotas(volume);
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
        return ofDirectory.computeIfAbsent(inode, this::climb);
    }

    private List<QuotaUse> climb(InodeId inode) {
        List<QuotaUse> found = new ArrayList<>(of(QuotaAccount.ofVolume(volume)));
        InodeId at = inode;
        for (int depth = 0; climbs; depth++) {
            if (depth > depthMax) {
                // A quota further up must not be evaded. So the place gets a quota that is used up.
                var none =
                        new QuotaRow(
                                QuotaAccount.ofDirectory(volume, new InodeId(0)),
                                Usage.ZERO,
                                Usage.ZERO);
                found.add(new QuotaUse(none, Usage.UNLIMITED.capped()));
                break;
            }
            found.addAll(of(QuotaAccount.ofDirectory(volume, at)));
            List<LinkRow> first = tables.links(at, 1);
            if (first.isEmpty() || first.getFirst().position() == 0) {
                break;
            }
            at = first.getFirst().directory();
        }
        return found;
    }
}
