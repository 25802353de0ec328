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
import org.keelfs.base.FairBudget;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;

/**
 * Ends the epochs that unprivileged sessions could still write to after they have lost the
 * permission to do so (DESIGN, "Permissions"). Without this, such an epoch would last until the
 * next use of the chunk or the expiry of the capability. The grants are kept only in memory, and
 * are lost on failover. Confined to the service's executor.
 */
final class FormerWriters {
    /**
     * Maximum grants tracked, at about 200 bytes each. One holder gets at most half. Once it uses
     * more than half of its share, its oldest epochs are ended early.
     */
    private static final int GRANTS_MAX = 100_000;

    /** Grants checked in one tick, enough to check all of them within a few seconds. */
    private static final int GRANTS_PER_TICK = 1_024;

    /**
     * Limited to a quarter of the server's concurrent seals, because readers are waiting for the
     * others.
     */
    private static final int SEALS_MAX = 32;

    /** The longest time that the sealer of a later epoch gets. */
    private static final long RETRY_NS = 4 * LayoutRules.SEAL_TIMEOUT_NS;

    /**
     * Only files up to this size are sealed when idle. For a larger file, the seal is a small part
     * of the first read.
     */
    private static final long SMALL_BYTES = 1 << 20;

    /** A new small file that is unchanged for this long is most likely complete. */
    private static final long IDLE_NS = 5_000_000_000L;

    private record Key(ChunkId chunk, SessionId session) {}

    /**
     * @param idleAtNs when to check whether a new chunk is idle, or null for never
     * @param endingSinceNs null until a later epoch exists
     */
    private record Grant(
            Layouts.Asker writer,
            InodeId inode,
            long epoch,
            boolean isShared,
            @Nullable Long idleAtNs,
            @Nullable Long endingSinceNs) {
        Grant idleAt(@Nullable Long atNs) {
            return new Grant(writer, inode, epoch, isShared, atNs, endingSinceNs);
        }

        Grant ending(long nowNs) {
            return new Grant(writer, inode, epoch, isShared, null, nowNs);
        }
    }

    private final ServiceContext context;
    private final LeaseTable leases;
    private final Function<ChunkRow, @Nullable CompletableFuture<?>> seal;

    /** The grants, in the order in which they are checked. */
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

    /** Records that a session was given a capability to write. */
    void onGranted(Layouts.Asker writer, InodeId inode, ChunkRow row) {
        var key = new Key(row.id(), writer.session());
        if (writer.privileges().isUnprivileged()
                && (grants.containsKey(key) || shares.take(writer.certificate(), 1))) {
            boolean isNew =
                    row.epoch() == row.createdEpoch() && row.index() == 0 && !row.isShared();
            Long idleAtNs = isNew ? context.clock().nanoTime() + IDLE_NS : null;
            grants.put(key, new Grant(writer, inode, row.epoch(), row.isShared(), idleAtNs, null));
        }
    }

    /**
     * Makes the volume's epochs before a snapshot due for ending. A well-behaved mount gives up its
     * epochs at a snapshot, but keeps its leases.
     */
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
            boolean isCrowded = !shares.hasCapacity(holder, shares.heldBy(holder));
            boolean isDue =
                    isCrowded
                            || grant.endingSinceNs != null
                            || grant.epoch <= snapshotEpochs.getOrDefault(grant.writer.volume(), 0L)
                            || !verdicts.computeIfAbsent(
                                    List.of(key.session, grant.inode, grant.isShared),
                                    _ -> mayWrite(grant));
            Grant left = isDue ? end(key.chunk, grant) : endIfIdle(key.chunk, grant);
            if (left != null && !(isCrowded && left.endingSinceNs != null)) {
                grants.put(key, left);
            } else {
                shares.giveBack(holder, 1);
            }
        }
    }

    /**
     * Seals a small new file once it is idle. A mount keeps its leases until a reader arrives, and
     * that reader would otherwise wait for one seal per file.
     */
    private @Nullable Grant endIfIdle(ChunkId chunk, Grant grant) {
        long nowNs = context.clock().nanoTime();
        if (grant.idleAtNs == null || nowNs - grant.idleAtNs < 0) {
            return grant;
        }
        InodeRow file = context.log().read(tables -> tables.inode(grant.inode));
        if (file == null
                || file.attributes().size() == 0
                || Math.abs(context.clock().wallNs() - file.attributes().ctimeNs()) < IDLE_NS) {
            return grant.idleAt(nowNs + IDLE_NS / 4);
        }
        return file.attributes().size() <= SMALL_BYTES ? end(chunk, grant) : grant.idleAt(null);
    }

    /**
     * Whether the session may still write. A file that the server does not have yet belongs to its
     * creator. The hosts of a shared device have no lease.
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
                                                                        grant.writer.privileges(),
                                                                        file,
                                                                        SessionPermissions.Use
                                                                                .WRITE)
                                                        : EarlyChunks.areAllowed(
                                                                tables, session, grant.inode)));
    }

    /**
     * Works towards ending the grant's epoch. Returns null once a later epoch is OPEN, because only
     * then has a majority promised it.
     */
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
