package org.keelfs.metadata.placement;

import java.util.List;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.VolumeClasses;

/**
 * The rules by which disk classes narrow the choice of nodes. Safety comes before class: a class
 * only decides among nodes that spread a chunk equally well over racks and hosts. Pure.
 */
public final class ClassPlacement {
    /**
     * A node that is fuller gets no replica merely because of its class. The rest of its disk is a
     * reserve for healing and for writes.
     */
    private static final double FILL_MAX = 0.95;

    /**
     * A node that is fuller gives existing chunks to the overflow class. The distance from {@link
     * #FILL_MAX} keeps them from coming straight back.
     */
    private static final double OVERFLOW_FILL = 0.975;

    /** More than the chunks that are on their way to one node at a time. */
    private static final long ARRIVING_BYTES = 2L << 30;

    private ClassPlacement() {}

    /**
     * Chooses the nodes of a new chunk, as {@link Placement#choose} does. Another class steps in
     * for nodes that are dead or missing, but not for a class that is full.
     */
    public static ReplicaSet choose(
            List<Candidate> all,
            Set<NodeId> lastChoices,
            int replicas,
            VolumeClasses classes,
            long seed) {
        List<Candidate> pool = pool(all, replicas, classes);
        if (pool.size() < all.size()) {
            try {
                var _ = Placement.choose(pool, lastChoices, Math.min(replicas, pool.size()), seed);
            } catch (FsException e) {
                throw naming(classes.main(), e);
            }
        }
        return Placement.choose(all, lastChoices, replicas, classes, seed);
    }

    /**
     * Orders equally safe nodes for a new chunk, from 0 to 3. A class overflows before it is full,
     * because its existing chunks must be able to grow.
     */
    static int rank(Candidate node, VolumeClasses classes) {
        if (!classes.includes(node.diskClass())) {
            return 3;
        }
        if (classes.main() != DiskClass.NONE && classes.main() != node.diskClass()) {
            return 1;
        }
        return classes.overflow() != DiskClass.NONE && node.fill() > FILL_MAX ? 2 : 0;
    }

    /** Whether rebalancing may take a replica of a volume to a node of another class. */
    static boolean mayCross(VolumeClasses classes, Candidate out, Candidate target) {
        return classes.main() == DiskClass.NONE
                || (out.diskClass() == classes.main()
                        && out.fill() > OVERFLOW_FILL
                        && classes.includes(target.diskClass()));
    }

    /**
     * Whether a node is so small that the chunks which come back to it together could make it
     * overflow again.
     */
    static boolean couldOverflowAgain(VolumeClasses classes, Candidate node) {
        return classes.overflow() != DiskClass.NONE
                && node.diskClass() == classes.main()
                && node.freeBytes() < Math.min(ARRIVING_BYTES, node.totalBytes() / 4);
    }

    /** Adds the class to the reason for a refusal. */
    public static FsException naming(DiskClass diskClass, FsException refusal) {
        return new FsException(
                refusal.errno(), "class " + diskClass + ": " + refusal.getMessage(), refusal);
    }

    /**
     * The nodes whose space limits the new chunks of a volume. An outage is not a full disk, so
     * dead nodes are left out if they would be most of a replica set.
     */
    public static List<Candidate> pool(List<Candidate> all, int replicas, VolumeClasses classes) {
        List<Candidate> pool =
                all.stream().filter(node -> classes.includes(node.diskClass())).toList();
        List<Candidate> living = pool.stream().filter(Candidate::alive).toList();
        if (living.isEmpty() || pool.size() == all.size()) {
            return all;
        }
        return living.size() > Math.min(replicas, pool.size()) / 2 ? pool : living;
    }

    public static List<Candidate> of(DiskClass diskClass, List<Candidate> nodes) {
        return nodes.stream().filter(node -> node.diskClass() == diskClass).toList();
    }

    /**
     * Throws ENXIO unless a class can hold all replicas of a chunk, on as many hosts and racks as
     * the whole cluster could.
     */
    public static void requireWide(List<Candidate> all, DiskClass diskClass, int replicas) {
        List<Candidate> nodes = of(diskClass, all);
        FsException.require(
                !nodes.isEmpty(),
                Errno.ENXIO,
                "no storage node has class %s: see keelfs node list, and keelfs node set"
                        .formatted(diskClass));
        var cluster = new Spread(all);
        var own = new Spread(nodes);
        require(diskClass, replicas, nodes.size(), replicas, "node");
        require(diskClass, replicas, own.hosts(), Math.min(replicas, cluster.hosts()), "host");
        require(diskClass, replicas, own.racks(), Math.min(replicas, cluster.racks()), "rack");
    }

    private static void require(
            DiskClass diskClass, int replicas, int present, int needed, String what) {
        FsException.require(
                present >= needed,
                Errno.ENXIO,
                "class %s has %s, and %d replicas need %d: give more nodes this class with keelfs node set"
                        .formatted(diskClass, Plural.of(present, what), replicas, needed));
    }

    /**
     * Narrows the targets for one more replica to a class, unless a node of another class is in a
     * rack or on a host with fewer of the staying replicas.
     */
    static List<Candidate> preferring(
            DiskClass diskClass, List<Candidate> targets, List<Candidate> staying) {
        List<Candidate> own = of(diskClass, targets);
        if (own.size() == targets.size()) {
            return targets;
        }
        var spread = new Spread(staying);
        return Placement.another(own, staying, 0) instanceof Candidate best
                        && Placement.another(targets, staying, 0) instanceof Candidate any
                        && spread.crowding(best) <= spread.crowding(any)
                ? own
                : targets;
    }

    /** The nodes of a class that may get data which is misplaced. */
    static List<Candidate> withRoom(DiskClass diskClass, List<Candidate> usable) {
        return of(diskClass, usable).stream().filter(node -> node.fill() <= FILL_MAX).toList();
    }

    /** Bytes that the live nodes of a class can take of data which is misplaced. */
    public static long roomBytes(DiskClass diskClass, List<Candidate> nodes) {
        return withRoom(diskClass, nodes).stream()
                .filter(Candidate::alive)
                .mapToLong(
                        node ->
                                Math.clamp(
                                        node.freeBytes() - Candidate.FREE_BYTES_MIN,
                                        0,
                                        (long) ((FILL_MAX - node.fill()) * node.totalBytes())))
                .sum();
    }
}
