package org.keelfs.it.sim;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.SplittableRandom;

/**
 * Configures the workload and the faults of a run. In swarm testing each seed chooses the options
 * at random, whereas a scenario sets them explicitly. Times are virtual nanoseconds; a network hop
 * takes about 1 us.
 */
public final class SimOptions {
    public int replicas = 3;
    public int spareNodes;
    public int clients = 2;
    public int sectors = 1;
    public int operationsPerClient = 10;
    public int threadsPerClient = 1;
    public int missedRunsMax = 4;

    /** Longest pause of a thread between its operations. */
    public int thinkNs = 30_000;

    /** Shares of operations, in percent; the rest are reads. */
    public int writePercent = 45;

    public int trimPercent;
    public int truncatePercent;
    public int packPercent;

    /** The file is a device that its hosts write at once (R8). */
    public boolean shared;

    /**
     * Number of chunks of a shared device, each with {@link #sectors} sectors. Any other file has
     * one chunk.
     */
    public int chunks = 1;

    /** The first client is no host of the device, but a mount: it reads, and takes snapshots. */
    public boolean mounted;

    /** Chance that an interrupt ends a host's operation after a failed round (EINTR). */
    public int interruptPercent;

    /** Network: chances per message. */
    public int lossPercent;

    public int duplicatePercent;
    public int latePercent;

    /** Chances per fault step, in percent. */
    public int crashPercent;

    /** Chance that a node crashes just after it has sent a reply. */
    public int crashAfterReplyPerMille;

    public int wipePercent;

    /** A store is replaced by an older copy of itself, once. */
    public int oldCopyPercent;

    public int isolatePercent;

    /** A client and one node reach only each other. */
    public int partitionPercent;

    public int freezePercent;
    public int clientCrashPercent;
    public int setChangePercent;

    /** Whether each new replica set has 1 to 5 members. No store may be lost then. */
    public boolean resizes;

    /** The chunk is cloned, and copied for its next writer (decision 0070). */
    public int copyPercent;

    public int metadataRestartPercent;

    /** A snapshot of the volume is made or deleted. */
    public int snapshotPercent;

    /** Longest pause of a client between its reads of snapshots. */
    public int snapshotPauseNs;

    /**
     * Chance that the metadata server loses power just after the commit of an erasure-coded chunk
     * (pack).
     */
    public int powerCutPercent;

    /** A fragment moves to another node. Lost fragments are always rebuilt. */
    public int rebuildPercent;

    /** A healer that is not the holder catches a replica up (R7). */
    public int healerPercent;

    /** A member reads what it has missed from the others (R7). */
    public int pullPercent;

    /** The syncs of a node are slow for a while, or hang. */
    public int slowDiskPercent;

    /** Chance that a client gives up a request whose round has ended. */
    public int shedPercent;

    public int failedSyncPerMille;
    public int damagePercent;
    public int hints = 80;
    public int resumePercent = 50;

    /** A valid lease replaces the probes of a read (R13). Without it all reads ask a majority. */
    public boolean leasedReads;

    /**
     * Whether a READ grant includes the layout of an OPEN chunk, as the reply to LOOKUP does (R13).
     */
    public boolean layoutsWithGrants;

    /** Whether writers are unprivileged, and keep using their capabilities after a handover. */
    public boolean keepsCapabilities;

    /** Term of a lease, and how long a recalled holder that renews may take. */
    public int termNs = 60_000;

    public int recallNs = 90_000;

    /** Links, each one way between a client and a node, that take long in this run. */
    public int slowLinks;

    /** Deadline of a round. */
    public int deadlineNs = 150_000;

    /** Fault steps of the safety phase, one about every 40 us. */
    public int faultSteps = 12;

    /** Options without faults. The seed chooses the rest, as in the swarm. */
    public static SimOptions calm(long seed) {
        var o = new SimOptions();
        var swarm = of(seed);
        o.hints = swarm.hints;
        o.resumePercent = swarm.resumePercent;
        return o;
    }

