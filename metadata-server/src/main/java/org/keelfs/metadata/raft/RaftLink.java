package org.keelfs.metadata.raft;

import com.google.protobuf.UnsafeByteOperations;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.log.replicated.RoundTrips;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcServer;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RaftReply;
import org.keelfs.wire.proto.MetadataProto.RaftRequest;

/**
 * The transport of Ratis: mutual TLS between the Raft ports of metadata servers. It has an event
 * loop of its own, because commands run on the loops of the other port and may wait for a commit.
 * Thread-safe. Calls block.
 */
public final class RaftLink implements RaftServerRpc {
    /**
     * Call timeout, which allows for several syncs of a slow disk. A dead connection fails earlier.
     */
    private static final long CALL_MS = 6_000;

    /**
     * Timeout for a snapshot call. The receiver syncs the whole snapshot before it replies to the
     * last part.
     */
    private static final long SNAPSHOT_CALL_MS = 60_000;

    /** A restarted member hears of the leader within this time. */
    private static final int BACKOFF_MAX_MS = 250;

    /**
     * Round trips are measured only up to this message size, because the time of a longer message
     * depends on the bandwidth.
     */
    private static final int SHORT_BYTES_MAX = 16 << 10;

    /** The receiver of a snapshot has this long for the entries that follow the snapshot. */
    private static final long CATCH_UP_NS = 10_000_000_000L;

    /**
     * The last reply of a follower.
     *
     * @param index index of the last entry that it has confirmed
     * @param state what it reports about its disk and its process
     */
    record Heard(long atNs, long index, RaftReply state) {}

    private final Map<RaftPeerId, RaftPeer> peers = new ConcurrentHashMap<>();
    private final Map<String, RpcClient> clients = new ConcurrentHashMap<>();
    private final Map<RaftPeerId, Heard> heard = new ConcurrentHashMap<>();
    private final Map<RaftPeerId, RoundTrips> roundTrips = new ConcurrentHashMap<>();
    private final RpcTransport transport;
    private final RpcServer listener;
    private volatile @Nullable RaftPort port;
    private volatile long snapshotSentNs = System.nanoTime() - CATCH_UP_NS;
    private volatile boolean removed;
    private volatile boolean unresponsive;
    private final AtomicLong sentIndex = new AtomicLong();

    /**
     * Opens the port. Requests are served once a {@link RaftMember} runs.
     *
     * @throws IOException with a one-line message
     */
    public RaftLink(TlsIdentity identity, InetSocketAddress address) throws IOException {
        transport =
                new RpcTransport(
                        identity,
                        RpcConfig.DEFAULT.withEventLoops(1).withBackoffMaxMs(BACKOFF_MAX_MS));
        try {
            listener = transport.listen(address, RpcAccessPolicy.RAFT_PORT, this::onRequest);
        } catch (IOException | RuntimeException e) {
            transport.close();
            throw e;
        }
    }

    /** For the renewal of the certificate, and for revocations. */
    public RpcTransport transport() {
        return transport;
    }

    private void onRequest(RpcRequest rpc) {
        RaftPort open = port;
        if (open == null) {
            rpc.fail(RpcStatus.BUSY, "this metadata server starts");
        } else {
            open.onRequest(rpc);
        }
    }

    void serve(RaftPort started) {
        port = started;
    }

    @Nullable Heard heard(RaftPeerId peer) {
        return heard.get(peer);
    }

    /**
     * Whether a follower is receiving a snapshot. Taking a new snapshot would delete what it needs.
     */
    boolean isSendingSnapshot() {
        return System.nanoTime() - snapshotSentNs < CATCH_UP_NS;
    }

    /** Whether a leader has replied that this server is no longer a member. */
    boolean isRemoved() {
        return removed;
    }

    /**
     * Sets whether this member has stepped down. It then sends no requests, but still responds to
     * those of the others.
     */
    void setSilent(boolean unresponsive) {
        this.unresponsive = unresponsive;
    }

    boolean isUnresponsive() {
        return unresponsive;
    }

    /** The highest index of an entry that was sent to a follower. */
    long sentIndex() {
        return sentIndex.get();
    }

    RoundTrips roundTrips(RaftPeerId peer) {
        return roundTrips.computeIfAbsent(peer, _ -> new RoundTrips());
    }

