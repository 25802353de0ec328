package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.StringJoiner;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.model.NodeId;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.schema.ChunkRow;

/**
 * The diagnosis of a chunk whose replicas are not all good.
 *
 * @param row the chunk as it was when its nodes were queried
 * @param replicas what all of its nodes have
 * @param bad the replicas that are not as they should be
 */
record Verdict(ChunkRow row, Kind kind, List<Replica> replicas, List<Replica> bad) {
    /**
     * Compares the replicas.
     *
     * @param isWritten whether the file says that this chunk has bytes
     * @return null when nothing is wrong
     */
    static @Nullable Verdict of(ChunkRow row, List<Replica> told, BooleanSupplier isWritten) {
        List<Replica> replicas =
                told.stream()
                        .map(
                                r ->
                                        Long.compareUnsigned(r.sealed(), row.epoch()) > 0
                                                ? Replica.of(r.node(), Replica.State.UNTRUE)
                                                : r)
                        .toList();
        List<Replica> voting = replicas.stream().filter(Replica::votes).toList();
        List<Replica> bad = new ArrayList<>(replicas);
        bad.removeAll(voting);
        if (bad.size() == replicas.size() && bad.stream().allMatch(Replica::isLost)) {
            return new Verdict(row, Kind.LOST, replicas, bad);
        }
        boolean usable = voting.size() >= row.replicas().majority();
        // Without a majority, an unreachable node may have the data.
        if ((usable || bad.stream().allMatch(r -> r.isLost() || r.answers()))
                && replicas.stream().allMatch(r -> r.digest().equals(Digest.EMPTY))
                && isWritten.getAsBoolean()) {
            return new Verdict(row, Kind.LOST, replicas, replicas);
        }
        if (!usable) {
            return new Verdict(row, Kind.UNUSABLE, replicas, bad);
        }
        List<Replica> best = best(row, voting);
        List<Digest> versions = best.stream().map(Replica::digest).toList();
        Digest common =
                Collections.max(
                        versions,
                        (a, b) ->
                                Collections.frequency(versions, a)
                                        - Collections.frequency(versions, b));
        voting.stream().filter(r -> !r.digest().equals(common)).forEach(bad::add);
        if (bad.isEmpty()) {
            return null;
        }
        boolean differ = newest(voting).stream().anyMatch(bad::contains);
        return new Verdict(row, differ ? Kind.DIVERGING : Kind.UNDER_REPLICATED, replicas, bad);
    }

    /** The replicas that decide about the contents: the witnesses, or else the newest. */
    private static List<Replica> best(ChunkRow row, List<Replica> among) {
        List<Replica> witnesses = witnesses(row, among);
        return witnesses.isEmpty() ? newest(among) : witnesses;
    }

    /**
     * The replicas that determine the contents in a repair. Non-voting replicas are considered only
     * if the others do not form a majority.
     */
    List<Replica> best() {
        return best(row, candidates());
    }

    private List<Replica> candidates() {
        return replicas.stream().filter(hasMajority() ? Replica::votes : Replica::answers).toList();
    }

    /** Replicas that are provably right: a majority that agrees, or those with the row's digest. */
    private static List<Replica> witnesses(ChunkRow row, List<Replica> among) {
        List<Replica> voting = among.stream().filter(Replica::votes).toList();
        for (Replica replica : voting) {
            List<Replica> agreeing = having(replica.digest(), voting);
            if (agreeing.size() >= row.replicas().majority()
                    && !replica.digest().equals(Digest.EMPTY)) {
                return agreeing;
            }
        }
        Hint hint = row.hint();
        return hint == null ? List.of() : having(hint.digest(), among);
    }

    private static List<Replica> having(Digest digest, List<Replica> among) {
        return among.stream().filter(r -> r.digest().equals(digest)).toList();
    }

    /** The replicas that were sealed last. */
    private static List<Replica> newest(List<Replica> among) {
        long last = among.stream().mapToLong(Replica::sealed).max().orElse(0);
        return among.stream().filter(r -> r.sealed() == last).toList();
    }

    /** Whether some replica provably has the present contents. */
    boolean isProven() {
        return !witnesses(row, candidates()).isEmpty();
    }

    /**
     * Whether some replica is lying, and only an unreachable node could tell which. Replicas that
     * were sealed in an epoch without a writer must have the same contents.
     */
    boolean isDisputed() {
        return kind == Kind.DIVERGING
                && row.isFreezable()
                && !isProven()
                && best().getFirst().sealed() == row.epoch()
                && replicas.stream().anyMatch(r -> !r.answers() && !r.isLost());
    }

    boolean hasMajority() {
        return replicas.stream().filter(Replica::votes).count() >= row.replicas().majority();
    }

    /**
     * Whether this verdict confirms an earlier one. An application may write the chunk while its
     * nodes are queried, so a replica is bad only if two checks show the same state, or if it alone
     * has changed.
     *
     * @param suspectsMiss whether a missed write was reported. Under load no replica looks the same
     *     twice, so every difference is then accepted; a catch-up does not disturb applications
     */
    boolean confirms(@Nullable Verdict before, boolean suspectsMiss) {
        boolean busy =
                row.lastWriter() != 0 || (before != null && before.row.epoch() != row.epoch());
        if (suspectsMiss && busy) {
            return true;
        }
        return before != null
                && (bad.stream().anyMatch(before.bad::contains) || stoodStill(before));
    }

    private boolean stoodStill(Verdict before) {
        return good().size() >= row.replicas().majority() && good().equals(before.good());
    }

    private List<Replica> good() {
        return replicas.stream().filter(replica -> !bad.contains(replica)).toList();
    }

    /** Whether all bad replicas are on unreachable or removed nodes. These need no second check. */
    boolean isKnown() {
        return bad.stream()
                .map(Replica::state)
                .allMatch(s -> s == Replica.State.SILENT || s == Replica.State.REMOVED);
    }

    /** The bad replicas to compare again. An unreachable node is compared when it comes back. */
    List<NodeId> toCompareAgain() {
        return bad.stream()
                .filter(
                        r ->
                                r.state() != Replica.State.SILENT
                                        && r.state() != Replica.State.REMOVED)
                .map(Replica::node)
                .toList();
    }

    /** Whether a removed node is a member. The healer gives the chunk another one. */
    boolean isMoving() {
        return bad.stream().anyMatch(r -> r.state() == Replica.State.REMOVED);
    }

    /**
     * For the report.
     *
     * @param names of the nodes
     * @param note the result of the repair, or empty
     */
    Finding finding(NodeNames names, String note) {
        var detail = new StringJoiner(", ", row.id() + ": ", note.isEmpty() ? "" : "; " + note);
        for (Replica r : bad) {
            boolean isEmpty = kind == Kind.LOST && r.votes();
            detail.add(names.of(r.node()) + " " + (isEmpty ? "has no data" : r.state().text));
        }
        boolean onlyVersions = kind != Kind.LOST && bad.stream().allMatch(Replica::votes);
        return new Finding(kind, row.inode(), row.id(), detail.toString(), null, onlyVersions);
    }
}
