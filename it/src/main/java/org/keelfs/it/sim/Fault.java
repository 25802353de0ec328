package org.keelfs.it.sim;

import java.util.List;

/** Injects the faults of one step of the safety phase. */
final class Fault {
    private static final long ISOLATED_MIN_NS = 20_000;
    private static final long ISOLATED_MAX_NS = 200_000;

    private final SimCluster cluster;
    private final SimOptions options;
    private final SimScheduler scheduler;
    private boolean oldCopy;

    Fault(SimCluster cluster, SimOptions options) {
        this.cluster = cluster;
        this.options = options;
        this.scheduler = cluster.scheduler;
    }

    void step() {
        if (cluster.healed()) {
            return;
        }
        if (scheduler.chance(options.crashPercent)) {
            crash();
        }
        if (scheduler.chance(options.wipePercent)) {
            lose("wiped");
        }
        if (options.oldCopyPercent > 0 && scheduler.chance(options.oldCopyPercent)) {
            restoreOldCopy();
        }
        if (scheduler.chance(options.isolatePercent)) {
            isolate();
        }
        if (options.partitionPercent > 0 && scheduler.chance(options.partitionPercent)) {
            partition();
        }
        if (scheduler.chance(options.freezePercent)) {
            pick(cluster.clients()).freeze(scheduler.between(ISOLATED_MIN_NS, 2 * ISOLATED_MAX_NS));
        }
        if (scheduler.chance(options.clientCrashPercent)) {
            pick(cluster.clients()).crash();
        }
        if (options.shared && scheduler.chance(options.clientCrashPercent)) {
            evictHost();
        }
        if (scheduler.chance(options.setChangePercent) && !oldCopy) {
            cluster.metadata.wantChange();
        }
        if (scheduler.chance(options.copyPercent / 4)) {
            cluster.metadata.dropClone();
        }
        if (scheduler.chance(options.healerPercent)) {
            cluster.healing.healOne();
        }
        if (options.pullPercent > 0 && scheduler.chance(options.pullPercent)) {
            cluster.healing.pullOne();
        }
        if (options.slowDiskPercent > 0 && scheduler.chance(options.slowDiskPercent)) {
            long forNs = scheduler.between(ISOLATED_MIN_NS, ISOLATED_MAX_NS);
            cluster.node(pick(cluster.living()))
                    .slowDisk(scheduler.chance(50) ? forNs : forNs / 8, forNs);
        }
        if (scheduler.chance(options.snapshotPercent)) {
            cluster.snapshots.step();
        }
        if (options.packPercent > 0) {
            cluster.packs.tick();
        }
        if (scheduler.chance(options.metadataRestartPercent)) {

            cluster.metadata.restart();
        }
    }

    /**
     * Evicts a host's session explicitly, because a host holds no lease and so is never evicted by
     * a recall.
     */
    private void evictHost() {
        var client = pick(cluster.clients());
        if (client.isHost()) {
            cluster.metadata.leases().evict(client.session());
        }
    }

    private void crash() {
        var node = cluster.node(pick(cluster.living()));
        if (scheduler.chance(options.damagePercent)) {
            lose("damaged");
        } else if (node.up()) {
            node.crash();
            cluster.restartLater(node);
        }
    }

    /**
     * A store is lost, or found damaged. At most one of a set at a time: a majority must remain.
     */
    private void lose(String how) {
        if (!mayLoseAStore()) {
            return;
        }
        var node = cluster.node(pick(cluster.living()));
        cluster.trace("%s is %s", node.id, how);
        cluster.replace(node);
    }

    /**
     * Replaces a store with an older copy. This is the last loss of a run, because nothing here
     * waits until the replica is up to date again. The other members keep a majority of votes.
     */
    private void restoreOldCopy() {
        if (!mayLoseAStore() || !cluster.metadata.allVote()) {
            return;
        }
        oldCopy = true;
        var node = cluster.node(pick(cluster.living()));
        cluster.trace("%s is replaced by an older copy", node.id);
        node.goBack(cluster.metadata.newEpoch());
        cluster.restartLater(node);
    }

    private boolean mayLoseAStore() {
        return cluster.packs.surviveALoss() && !cluster.placeIsNeeded() && !oldCopy;
    }

    private void partition() {
        var side = List.of(pick(cluster.clients()).endpoint(), pick(cluster.living()).value());
        cluster.trace("%s are partitioned from the others", side);
        cluster.network.partition(side);
    }

    private void isolate() {
        int endpoint =
                scheduler.chance(60)
                        ? pick(cluster.living()).value()
                        : pick(cluster.clients()).endpoint();
        boolean wholly = scheduler.chance(50);
        cluster.trace("%d is isolated%s", endpoint, wholly ? "" : " from the metadata server");
        cluster.network.isolate(endpoint, wholly);
        scheduler.after(
                scheduler.between(ISOLATED_MIN_NS, ISOLATED_MAX_NS),
                4,
                () -> cluster.network.join(endpoint));
    }

    private <T> T pick(List<T> from) {
        return from.get(scheduler.below(from.size()));
    }
}
