package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.schema.ChunkRow;

/**
 * Chooses a chunk's replica set after a restore, from what the nodes hold of the chunk. The
 * restored row cannot be trusted, because the chunk may have moved since the backup. Pure.
 */
final class ReplicaChoice {
    private ReplicaChoice() {}

    /**
     * Whether the replica has a seal and sectors. A non-voting replica stays non-voting where it is
     * found.
     */
    static boolean holds(Replica replica) {
        return replica.answers() && replica.sealed() > 0 && !replica.digest().equals(Digest.EMPTY);
    }

    private static boolean isSealedEmpty(Replica replica) {
        return replica.votes() && replica.sealed() > 0 && replica.digest().equals(Digest.EMPTY);
    }

    /**
     * Whether the replica was sealed since the backup, and so has all the data that the backup
     * knows of.
     */
    private static boolean isSealedSince(ChunkRow row, Replica replica) {
        return replica.votes()
                && (replica.sealed() > row.epoch()
                        || (replica.sealed() == row.epoch() && !row.opened()));
    }

    /**
     * Whether the chunk was sealed without a sector. Hosts of a shared device leave such chunks.
     */
    private static boolean wasEmpty(ChunkRow row, List<Replica> replicas) {
        List<Replica> empty =
                replicas.stream()
                        .filter(r -> isSealedEmpty(r) && r.sealed() >= row.membersSince())
                        .toList();
        return !hadSectors(row)
                && (empty.size() >= row.replicas().majority()
                        || (replicas.stream().noneMatch(ReplicaChoice::holds)
                                && empty.stream().anyMatch(r -> isSealedSince(row, r))));
    }

    /** Whether the replica can have sectors that were written after the backup. */
    static boolean mayBeLater(ChunkRow row, Replica replica) {
        return !row.isFrozen()
                && holds(replica)
                && (row.hint() instanceof Hint hint
                        ? replica.sealed() >= hint.sealed()
                                && !replica.digest().equals(hint.digest())
                        : isSealedSince(row, replica));
    }

    /**
     * Whether a replica that {@link #mayBeLater} has such sectors. Readers raise the epoch too, and
     * a writer can continue in the epoch of the last one.
     *
     * @param writtenIn the highest epoch in its timestamps, or 0 if that is unknown
     */
    static boolean isLater(ChunkRow row, long writtenIn) {
        return row.hint() != null
                || writtenIn == 0
                || writtenIn > row.epoch()
                || (writtenIn == row.epoch() && !row.opened());
    }

    private static boolean hadSectors(ChunkRow row) {
        return row.hint() instanceof Hint hint && !hint.digest().equals(Digest.EMPTY);
    }

    /**
     * Whether no write of the chunk was ever acknowledged (R11).
     *
     * @param isHeld whether a backup hold has prevented all nodes from dropping it
     * @param unwritten the nodes with neither sectors nor a tombstone
     */
    static boolean wasNeverWritten(
            ChunkRow row, boolean isHeld, List<Replica> members, Predicate<NodeId> unwritten) {
        return isHeld
                && !hadSectors(row)
                && members.stream().filter(r -> r.votes() && unwritten.test(r.node())).count()
                        >= row.replicas().majority();
    }

    /**
     * Guards against members that have only a tombstone. Tombstones never vote, so if the later
     * members are lost, a set that includes them would wrongly look usable. In that case, returns a
     * set whose lack of a majority is visible, or null if there is none.
     *
     * @param unwritten the nodes with neither sectors nor a tombstone
     */
    static @Nullable ReplicaSet unlessEntombed(
            ReplicaSet set, List<Replica> replicas, Predicate<NodeId> unwritten) {
        List<Replica> rest =
                replicas.stream()
                        .filter(
                                r ->
                                        set.contains(r.node())
                                                && (!r.votes()
                                                        || r.sealed() > 0
                                                        || unwritten.test(r.node())))
                        .toList();
        long answering = rest.stream().filter(Replica::answers).count();
        if (rest.size() == set.size() || answering >= set.majority()) {
            return set;
        }
        return answering > 0 && 2 * answering <= rest.size()
                ? new ReplicaSet(rest.stream().map(Replica::node).toList())
                : null;
    }

