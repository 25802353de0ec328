package org.keelfs.metadata.nodes;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.NodeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.NonVotingCodec;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;

/**
 * Decides which node a store is when it registers (R12), so that a store which has lost data, or
 * was restored from an old copy, cannot vote as if it were complete. Pure: the result is a row for
 * the store that registers, or a reason to refuse it.
 */
public final class NodeAdmission {
    /*
     * A known store is accepted with its votes if it is the store that the server last talked to.
     * That requires three things: its log is complete, its list of starts contains the start that
     * registered last, and its log ends at or after the position that the server knows. An older
     * copy lacks the start; a copy made after that start lacks the end of the log.
     *
     * An incomplete store keeps its number, so that its chunks can be copied back, but it is
     * non-voting: it has no vote for replica sets from before the new epoch. The row remembers the
     * store that was replaced. If that store comes back, it is non-voting only for the sets that
     * were committed in its absence, because the other copy has voted for no others.
     *
     * If a store has registered more recently than its row says, this server is running on an
     * older copy of its own database, and the store keeps its votes.
     *
     * A name keeps the rack, the host and the disk class of its first registration, even for a new
     * store. Otherwise a node could attract replicas by a false claim. Only an administrator
     * changes them, with `keelfs node accept` and `keelfs node set`.
     *
     * A lost reply does no harm, because the store registers again and finds its own start in the
     * row.
     */

    /**
     * Maximum number of stores with one name, excluding removed ones, so that one certificate
     * cannot fill the table.
     */
    static final int STORES_MAX = 16;

    /** Replaced stores that a row remembers: an administrator may try several backups. */
    private static final int REPLACED_MAX = 4;

    private NodeAdmission() {}

    /** State of the process that registered last for a store. */
    public enum LastStart {
        /** The process is connected, and its last heartbeat is recent. */
        ANSWERS,
        /**
         * The process's last heartbeat is recent, or this server has just started and the process
         * has had no time to send one.
         */
        HEARD,
        SILENT
    }

    /**
     * A store that the server has a record of.
     *
     * @param chunks number of chunks in its last report
     */
    public record Known(NodeRow row, LastStart lastStart, long chunks) {}

    /** The reply to the node. */
    public sealed interface Answer {
        /**
         * The node is not admitted.
         *
         * @param busy whether the reason may be temporary
         */
        record Refused(String reason, boolean busy) implements Answer {}

        /** The node is accepted under this row. */
        record Admitted(NodeRow row) implements Answer {}
    }

    /**
     * Reconstructs the record of a store that was admitted under this number in a part of the log
     * that has been lost.
     *
     * @param all the recorded stores, ascending by number
     */
    public static Known former(NodeId id, RegisterNodeRequest request, List<Known> all) {
        return new Known(newRow(id, request, 0, all).withLogEnd(0), LastStart.SILENT, 0);
    }

    private static NodeRow newRow(
            NodeId id, RegisterNodeRequest request, long registration, List<Known> all) {
        NodeRow row = row(id, request, registration, NonVoting.NONE, List.of(), null);
        return all.reversed().stream()
                .map(Known::row)
                .filter(older -> older.name().equals(row.name()))
                .findFirst()
                .map(older -> row.locatedAt(older.location()).withClass(older.diskClass()))
                .orElse(row);
    }

    /**
     * Decides whether to admit a store, and under which row.
     *
     * @param all every store that ever registered, ascending by number
     * @param certificate name in the certificate of the caller
     * @param freshEpoch higher than all epochs allocated before
     * @param lastNumber the last node number that may have been assigned
     */
    public static Answer decide(
            List<Known> all,
            String certificate,
            RegisterNodeRequest request,
            long freshEpoch,
            int lastNumber) {
        if (!certificate.equals(request.getName())) {
            return refused(
                    "its configuration says name: %s, but its certificate is for %s",
                    request.getName(), certificate);
        }
        try {
            var _ = DiskClass.parse(request.getDiskClass());
        } catch (FsException e) {
            return refused("%s", e.getMessage());
        }
        if (request.getStartsCount() == 0) {
            return refused("its request names no start");
        }
        Known same = null;
        Known newest = null;
        Known present = null;
        for (Known each : all) {
            if (request.getStoreIdentity().equals(ByteString.copyFrom(each.row.storeIdentity()))) {
                same = each;
            }
            if (each.row.name().equals(request.getName())) {
                newest = each;
                present = each.row.gone() ? present : each;
            }
        }
        if (same != null) {
            return decide(same, request, freshEpoch);
        }
        if (request.getChunks() > 0) {
            return refused(
                    "its store holds %s%s, and this cluster does not know it",
                    Plural.of(request.getChunks(), "chunk"),
                    request.getLastNode() == 0 ? "" : " of node " + request.getLastNode());
        }
        if (present != null && newest != null && !isAllowedBeside(newest, request)) {
            return refused(
                    "%s had store %d%s, but this directory is empty. Is the disk mounted?"
                            + " To begin another store, write new-store: %d into the configuration",
                    request.getName(),
                    present.row.id().value(),
                    present.chunks == 0 ? "" : " with " + Plural.of(present.chunks, "chunk"),
                    newest.row.id().value());
        }
        List<NodeRow> inUse = all.stream().map(Known::row).filter(row -> !row.gone()).toList();
        if (inUse.size() >= MessageLimits.NODES_MAX) {
            return refused("a cluster has up to %,d storage nodes", MessageLimits.NODES_MAX);
        }
        if (inUse.stream().filter(row -> row.name().equals(certificate)).count() >= STORES_MAX) {
            return refused(
                    "%s has %d stores already: remove the old ones with `keelfs node remove`",
                    certificate, STORES_MAX);
        }
        int number = Math.max(lastNumber, all.isEmpty() ? 0 : all.getLast().row.id().value()) + 1;
        return new Answer.Admitted(newRow(new NodeId(number), request, freshEpoch, all));
    }

