package org.keelfs.client.lease;

import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;

/**
 * The layouts that come with the answers to LOOKUP, so that a cold read needs no LAYOUT call (R13).
 * The mount asks for them only while its programs read what they look up. Thread-safe.
 */
public final class LookupLayouts {
    /** A read follows its lookup within this time. */
    static final long LIFE_NS = 1_000_000_000;

    /** Lookups that one read pays for. Each wrong guess is a read in the audit log. */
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
     * A lookup has found a file with bytes, and the mount has taken its lease.
     *
     * @param layout of the first chunk; null if none came
     * @param isGranted {@link Leases#watchGrant}
     */
    public synchronized void onLookup(
            InodeId inode, @Nullable Layout layout, BooleanSupplier isGranted, long nowNs) {
        credit = Math.max(0, credit - 1);
        files.put(inode, new LookedUp(layout, isGranted, nowNs));
    }

    /**
     * The answer to a want, or null if the server has to give it. Any want uses up the layout of
     * its file.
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
