package org.keelfs.client.inode;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.restart.Fact.Bound;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * The directories of this mount that are bind-mounted into pods. A FUSE request does not tell
 * through which bind mount it came, so an inode is taken to belong to the bound directories above
 * the name at which it was last seen. Thread-safe.
 */
public final class BindMounts {
    /** Far more than the pods of a node have. */
    private static final int COUNT_MAX = 10_000;

    /** Ends a walk through outdated names, which may form a cycle. */
    private static final int DEPTH_MAX = 2_048;

    /** Where an inode is, as far as the remembered names tell. */
    public enum Place {
        INSIDE,
        OUTSIDE,
        UNKNOWN
    }

    private final MetadataCache cache;
    private final MountRecord record;

    /** Guarded by this object. */
    private final Map<Long, Bound> byKey = new HashMap<>();

    /** The strictest policy of each bound directory. */
    private volatile Map<InodeId, AtimePolicy> policies = Map.of();

    private volatile boolean hasAtimeOptions;

    public BindMounts(MetadataCache cache, MountRecord record) {
        this.cache = cache;
        this.record = record;
    }

    /** Adds a bind mount, or replaces the one with its key. */
    public synchronized void add(Bound bound) {
        FsException.require(byKey.size() < COUNT_MAX, Errno.ENOSPC, "too many bind mounts");
        Bound old = byKey.put(bound.key(), bound);
        if (!bound.equals(old)) {
            record.replace(old, bound);
            index();
        }
    }

    /** Returns null if no bind mount has this key. */
    public synchronized @Nullable Bound find(long key) {
        return byKey.get(key);
    }

    public synchronized void remove(long key) {
        if (byKey.remove(key) instanceof Bound old) {
            record.remove(old);
            index();
        }
    }

    public boolean hasAtimeOptions() {
        return hasAtimeOptions;
    }

    private void index() {
        policies =
                byKey.values().stream()
                        .collect(
                                Collectors.toUnmodifiableMap(
                                        Bound::directory,
                                        Bound::atimes,
                                        (one, other) -> one.compareTo(other) > 0 ? one : other));
        hasAtimeOptions = policies.values().stream().anyMatch(each -> each != AtimePolicy.ALL);
    }

    /**
     * Whether the options of the nearest bound directory let a read change an access time. An inode
     * of unknown place may belong to any of them.
     */
    boolean notesAccess(Attributes file) {
        if (!hasAtimeOptions) {
            return true;
        }
        Map<InodeId, AtimePolicy> known = policies;
        List<InodeId> above = upwardsFrom(file.inode());
        return above.stream()
                .map(known::get)
                .filter(Objects::nonNull)
                .findFirst()
                .map(policy -> policy.notes(file))
                .orElseGet(
                        () ->
                                above.contains(InodeId.ROOT)
                                        || known.values().stream()
                                                .allMatch(each -> each.notes(file)));
    }

    /**
     * Whether an inode is below a directory. Pods never look up the names above their own
     * directory, so a walk that ends at another bound directory counts as complete.
     */
    public Place place(InodeId inode, InodeId directory) {
        List<InodeId> above = upwardsFrom(inode);
        if (above.contains(directory)) {
            return Place.INSIDE;
        }
        return above.contains(InodeId.ROOT) || above.stream().anyMatch(policies::containsKey)
                ? Place.OUTSIDE
                : Place.UNKNOWN;
    }

    private List<InodeId> upwardsFrom(InodeId inode) {
        List<InodeId> above = new ArrayList<>(List.of(inode));
        while (above.size() < DEPTH_MAX
                && cache.lastSeen(above.getLast()) instanceof MetadataCache.LastSeen seen) {
            above.add(seen.parent());
        }
        return above;
    }
}