    @Override
    public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
            throws IOException {
        RaftRpcRequestProto header = request.getServerRequest();
        long last = request.getPreviousLog().getIndex() + request.getEntriesCount();
        sentIndex.accumulateAndGet(last, Math::max);
        long sentNs = System.nanoTime();
        RaftReply answer = call(RaftRequest.Kind.APPEND_ENTRIES, header, request, CALL_MS);
        if (request.getSerializedSize() <= SHORT_BYTES_MAX) {
            long nowNs = System.nanoTime();
            roundTrips(RaftPeerId.valueOf(header.getReplyId()))
                    .add(nowNs - sentNs - answer.getHeldMs() * 1_000_000L, nowNs);
        }
        var reply = AppendEntriesReplyProto.parseFrom(answer.getMessage().asReadOnlyByteBuffer());
        boolean taken = reply.getResult() == AppendResult.SUCCESS;
        onHeard(header, answer, taken ? last : 0);
        return reply;
    }

    @Override
    public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
            throws IOException {
        RaftRpcRequestProto header = request.getServerRequest();
        RaftReply answer;
        try {
            answer = call(RaftRequest.Kind.INSTALL_SNAPSHOT, header, request, SNAPSHOT_CALL_MS);
        } catch (IOException e) {
            // Ratis repeats a snapshot without a pause, also for a dead follower.
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(BACKOFF_MAX_MS));
            throw e;
        }
        snapshotSentNs = System.nanoTime();
        onHeard(header, answer, 0);
        return InstallSnapshotReplyProto.parseFrom(answer.getMessage().asReadOnlyByteBuffer());
    }

    private void onHeard(RaftRpcRequestProto header, RaftReply answer, long index) {
        heard.merge(
                RaftPeerId.valueOf(header.getReplyId()),
                new Heard(System.nanoTime(), index, answer),
                (old, now) -> new Heard(now.atNs, Math.max(old.index, now.index), now.state));
    }

    @Override
    public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
        RaftPort open = port;
        if (open == null) {
            throw new IOException("this metadata server starts");
        }
        open.syncVote(); // A candidate has voted for itself.
        RaftReply answer =
                call(RaftRequest.Kind.REQUEST_VOTE, request.getServerRequest(), request, CALL_MS);
        var reply = RequestVoteReplyProto.parseFrom(answer.getMessage().asReadOnlyByteBuffer());
        if (reply.getShouldShutdown()) {
            removed = true;
        }
        return reply;
    }

    @Override
    public StartLeaderElectionReplyProto startLeaderElection(
            StartLeaderElectionRequestProto request) throws IOException {
        RaftReply answer =
                call(RaftRequest.Kind.START_ELECTION, request.getServerRequest(), request, CALL_MS);
        return StartLeaderElectionReplyProto.parseFrom(answer.getMessage().asReadOnlyByteBuffer());
    }

    private RaftReply call(
            RaftRequest.Kind kind, RaftRpcRequestProto header, MessageLite message, long timeoutMs)
            throws IOException {
        if (unresponsive) {
            throw new IOException("this server leaves the leadership to others");
        }
        RaftPeer peer = peers.get(RaftPeerId.valueOf(header.getReplyId()));
        if (peer == null) {
            throw new IOException("no address of " + header.getReplyId().toStringUtf8());
        }
        RaftPort open = port;
        if (open == null) {
            throw new IOException("this metadata server starts");
        }
        var request =
                RaftRequest.newBuilder()
                        .setKind(kind)
                        .setKnownIndex(open.progress().of(peer.getId().toString()))
                        .setMessage(UnsafeByteOperations.unsafeWrap(message.toByteArray()))
                        .build();
        try {
            RaftReply answer =
                    clients.computeIfAbsent(peer.getAddress(), _ -> connect(peer))
                            .call(Rpcs.RAFT, request, timeoutMs)
                            .get();
            if (answer.getDiskHangs()) {
                onHeard(header, answer, 0);
                throw new IOException("the disk of " + peer.getId() + " hangs");
            }
            open.progress().requireOwn(answer.getKnownIndex());
            return answer;
        } catch (ExecutionException | RejectedExecutionException e) {
            throw new IOException(peer.getId() + " did not respond", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the call to " + peer.getId() + " was interrupted");
        }
    }

    private RpcClient connect(RaftPeer peer) {
        MetadataMember member = RaftPeers.member(peer);
        return transport.connectToMember(member.getName(), member.getHost(), member.getRaftPort());
    }

    @Override
    public void addRaftPeers(Collection<RaftPeer> more) {
        more.forEach(peer -> peers.put(peer.getId(), peer));
    }

    @Override
    public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {
        // A client connects again by itself.
    }

    @Override
    public RpcType getRpcType() {
        return new RaftRpcType();
    }

    @Override
    public InetSocketAddress getInetSocketAddress() {
        return listener.address();
    }

    @Override
    public void start() {
        // The port is already open, so that a port conflict is detected before anything is
        // changed.
    }

    @Override
    public void close() {
        RaftPort open = port;
        if (open != null) {
            open.close();
        }
        transport.close();
    }
}
