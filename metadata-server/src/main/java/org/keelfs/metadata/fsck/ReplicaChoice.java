package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.Digest;
import org.keelfs.schema.ChunkRow;

/** Chooses the replica set of a restored row from what the nodes have of its chunk. Pure. */
final class ReplicaChoice {
    private ReplicaChoice() {}

    /**
     * Whether the replica has a seal and sectors. A non-voting one stays non-voting where it is
     * found.
     */
    static boolean holds(Replica replica) {
        return replica.answers() && replica.sealed() > 0 && !replica.digest().equals(Digest.EMPTY);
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
        // An older seal outside of the set is what a move before the copy has left behind.
        List<Replica> holders =
                replicas.stream()
                        .filter(
                                r ->
                                        holds(r)
                                                && (isMember.test(r)
                                                        || r.sealed() >= row.membersSince()))
                        .sorted(
                                Comparator.comparingLong(Replica::sealed)
                                        .thenComparing(isMember::test)
                                        .reversed())
                        .toList();
        // One node alone must not talk its way into a set: its seal would erase the others.
        List<Replica> trusted =
                holders.stream().filter(r -> isMember.test(r) || isConfirmed(r, holders)).toList();
        long silent = replicas.stream().filter(r -> !r.answers() && !r.isLost()).count();

        // A majority of the old set has all that the copy knows of. Else each majority of any
        // later set has to be among the answers, and its last seal has to be trusted.
        boolean enough =
                holders.stream().filter(isMember).filter(Replica::votes).count() >= old.majority()
                        || (trusted.size() >= old.majority()
                                && silent < old.majority()
                                && trusted.getFirst().sealed() == holders.getFirst().sealed());
        if (enough) {
            return filled(old, trusted, replicas);
        }
        if (silent > 0) {
            return null;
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
     * Whether a chunk over a pack had no sector of its own: it was never sealed, or a majority has
     * a seal without sectors.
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

    /** The first holders, and old members for the rest. A member without the chunk comes last. */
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