    /**
     * Whether a copy has the contents of its origin on a majority of this set. The origin may be
     * gone then.
     */
    static boolean isCopied(ReplicaSet set, List<Replica> replicas) {
        return replicas.stream()
                        .filter(r -> set.contains(r.node()) && r.votes() && r.sealed() > 0)
                        .count()
                >= set.majority();
    }

    /**
     * Returns the replica set, or null when the chunk cannot be used.
     *
     * @param replicas of the members, and of all other nodes unless each member holds the chunk
     * @param mayBeEmpty whether the file needs no sector of this chunk
     */
    static @Nullable ReplicaSet choose(ChunkRow row, List<Replica> replicas, boolean mayBeEmpty) {
        ReplicaSet old = row.replicas();
        Predicate<Replica> isMember = replica -> old.contains(replica.node());
        boolean countsEmpty = wasEmpty(row, replicas);
        // An older seal outside the set is a leftover of a move made before the backup.
        List<Replica> holders =
                replicas.stream()
                        .filter(
                                r ->
                                        (holds(r) || (countsEmpty && isSealedEmpty(r)))
                                                && (isMember.test(r)
                                                        || r.sealed() >= row.membersSince()))
                        .sorted(
                                Comparator.comparingLong(Replica::sealed)
                                        .thenComparing(isMember::test)
                                        .reversed())
                        .toList();
        // A node must not enter a set on its own claim alone, because its seal would erase the
        // other replicas.
        List<Replica> trusted =
                holders.stream().filter(r -> isMember.test(r) || isConfirmed(r, holders)).toList();
        long unresponsive = replicas.stream().filter(r -> !r.answers() && !r.isLost()).count();

        // A majority of the old set has all the data that the backup knows of. Otherwise, every
        // majority of any later set must be represented among the replies, and its last seal must
        // be trusted.
        boolean enough =
                holders.stream().filter(isMember).filter(Replica::votes).count() >= old.majority()
                        || (trusted.size() >= old.majority()
                                && unresponsive < old.majority()
                                && trusted.getFirst().sealed() == holders.getFirst().sealed());
        if (enough) {
            return filled(old, trusted, replicas);
        }
        if (unresponsive > 0) {
            return null;
        }
        List<NodeId> later =
                holders.stream().filter(r -> isSealedSince(row, r)).map(Replica::node).toList();
        if (holders.size() < old.majority()
                && !later.isEmpty()
                && replicas.stream()
                        .anyMatch(r -> isMember.test(r) && r.votes() && r.sealed() == 0)) {
            // The set has shrunk since the backup. Its former members have tombstones, which never
            // vote.
            return new ReplicaSet(later);
        }
        if (!holders.isEmpty()) {
            List<Replica> all = new ArrayList<>(trusted);
            all.addAll(holders);
            return filled(old, trusted.size() >= old.majority() ? trusted : all, replicas);
        }
        // A member without a vote may have sectors. The check of the replicas deals with it.
        boolean withoutVote =
                replicas.stream()
                        .anyMatch(r -> isMember.test(r) && r.state() == Replica.State.DAMAGED);
        return mayBeEmpty || withoutVote ? old : null;
    }

    /**
     * Whether a chunk that overlays an erasure-coded chunk (pack) had no sector of its own: it was
     * never sealed, or a majority has a seal without sectors.
     */
    static boolean isEmptyOverPack(ChunkRow row, List<Replica> members) {
        long empty =
                members.stream()
                        .filter(r -> r.votes() && r.sealed() > 0 && r.digest().equals(Digest.EMPTY))
                        .count();
        return row.pack() != 0
                && ((!row.opened() && row.epoch() == row.createdEpoch())
                        || empty >= row.replicas().majority());
    }

    private static boolean isConfirmed(Replica replica, List<Replica> holders) {
        return holders.stream().filter(other -> other.digest().equals(replica.digest())).count()
                > 1;
    }

    /**
     * Builds a set from the first holders, and fills it up with old members. A member without the
     * chunk comes last.
     */
    private static ReplicaSet filled(ReplicaSet old, List<Replica> holders, List<Replica> all) {
        Stream<Replica> members =
                all.stream()
                        .filter(r -> old.contains(r.node()))
                        .sorted(Comparator.comparing(Replica::votes));
        return new ReplicaSet(
                Stream.concat(holders.stream(), members)
                        .map(Replica::node)
                        .distinct()
                        .limit(old.size())
                        .toList());
    }
}
