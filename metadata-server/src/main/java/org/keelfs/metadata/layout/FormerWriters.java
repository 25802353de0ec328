package org.keelfs.metadata.layout;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.access.SessionPermissions;
import org.keelfs.base.FairBudget;
import org.keelfs.layout.LayoutRules;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseTable;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;

/**
 * Ends the epochs that limited sessions could still write after their right has ended (DESIGN,
 * "Rights"). Otherwise the next use of the chunk would, or the expiry of the capability. A failover
 * loses this memory. Confined to the service's executor.
 */
final class FormerWriters {
    /**
     * About 200 bytes each. One holder gets half. Above half of its share, its oldest epochs end
     * early.
     */
    private static final int GRANTS_MAX = 100_000;

    /** So all grants are looked at within a few seconds. */
    private static final int GRANTS_PER_TICK = 1_024;

    /** A quarter of the server's seals. Readers wait for the others. */
    private static final int SEALS_MAX = 32;

    /** The longest time that the sealer of a later epoch gets. */
    private static final long RETRY_NS = 4 * LayoutRules.SEAL_TIMEOUT_NS;

    private record Key(ChunkId chunk, SessionId session) {}

    /**
     * @param endingSinceNs null until a later epoch exists
     */
    private record Grant(
            Layouts.Asker writer,
            InodeId inode,
            long epoch,
            boolean isShared,
            @Nullable Long endingSinceNs) {
        Grant ending(long nowNs) {
            return new Grant(writer, inode, epoch, isShared, nowNs);
        }
    }

    private final ServiceContext context;
    private final LeaseTable leases;
    private final Function<ChunkRow, @Nullable CompletableFuture<?>> seal;

    /** In the order in which they are looked at. */
    private final Map<Key, Grant> grants = new LinkedHashMap<>();

    private final FairBudget shares = new FairBudget(GRANTS_MAX);

    /** For each volume, the last epoch before its latest snapshot. */
    private final Map<Integer, Long> snapshotEpochs = new HashMap<>();

    private int sealing;
    private int looksLeft;

    /**
     * @param seal seals a chunk in a fresh epoch. Returns null while the chunk is busy
     */
    FormerWriters(
            ServiceContext context,
            LeaseTable leases,
            Function<ChunkRow, @Nullable CompletableFuture<?>> seal) {
        this.context = context;
        this.leases = leases;
        this.seal = seal;
    }

    /** A session gets a capability to write. */
    void onGranted(Layouts.Asker writer, InodeId inode, ChunkRow row) {
        var key = new Key(row.id(), writer.session());
        if (writer.rights().isLimited()
                && (grants.containsKey(key) || shares.take(writer.certificate(), 1))) {
            grants.put(key, new Grant(writer, inode, row.epoch(), row.isShared(), null));
        }
    }

    /** An honest mount gives its epochs up at a snapshot, and keeps its leases. */
    void onSnapshot(int volume, long lastEpoch) {
        snapshotEpochs.put(volume, lastEpoch);
    }

    void tick() {
        looksLeft = Math.min(GRANTS_PER_TICK, grants.size());
        goOn();
    }

    private void goOn() {
        var verdicts = new HashMap<List<?>, Boolean>();
        while (looksLeft > 0 && sealing < SEALS_MAX && !grants.isEmpty()) {
            looksLeft--;
            Key key = grants.keySet().iterator().next();
            Grant grant = Objects.requireNonNull(grants.remove(key));
            ByteString holder = grant.writer.certificate();
            boolean isCrowded = !shares.hasRoom(holder, shares.heldBy(holder));
            boolean isDue =
                    isCrowded
                            || grant.endingSinceNs != null
                            || grant.epoch <= snapshotEpochs.getOrDefault(grant.writer.volume(), 0L)
                            || !verdicts.computeIfAbsent(
                                    List.of(key.session, grant.inode, grant.isShared),
                                    _ -> mayWrite(grant));
            Grant left = isDue ? end(key.chunk, grant) : grant;
            if (left != null && !(isCrowded && left.endingSinceNs != null)) {
                grants.put(key, left);
            } else {
                shares.giveBack(holder, 1);
            }
        }
    }

    /**
     * A file that the server does not have yet belongs to its creator. The hosts of a shared device
     * have no lease.
     */
    private boolean mayWrite(Grant grant) {
        SessionId session = grant.writer.session();
        return leases.isActive(session)
                && (leases.held(session, grant.inode).mode() == LeaseMode.WRITE
                        || context.log()
                                .read(
                                        tables ->
                                                tables.inode(grant.inode) instanceof InodeRow file
                                                        ? grant.isShared
                                                                && SessionPermissions.allows(
                                                                        tables,
                                                                        grant.writer.rights(),
                                                                        file,
                                                                        SessionPermissions.Use
                                                                                .WRITE)
                                                        : EarlyChunks.areAllowed(
                                                                tables, session, grant.inode)));
    }

    /** Returns null when a later epoch is OPEN. Only then has a majority promised it. */
    private @Nullable Grant end(ChunkId chunk, Grant grant) {
        ChunkRow row = context.log().read(tables -> tables.chunk(chunk));
        if (row == null || (row.epoch() != grant.epoch && row.opened())) {
            return null;
        }
        long nowNs = context.clock().nanoTime();
        if (row.epoch() != grant.epoch && grant.endingSinceNs == null) {
            return grant.ending(nowNs);
        }
        boolean waits = grant.endingSinceNs != null && nowNs - grant.endingSinceNs < RETRY_NS;
        CompletableFuture<?> sealed = waits ? null : seal.apply(row);
        if (sealed == null) {
            return grant;
        }
        sealing++;
        var _ =
                sealed.whenCompleteAsync(
                        (_, _) -> {
                            sealing--;
                            goOn();
                        },
                        context.executor());
        return grant.ending(nowNs);
    }
}
