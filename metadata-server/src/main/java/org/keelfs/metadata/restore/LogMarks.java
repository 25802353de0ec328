package org.keelfs.metadata.restore;

import com.google.protobuf.ByteString;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Plural;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.audit.AuditWitnesses;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.BackupProto.HoldList;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.LogMark;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.MetadataProto.Revocation;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the database is an older copy, for example one restored from a backup. The server
 * gives the nodes marks, which are signed positions of its durable log, and examines the marks that
 * nodes show when they register. A mark that the log does not know proves that part of the log was
 * lost. Confined to the service's executor.
 */
public final class LogMarks {
    private static final Logger LOG = LoggerFactory.getLogger(LogMarks.class);

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final long start = new SecureRandom().nextLong();
    private final MetadataLog log;
    private final Clock clock;
    private final NodeTable nodes;
    private final Epochs epochs;
    private final CapabilityKeys keys;
    private final Runnable endSessions;
    private final Runnable onRevoked;
    private final AuditWitnesses witnesses;
    private final long waitsUntilNs;

    /** The nodes that have shown a genuine mark. */
    private final Set<Integer> shown = new HashSet<>();

    /** The holds in the durable mark of each node, by its last heartbeat. */
    private final Map<NodeId, HoldList> stored = new HashMap<>();

    private CompletableFuture<LogMark> last = new CompletableFuture<>();

    /** Position of the log after the last mark was recorded. */
    private long markedAt = -1;

    /** The most nodes that a mark has named. */
    private int expectedNodes;

    private boolean jumped;
    private boolean heard;

    /**
     * @param heartbeatNs time between two heartbeats of a node
     * @param endSessions evicts all sessions
     * @param onRevoked puts the revocations of the tables into effect
     */
    public LogMarks(
            MetadataLog log,
            Clock clock,
            NodeTable nodes,
            Epochs epochs,
            CapabilityKeys keys,
            long heartbeatNs,
            Runnable endSessions,
            Runnable onRevoked) {
        this.log = log;
        this.clock = clock;
        this.nodes = nodes;
        this.epochs = epochs;
        this.keys = keys;
        this.endSessions = endSessions;
        this.onRevoked = onRevoked;
        this.witnesses = new AuditWitnesses(log, clock);
        // A node notices a restart with its next heartbeat, and may pause 2 s before it connects.
        this.waitsUntilNs = clock.nanoTime() + 2 * heartbeatNs + TimeUnit.SECONDS.toNanos(3);
        this.heard = present().findAny().isEmpty();
        apply(new RestoreStep.SkipChunkIds());
    }

    private Stream<NodeTable.Node> present() {
        return nodes.all().stream().filter(node -> !node.row().gone());
    }

    private long registered() {
        return present().filter(NodeTable.Node::isRegistered).count();
    }

    private boolean hasWaited() {
        return clock.nanoTime() - waitsUntilNs >= 0;
    }

    /**
     * Whether most nodes have shown their marks since the start, or have had the time for it. Until
     * then the server issues no session and no layout, because their numbers may have been used
     * already.
     */
    public boolean hasHeardMost() {
        heard = heard || hasWaited() || 2 * registered() > present().count();
        return heard;
    }

    /**
     * Whether all nodes have shown their marks or have had the time for it, including those that
     * joined after the copy was made.
     */
    public boolean hasHeardAll() {
        return hasWaited() || registered() >= Math.max(expectedNodes, present().count());
    }

    /** At least this many nodes have joined since the copy was made, and have not come back. */
    public long unknownNodes() {
        return Math.max(
                0,
                expectedNodes
                        + log.read(Holds::state).getRestore().getRemovedNodes()
                        - nodes.all().size());
    }

    /**
     * Whether at least half of the nodes have shown a mark. One of them then knows of each released
     * hold.
     */
    public boolean knowsReleases() {
        return 2 * shown.size()
                >= Math.max(expectedNodes, log.read(Holds::state).getRestore().getNodes());
    }

    /** A registered node has sent a heartbeat. */
    public void onHeartbeat(NodeId node, HeartbeatRequest request) {
        stored.put(node, request.getStoredHolds());
    }

    private long count(Predicate<HoldList> which) {
        return present()
                .map(node -> stored.get(node.row().id()))
                .filter(Objects::nonNull)
                .filter(which)
                .count();
    }

    /** Whether most nodes have stored a mark in which this hold is released. */
    boolean doMostDeny(long hold) {
        return 2 * count(mark -> Holds.denies(mark, hold)) > present().count();
    }

    /** A mark for this store. Completes when the log is durable up to here. */
    public CompletableFuture<LogMark> markFor(NodeRow store) {
        if (log.appliedPosition() != markedAt) {
            last =
                    log.submitSynced(
                            new MarkTransaction(
                                    start, log.appliedPosition(), (int) present().count()));
            markedAt = log.appliedPosition();
        }
        var identity = ByteString.copyFrom(store.storeIdentity());
        return last.thenApply(
                mark ->
                        signed(
                                mark.toBuilder().setNode(store.id().value()),
                                identity,
                                store.name()));
    }

