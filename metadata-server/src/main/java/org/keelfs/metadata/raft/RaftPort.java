package org.keelfs.metadata.raft;

import com.google.protobuf.UnsafeByteOperations;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Release;
import org.keelfs.base.StallWatch;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.wire.proto.MetadataProto.RaftReply;
import org.keelfs.wire.proto.MetadataProto.RaftRequest;

/** Passes the messages of other members to Ratis. Thread-safe. */
final class RaftPort implements RpcHandler, AutoCloseable {
    /** A leader sends at least one message in this time. */
    private static final long HEARD_NS = 1_000_000_000L;

    /**
     * Handles entries and snapshots, in order. Votes have their own executor, so that they do not
     * wait for this disk I/O.
     */
    private final ExecutorService entries;

    private final ExecutorService votes;
    private final RaftServer server;
    private final Path storage;
    private final VoteFile vote;
    private final MemberProgress progress;
    private final BooleanSupplier isDiskFull;
    private final IntSupplier syncMs;
    private final LongSupplier lastErrorMs;
    private volatile long syncedTerm = -1;
    private volatile long leaderHeardNs = System.nanoTime() - HEARD_NS;

    /** Identifies the snapshot that is arriving. Confined to {@link #entries}. */
    private String snapshotAttempt = "";

    /**
     * @param storage Ratis' directory of the group
     */
    RaftPort(
            RaftServer server,
            Path storage,
            VoteFile vote,
            MemberProgress progress,
            RaftMember.Setup setup) {
        this.progress = progress;
        this.vote = vote;
        this.server = server;
        this.storage = storage;
        this.isDiskFull = setup.isDiskFull();
        this.syncMs = setup.syncMs();
        this.lastErrorMs = setup.lastErrorMs();
        this.entries = setup.threads().apply("raft-entries");
        this.votes = setup.threads().apply("raft-votes");
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        long arrivedNs = System.nanoTime();
        RaftRequest request = rpc.decode(RaftRequest.parser());
        boolean ordered =
                request.getKind() == RaftRequest.Kind.APPEND_ENTRIES
                        || request.getKind() == RaftRequest.Kind.INSTALL_SNAPSHOT;
        if (ordered) {
            leaderHeardNs = arrivedNs;
        }
        if (syncMs.getAsInt() >= StallWatch.STALL_MS) {
            rpc.reply(state().setDiskHangs(true).build());
            return;
        }
        try {
            (ordered ? entries : votes).execute(() -> answer(rpc, request, arrivedNs));
        } catch (RejectedExecutionException e) {
            rpc.fail(RpcStatus.UNREACHABLE, "this metadata server stops");
        }
    }

    /** Whether another server has just acted as the leader. */
    boolean hearsLeader() {
        return System.nanoTime() - leaderHeardNs < HEARD_NS;
    }

    /** Does not call the disk. */
    private RaftReply.Builder state() {
        return RaftReply.newBuilder()
                .setSyncMs(syncMs.getAsInt())
                .setFormat(MetadataFormat.NEWEST)
                .setRelease(Release.VERSION)
                .setHeapMib((int) (Runtime.getRuntime().maxMemory() >> 20))
                .setLastErrorMs(lastErrorMs.getAsLong());
    }

    private void answer(RpcRequest rpc, RaftRequest request, long arrivedNs) {
        try {
            if (rpc.isCancelled()) {
                throw new IOException("the caller has left");
            }
            var state = state();
            byte[] reply = handle(rpc, request, state).toByteArray();
            rpc.reply(
                    state.setMessage(UnsafeByteOperations.unsafeWrap(reply))
                            .setDiskFull(isDiskFull.getAsBoolean())
                            .setHeldMs((int) ((System.nanoTime() - arrivedNs) / 1_000_000))
                            .build());
        } catch (IOException | RuntimeException e) {
            rpc.fail(RpcStatus.FAILED, e.getClass().getSimpleName());
        }
    }

    private MessageLite handle(RpcRequest rpc, RaftRequest request, RaftReply.Builder state)
            throws IOException {
        ByteBuffer bytes = request.getMessage().asReadOnlyByteBuffer();
        return switch (request.getKind()) {
            case APPEND_ENTRIES -> {
                var message = AppendEntriesRequestProto.parseFrom(bytes);
                state.setKnownIndex(check(rpc, request, message.getServerRequest()));
                AppendEntriesReplyProto reply = server.appendEntries(message);
                syncTerm(reply.getTerm());
                yield reply;
            }
            case REQUEST_VOTE -> {
                var message = RequestVoteRequestProto.parseFrom(bytes);
                state.setKnownIndex(check(rpc, request, message.getServerRequest()));
                RequestVoteReplyProto reply = server.requestVote(message);
                syncVote();
                yield reply;
            }
            case INSTALL_SNAPSHOT -> {
                var message = InstallSnapshotRequestProto.parseFrom(bytes);
                state.setKnownIndex(check(rpc, request, message.getServerRequest()));
                admit(message.getSnapshotChunk());
                InstallSnapshotReplyProto reply = server.installSnapshot(message);
                syncTerm(reply.getTerm());
                if (message.getSnapshotChunk().getDone()) {
                    AtomicFile.fsync(storage);
                    syncVote();
                }
                yield reply;
            }
            case START_ELECTION -> {
                var message = StartLeaderElectionRequestProto.parseFrom(bytes);
                state.setKnownIndex(check(rpc, request, message.getServerRequest()));
                yield server.startLeaderElection(message);
            }
            case UNRECOGNIZED -> throw new IOException("unknown message");
        };
    }

    /**
     * Deletes the earlier attempts when a snapshot begins to arrive, because Ratis keeps each in a
     * directory of its own. Their remaining chunks are refused, since Ratis would complete a
     * snapshot without the deleted files.
     */
    private void admit(InstallSnapshotRequestProto.SnapshotChunkProto chunk) throws IOException {
        if (chunk.getRequestIndex() == 0) {
            snapshotAttempt = chunk.getRequestId();
            RaftSnapshot.deleteIncomplete(storage);
        } else if (!chunk.getRequestId().equals(snapshotAttempt)) {
            throw new IOException("another snapshot has begun to arrive");
        }
    }

    /**
     * Checks the sender and the addressee, so that a new member at the address of an old one does
     * not respond in its place. Returns the known progress of the sender.
     */
    private long check(RpcRequest rpc, RaftRequest request, RaftRpcRequestProto header)
            throws IOException {
        String sender = MemberFile.nameOf(header.getRequestorId().toStringUtf8());
        if (!sender.equals(rpc.peer().commonName())
                || !header.getReplyId().equals(server.getId().toByteString())) {
            throw new IOException("the message is from or for another member");
        }
        progress.requireOwn(request.getKnownIndex());
        return progress.of(header.getRequestorId().toStringUtf8());
    }

    MemberProgress progress() {
        return progress;
    }

    private void syncTerm(long term) throws IOException {
        if (term != syncedTerm) {
            syncVote();
            syncedTerm = term;
        }
    }

    /** Runs before a message with a new term or a vote leaves this member. */
    void syncVote() throws IOException {
        vote.keep();
    }

    @Override
    public void close() {
        entries.shutdown();
        votes.shutdown();
    }
}