    /** Returns the random options that swarm testing uses for a seed. */
    public static SimOptions of(long seed) {
        var random = new SplittableRandom(seed ^ 0x5EEDL);
        var o = new SimOptions();
        o.spareNodes = 1;
        o.leasedReads = true;
        o.layoutsWithGrants = seed % 2 == 0;
        o.replicas = random.nextInt(4) == 0 ? 5 : 3;
        o.clients = 2 + random.nextInt(2);
        o.sectors = 1 + random.nextInt(3);
        o.operationsPerClient = 4 + random.nextInt(7);
        o.threadsPerClient = 1 + random.nextInt(2);
        o.missedRunsMax = 1 + random.nextInt(3);
        o.writePercent = 25 + random.nextInt(50);
        o.trimPercent = random.nextInt(15);
        o.truncatePercent = sometimes(random, 15);
        o.shared = random.nextInt(4) == 0;
        o.truncatePercent = o.shared ? 0 : o.truncatePercent;
        o.lossPercent = sometimes(random, 20);
        o.duplicatePercent = sometimes(random, 15);
        o.latePercent = sometimes(random, 20);
        o.crashPercent = sometimes(random, 40);
        o.wipePercent = sometimes(random, 10);
        o.isolatePercent = sometimes(random, 40);
        o.freezePercent = sometimes(random, 40);
        o.clientCrashPercent = sometimes(random, 20);
        o.setChangePercent = sometimes(random, 30);
        o.metadataRestartPercent = sometimes(random, 20);
        o.failedSyncPerMille = sometimes(random, 10);
        o.damagePercent = sometimes(random, 30);
        o.hints = random.nextInt(101);
        o.resumePercent = random.nextInt(101);
        o.crashAfterReplyPerMille = sometimes(random, 30);
        o.healerPercent = sometimes(random, 50);
        o.termNs = 15_000 + random.nextInt(45_000);
        o.recallNs = 15_000 + random.nextInt(75_000);
        o.slowLinks = sometimes(random, 6);
        o.deadlineNs = 25_000 + random.nextInt(175_000);
        o.copyPercent = sometimes(random, 40);
        o.oldCopyPercent = sometimes(random, 15);
        if (o.shared) {
            o.chunks = 1 + random.nextInt(2);
            o.mounted = random.nextInt(3) > 0;
            o.clients += o.mounted ? 1 : 0;
            o.interruptPercent = sometimes(random, 100);
        }
        o.pullPercent = sometimes(random, 90);
        o.slowDiskPercent = sometimes(random, 30);
        o.shedPercent = sometimes(random, 100);
        return o;
    }

    /**
     * Whether a file's chunk may be dropped or replaced. No later epoch stops readers of the old
     * chunk. Only the expiry of their lease does, which a mount checks before each use of the
     * lease.
     */
    boolean chunksEnd() {
        return truncatePercent > 0 || copyPercent > 0 || packPercent > 0 || snapshotPercent > 0;
    }

    /**
     * Adds packers to these options. Runs get longer and calmer, so that packers reach their
     * commits.
     */
    public void addPackers() {
        packPercent = 25;
        writePercent = Math.min(writePercent, 30);
        trimPercent = 10;
        truncatePercent = Math.min(truncatePercent, 4);
        sectors = Math.max(sectors, 2);
        spareNodes = Math.max(spareNodes, 1);
        threadsPerClient = Math.min(threadsPerClient, clients > 2 ? 1 : 2);
        operationsPerClient = 16;
        thinkNs = 200_000;
        faultSteps = 45;
        rebuildPercent = 15;
        powerCutPercent = 15;
        crashPercent /= 3;
        isolatePercent /= 3;
        slowDiskPercent /= 3;
        freezePercent /= 3;
        clientCrashPercent /= 3;
        setChangePercent /= 3;
        metadataRestartPercent /= 3;
        // A shared device is packed only through a snapshot.
        copyPercent = shared ? 35 : copyPercent;
    }

    /**
     * Adds snapshots of the volume, and their readers. The writes of a run then last as long as its
     * faults.
     */
    public void addSnapshots() {
        snapshotPercent = 60;
        operationsPerClient = Math.max(operationsPerClient, 12);
        thinkNs = Math.max(thinkNs, 80_000);
        faultSteps = Math.max(faultSteps, 20);
        snapshotPauseNs = 3 * thinkNs;
    }

    private static int sometimes(SplittableRandom random, int most) {
        return random.nextInt(2) == 0 ? 0 : 1 + random.nextInt(most);
    }

    /** All options by name, as JSON. */
    @Override
    public String toString() {
        return new ObjectMapper().valueToTree(this).toString();
    }
}
