package org.keelfs.it.scale;

import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Gatherers;
import org.keelfs.base.Clock;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.meta.SessionConfig;
import org.keelfs.client.meta.SessionListener;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.MissedWrite;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimedLease;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;

/**
 * A lightweight stand-in for a mount in scale tests. It runs a real metadata session, but keeps
 * only a list of leases instead of caches. Thread-safe.
 */
final class LightSession implements SessionListener, AutoCloseable {
    private static final int RETURNS_MAX = 512;
    private static final int RECLAIMS_MAX = 4_096;

    private final LightHosts hosts;
    private final String name;
    private final LeaderFinder finder;
    private final MetadataSession session;

    /** By inode. True: WRITE. */
    private final Map<Long, Boolean> leases = new ConcurrentHashMap<>();

    private final Queue<MissedWrite> missed = new ConcurrentLinkedQueue<>();

    /** Opens the session. It is not resumable, so a suspension counts as a loss. */
    LightSession(LightHosts hosts, RpcTransport transport, String name) {
        this.hosts = hosts;
        this.name = name;
        var incoming = new CompletableFuture<RpcHandler>();
        finder = hosts.finder(transport, name, rpc -> incoming.join().onRequest(rpc));
        session =
                new MetadataSession(
                        new SessionConfig(
                                "main",
                                LightHosts.randomBytes(16),
                                120_000,
                                2_000,
                                false,
                                MountRecord.NONE,
                                0),
                        this,
                        handler -> {
                            incoming.complete(handler);
                            return finder;
                        },
                        finder.side(),
                        transport.progress(),
                        Clock.SYSTEM,
                        hosts.timer,
                        hosts.threads);
        finder.onNewLeader(session::onServerChanged);
        session.open();
    }

    private void onGrant(LeaseGrant grant) {
        if (grant.getModeValue() != 0) {
            leases.put(grant.getInode(), grant.getModeValue() == 2);
        }
    }

    /** Takes leases on a directory and its files, as {@code ls -l} does. */
    void list(long directory) {
        var request = ReadDirectoryRequest.newBuilder().setInode(directory).setAttributes(true);
        ReadDirectoryReply page;
        do {
            page =
                    session.call(
                            Rpcs.READ_DIRECTORY,
                            id -> request.setSession(id).build(),
                            reply -> {
                                onGrant(reply.getLease());
                                reply.getEntriesList().forEach(entry -> onGrant(entry.getLease()));
                            });
            request.setAfterPosition(page.getNextPosition());
        } while (page.getErrno() == 0 && !page.getEnd());
    }

    /** Tells the server that these nodes have missed a write. Chunk 0 stands for all. */
    void reportMissed(List<LightNode> nodes, long chunk) {
        nodes.forEach(
                node ->
                        missed.add(
                                MissedWrite.newBuilder()
                                        .setNode(node.id())
                                        .setChunk(chunk)
                                        .build()));
    }

    @Override
    public long writeBackProgress() {
        return 0;
    }

    @Override
    public MountReport report() {
        return MountReport.newBuilder()
                .setHost(name)
                .setDirectory("/mnt")
                .setTimeMs(System.currentTimeMillis())
                .addAllMissed(missed.stream().limit(256).toList())
                .build();
    }

    @Override
    public void onReported(MountReport report) {
        missed.removeAll(report.getMissedList());
    }

    @Override
    public DiagnoseReply diagnose() {
        return DiagnoseReply.getDefaultInstance();
    }

    @Override
    public void onRecalls(List<Recall> recalls) {
        hosts.add(LightHosts.LightCount.RECALLED, recalls.size());
        for (List<Recall> some :
                recalls.stream().gather(Gatherers.windowFixed(RETURNS_MAX)).toList()) {
            var request = ReturnLeasesRequest.newBuilder().setSession(session.id());
            for (Recall recall : some) {
                leases.remove(recall.getInode());
                request.addReturnsBuilder()
                        .setSession(request.getSession())
                        .setInode(recall.getInode())
                        .setGeneration(recall.getGeneration());
            }
            hosts.threads.execute(
                    () -> {
                        var _ =
                                session.callWithin(
                                        request.getSession(), Rpcs.RETURN_LEASES, request.build());
                    });
        }
    }

    @Override
    public void onSnapshotStep(RpcRequest request) {
        request.fail(RpcStatus.REFUSED, "a light session writes nothing");
    }

    @Override
    public void onLockNotice(LockNoticeRequest notice) {}

    @Override
    public void onSessionLost() {
        hosts.add(LightHosts.LightCount.SESSIONS_LOST, 1);
        leases.clear();
    }

    @Override
    public void onSuspended() {}

    @Override
    public byte[] onIdentityInUse(String message) {
        return LightHosts.randomBytes(16);
    }

    @Override
    public void onServerRestarted(RestartedServer server) {
        for (var some :
                leases.entrySet().stream().gather(Gatherers.windowFixed(RECLAIMS_MAX)).toList()) {
            var request =
                    ReclaimLeasesRequest.newBuilder()
                            .setSession(server.session())
                            .setServerIncarnation(server.incarnation());
            some.forEach(
                    lease ->
                            request.addLeases(
                                    ReclaimedLease.newBuilder()
                                            .setInode(lease.getKey())
                                            .setWrite(lease.getValue())));
            if (server.ask(Rpcs.RECLAIM_LEASES, request.build()) != null) {
                hosts.add(LightHosts.LightCount.RECLAIMED, some.size());
            }
        }
    }

    @Override
    public void close() {
        session.close();
        finder.close();
    }
}
