package org.keelfs.metadata.raft;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.server.RaftServerConfigKeys.Rpc;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** The settings of Ratis that differ from its defaults. */
final class RaftSettings {
    /** Limit of an entry, and of the entries in one message. */
    static final SizeInBytes ENTRY_MAX = SizeInBytes.valueOf("2MB");

    /** A follower that misses fewer entries than this gets them without a snapshot. */
    private static final int ENTRIES_KEPT = 64;

    /** The upper bound of the election timeout, with quick disks and with the slowest. */
    private static final long ELECTION_MS = 1_500;

    private static final long ELECTION_MS_MAX = 30_000;

    /** A vote takes three syncs in a row. Most random timeouts have to be longer. */
    private static final int SYNCS_PER_ELECTION = 8;

    private RaftSettings() {}

    static RaftProperties of(Path directory) {
        var all = new RaftProperties();
        all.set(RaftConfigKeys.Rpc.TYPE_KEY, RaftRpcType.class.getName());
        RaftServerConfigKeys.setStorageDir(all, List.of(directory.toAbsolutePath().toFile()));
        // Ratis would close itself after a long pause of the process, and the process would live
        // on.
        RaftServerConfigKeys.setCloseThreshold(all, TimeDuration.valueOf(36_500, TimeUnit.DAYS));
        RaftServerConfigKeys.setStagingTimeout(all, ms(15_000));
        RaftServerConfigKeys.RetryCache.setExpiryTime(all, ms(1_000));
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(all, ms(2_000));
        Rpc.setTimeoutMin(all, ms(1_000));
        Rpc.setTimeoutMax(all, ms(ELECTION_MS));
        Rpc.setFirstElectionTimeoutMin(all, ms(150));
        Rpc.setFirstElectionTimeoutMax(all, ms(300));
        Rpc.setSleepTime(all, ms(100));

        // The default cache is larger than the heap.
        Log.setSegmentSizeMax(all, SizeInBytes.valueOf("4MB"));
        Log.setPreallocatedSize(all, SizeInBytes.valueOf("4MB"));
        Log.setSegmentCacheNumMax(all, 1);
        Log.setSegmentCacheSizeMax(all, SizeInBytes.valueOf("12MB"));
        Log.setWriteBufferSize(all, SizeInBytes.valueOf(ENTRY_MAX.getSize() + Long.BYTES));
        Log.Appender.setBufferByteLimit(all, ENTRY_MAX);
        Log.Appender.setSnapshotChunkSizeMax(all, SizeInBytes.valueOf("1MB"));
        // Each commit would otherwise be followed by an entry that records it.
        Log.setLogMetadataEnabled(all, false);
        // The transport passes one message at a time.
        Log.setAppendEntriesComposeEnabled(all, false);
        // A torn last entry is no damage. RaftSalvage tells the two apart before Ratis starts.
        Log.setCorruptionPolicy(all, Log.CorruptionPolicy.WARN_AND_RETURN);
        // A dead follower must not fill the disks of the others.
        Log.setPurgeUptoSnapshotIndex(all, true);
        Log.setPurgeGap(all, 1);
        Log.setPurgePreservationLogNum(all, ENTRIES_KEPT);
        RaftServerConfigKeys.Snapshot.setTriggerWhenStopEnabled(all, false);
        return all;
    }

    /**
     * Stretches the election timeout for slow disks. Otherwise no vote would arrive in time, and a
     * leader would take slow followers for dead. Ratis reads the timeout at each use, but has no
     * method to change it.
     */
    static void allowForSyncs(RaftServer.Division division, long syncMs)
            throws ReflectiveOperationException {
        long wantedMs = Math.clamp(SYNCS_PER_ELECTION * syncMs, ELECTION_MS, ELECTION_MS_MAX);
        var properties = division.properties();
        if (properties.maxRpcTimeoutMs() != wantedMs) {
            var field = properties.getClass().getDeclaredField("rpcTimeoutMax");
            field.setAccessible(true);
            field.set(properties, ms(wantedMs));
        }
    }

    private static TimeDuration ms(long count) {
        return TimeDuration.valueOf(count, TimeUnit.MILLISECONDS);
    }
}