    private LogMark signed(LogMark.Builder mark, ByteString identity, String name) {
        // The identity has a fixed length, and no name has the byte 0.
        var holder = identity.concat(ByteString.copyFromUtf8(name + '\0'));
        var message = holder.concat(mark.clearMac().build().toByteString());
        return mark.setMac(keys.authenticate("keelfs mark", message)).build();
    }

    /** A revocation for a node. */
    public Revocation signed(RevocationRow row) {
        var revocation = Revocation.newBuilder().setName(row.name()).setUntilMs(row.untilMs());
        return revocation
                .setMac(keys.authenticate("keelfs revocation", revocation.build().toByteString()))
                .build();
    }

    private static boolean areEqual(ByteString one, ByteString other) {
        return MessageDigest.isEqual(one.toByteArray(), other.toByteArray());
    }

    /**
     * Examines what a store shows when it registers, before anything else is decided about it.
     *
     * @param certificate name in the certificate of the caller
     * @return the number of the store if a lost part of the log has admitted it, else null
     */
    public @Nullable NodeId onRegistration(RegisterNodeRequest request, String certificate) {
        takeBack(request.getRevocationsList());
        if (!request.hasMark()) {
            return null;
        }
        LogMark mark = request.getMark();
        LogMark right = signed(mark.toBuilder(), request.getStoreIdentity(), certificate);
        if (!areEqual(right.getMac(), mark.getMac())) {
            limited.say(
                    certificate,
                    "'%s' shows a mark that this server has not given it".formatted(certificate));
            witnesses.onForeignMark(certificate);
            return null;
        }
        expectedNodes = Math.max(expectedNodes, mark.getNodes());
        shown.add(mark.getNode());
        if (mark.hasHolds()) {
            apply(new HoldStep.Merge(mark.getHolds()));
        }
        if (!log.read(tables -> JumpTransaction.isKnown(tables, mark))) {
            witnesses.onLaterMark(mark, certificate);
            onUnknown(mark, certificate);
        } else if (log.read(tables -> tables.markedPosition(mark.getStart())) != Long.MAX_VALUE) {
            witnesses.onKnownMark(mark, certificate);
        } else {
            witnesses.onCoveredMark(mark, certificate);
        }
        var id = new NodeId(mark.getNode());
        return nodes.node(id) == null ? id : null;
    }

    /** A store that {@link #onRegistration} has returned a number for is admitted. */
    public void onReadmitted() {
        if (log.read(tables -> tables.counter(Counter.SEARCHED_CHUNK)) > 0) {
            // A mount must not go on with a replica set that the next search changes.
            endSessions.run();
        }
        apply(new RestoreStep.SearchAgain());
    }

    private void onUnknown(LogMark mark, String witness) {
        // A restore needs a restart. So one jump is enough for a start, if it went far enough.
        if (jumped && log.read(tables -> JumpTransaction.isFarBelow(tables, mark))) {
            apply(new RestoreStep.Cover(mark.getStart()));
            return;
        }
        LOG.error(
                "This server runs on an older copy of its database: '{}' knows a later state. All"
                        + " sessions end, and nothing is deleted or moved until `keelfs fsck --repair`",
                witness);
        // Evict first, so that a synced jump implies it. The mounts have cached state that is
        // lost.
        endSessions.run();
        apply(new JumpTransaction(mark));
        epochs.skipRange();
        jumped = true;
    }

    private void takeBack(List<Revocation> shown) {
        List<RevocationRow> genuine = new ArrayList<>();
        for (Revocation each : shown) {
            var row = new RevocationRow(each.getName(), each.getUntilMs());
            if (areEqual(signed(row).getMac(), each.getMac())) {
                genuine.add(row);
            }
        }
        if (takeBack(log, genuine)) {
            onRevoked.run();
        }
    }

    /**
     * Records those of these revocations that the database lacks. Returns whether there are any.
     */
    public static boolean takeBack(MetadataLog log, List<RevocationRow> rows) {
        Map<String, Long> known = new HashMap<>();
        log.read(Tables::revocations).forEach(row -> known.put(row.name(), row.untilMs()));
        List<RevocationRow> lost = new ArrayList<>();
        for (RevocationRow row : rows) {
            if (row.untilMs() > known.getOrDefault(row.name(), 0L)
                    && (known.size() < MessageLimits.REVOCATIONS_MAX
                            || known.containsKey(row.name()))) {
                known.put(row.name(), row.untilMs());
                lost.add(row);
            }
        }
        if (lost.isEmpty()) {
            return false;
        }
        LOG.warn("Restored {} that the database had lost", Plural.of(lost.size(), "revocation"));
        return log.submit(new RestoreStep.Revoke(lost)).join().result();
    }

    private void apply(Transaction<Boolean> command) {
        var _ = log.submit(command).join();
    }
}