    /**
     * Whether the {@code new-store} setting permits another store. It must name the newest store,
     * because an old setting may have been left in the configuration.
     */
    private static boolean isAllowedBeside(Known newest, RegisterNodeRequest request) {
        return request.getNewStore() == newest.row.id().value();
    }

    private static Answer decide(Known known, RegisterNodeRequest request, long freshEpoch) {
        NodeRow row = known.row;
        if (!row.name().equals(request.getName())) {
            return refused("this store belongs to %s", row.name());
        }
        if (row.gone()) {
            return refused(
                    "its store was node %d, which was removed: move the directory away to begin"
                            + " another",
                    row.id().value());
        }
        boolean whole = isWhole(row, request);
        boolean runs =
                known.lastStart == LastStart.ANSWERS
                        || (known.lastStart == LastStart.HEARD && !whole);
        // The node's own old connection may still look open.
        if (runs && !(whole && startOf(request) == row.lastStart())) {
            return new Answer.Refused(
                    "a copy of this store runs at %s"
                            .formatted(Endpoints.of(row.host(), row.port())),
                    true);
        }
        NonVoting nonVoting = row.nonVoting();
        var replaced = new ArrayList<>(row.replaced());
        if (!whole) {
            nonVoting = NonVoting.since(freshEpoch);
            for (NodeRow.Replaced store : row.replaced()) {
                if (request.getStartsList().contains(store.lastStart())
                        && !request.getLogDamaged()
                        && request.getLogEnd() >= store.logEnd()) {
                    nonVoting = store.nonVoting().and(new NonVoting(0, store.epoch(), freshEpoch));
                    replaced.remove(store);
                }
            }
            replaced.add(
                    new NodeRow.Replaced(
                            row.lastStart(), row.logEnd(), row.nonVoting(), freshEpoch));
        }
        // The store knows more if this server runs on an older copy of its database.
        nonVoting = nonVoting.and(NonVotingCodec.decode(request.getNonVoting()));
        var kept =
                List.copyOf(
                        replaced.subList(
                                Math.max(0, replaced.size() - REPLACED_MAX), replaced.size()));
        return new Answer.Admitted(row(row.id(), request, freshEpoch, nonVoting, kept, row));
    }

    /**
     * Whether the recorded process is registering again, and this server knows its whole history. A
     * server that runs on an older copy of the database does not.
     */
    public static boolean resumes(NodeRow row, RegisterNodeRequest request) {
        return startOf(request) == row.lastStart()
                && request.getRegistration() <= row.registration()
                && isWhole(row, request);
    }

    private static long startOf(RegisterNodeRequest request) {
        return request.getStarts(request.getStartsCount() - 1);
    }

    private static boolean isWhole(NodeRow row, RegisterNodeRequest request) {
        boolean continues =
                request.getStartsList().contains(row.lastStart())
                        || request.getRegistration() > row.registration();
        return continues && !request.getLogDamaged() && request.getLogEnd() >= row.logEnd();
    }

    private static NodeRow row(
            NodeId id,
            RegisterNodeRequest request,
            long registration,
            NonVoting nonVoting,
            List<NodeRow.Replaced> replaced,
            @Nullable NodeRow before) {
        return new NodeRow(
                id,
                request.getStoreIdentity().toByteArray(),
                request.getName(),
                request.getHost(),
                request.getPort(),
                before == null ? request.getRack() : before.rack(),
                false,
                startOf(request),
                registration,
                request.getLogEnd(),
                nonVoting,
                replaced,
                before != null && before.draining(),
                before == null ? request.getHostname() : before.hostname(),
                before == null ? 0 : before.replacement(),
                before == null ? 0 : before.maintainedUntilMs(),
                before == null ? NodeRow.Comparison.NONE : before.comparison(),
                before == null ? DiskClass.parse(request.getDiskClass()) : before.diskClass());
    }

    private static Answer refused(String format, @Nullable Object... arguments) {
        return new Answer.Refused(String.format(Locale.ROOT, format, arguments), false);
    }
}
