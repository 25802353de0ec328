package org.keelfs.client.lease;

import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;

/**
 * Holds the chunk layouts that arrive with LOOKUP replies, so that a cold read needs no separate
 * LAYOUT call (R13). The mount requests them only while its applications actually read the files
 * that they look up, which is tracked with a credit that reads raise and lookups consume.
 * Thread-safe.
 */
public final class LookupLayouts {
    /** How long a layout is kept for the read that follows its lookup. */
    static final long LIFE_NS = 1_000_000_000;

    /**
     * Number of lookups that may request a layout for each actual read. Each wrong guess appears as
     * a read in the audit log.
     */
    static final int CREDIT_PER_READ = 2;

    private static final int CREDIT_MAX = 16;
    private static final int FILES_MAX = 256;

    private record LookedUp(@Nullable Layout layout, BooleanSupplier isGranted, long atNs) {}

    private final Map<InodeId, LookedUp> files = BoundedMap.fifo(FILES_MAX);
    private int credit;

    /** Whether the next lookup should ask for a layout. */
    public synchronized boolean areWanted() {
        return credit > 0;
    }

    /**
     * Records that a lookup has found a non-empty file and that the mount has accepted its lease.
     *
     * @param layout the layout of the first chunk, or null if none came
     * @param isGranted the result of {@link Leases#watchGrant}
     */
    public synchronized void onLookup(
            InodeId inode, @Nullable Layout layout, BooleanSupplier isGranted, long nowNs) {
        credit = Math.max(0, credit - 1);
        files.put(inode, new LookedUp(layout, isGranted, nowNs));
    }

    /**
     * Returns the layout for a request, or null if it must be fetched from the server. Any request
     * consumes the stored layout of its file.
     */
    public @Nullable Layout take(LayoutWant want, long nowNs) {
        LookedUp file;
        synchronized (this) {
            file = files.remove(new InodeId(want.getInode()));
            if (file == null
                    || nowNs - file.atNs > LIFE_NS
                    || !want.equals(LayoutWant.newBuilder().setInode(want.getInode()).build())) {
                return null;
            }
            credit = Math.min(CREDIT_MAX, credit + CREDIT_PER_READ);
        }
        return file.isGranted.getAsBoolean() ? file.layout : null;
    }
}
