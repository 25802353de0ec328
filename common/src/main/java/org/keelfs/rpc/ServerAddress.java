package org.keelfs.rpc;

import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;

/**
 * One address of a metadata server for a {@link LeaderFinder}: its connections, and its last answer
 * to FIND_LEADER. Confined to the finder's event loop. Any thread may call over the connections.
 */
final class ServerAddress {
    /** Longest pause between attempts to connect. */
    private static final int BACKOFF_MS = 100;

    /** A server that does not answer within this time counts as failed. */
    private static final long ANSWER_MS = 5_000;

    final String host;
    final int port;

    /** Has the calls of the finder's owner, and FIND_LEADER. */
    final PeerSlot main;

    /** Has the calls of {@link LeaderFinder#side}. */
    final PeerSlot side;

    private boolean asking;
    private long askedNs = System.nanoTime() - TimeUnit.DAYS.toNanos(1);

    /** The connection of the last answer. */
    private @Nullable Link answeredOn;

    private boolean answers;
    private String namedLeader = "";
    private @Nullable RpcException failure;

    ServerAddress(
            RpcTransport transport, EventLoop loop, String host, int port, RpcHandler incoming) {
        var expected = ExpectedPeer.any(Role.METADATA);
        this.host = host;
        this.port = port;
        this.main = new PeerSlot(transport, loop, host, port, expected, incoming, BACKOFF_MS);
        this.side =
                new PeerSlot(
                        transport,
                        loop,
                        host,
                        port,
                        expected,
                        RpcTransport::takeNoCall,
                        BACKOFF_MS);
    }

    /**
     * Sends FIND_LEADER, unless a question is open or the last one is younger than the pause.
     *
     * @param then takes the answer, or null after a failure
     */
    void ask(long pauseNs, BiConsumer<ServerAddress, @Nullable FindLeaderReply> then) {
        if (asking || sinceAskedNs() < pauseNs) {
            return;
        }
        asking = true;
        askedNs = System.nanoTime();
        var question = FindLeaderRequest.getDefaultInstance();
        var _ =
                main.call(Rpcs.FIND_LEADER, question, List.of(), ANSWER_MS, _ -> {})
                        .whenComplete((reply, e) -> then.accept(this, take(reply, e)));
    }

    private @Nullable FindLeaderReply take(@Nullable RpcReply reply, @Nullable Throwable e) {
        asking = false;
        answers = false;
        if (reply == null) {
            failure = e instanceof RpcException known ? known : null;
            return null;
        }
        try {
            FindLeaderReply answer = reply.decode(FindLeaderReply.parser());
            answeredOn = main.link();
            answers = true;
            namedLeader = answer.getLeader();
            failure = null;
            return answer;
        } catch (RpcException garbled) {
            failure = garbled;
            return null;
        } finally {
            reply.release();
        }
    }

    /** Whether the connection of the last answer has ended. A call may have made another one. */
    boolean isBroken() {
        return answeredOn == null || answeredOn.isClosed();
    }

    long sinceAskedNs() {
        return System.nanoTime() - askedNs;
    }

    /** Whether a question is open for this long, and no long frame has moved meanwhile. */
    boolean isSilentFor(long ns) {
        return asking && sinceAskedNs() >= ns && main.progress().idleNs() >= 2 * ns;
    }

    /** Whether the last question that has ended was answered by the server with this name. */
    boolean answersAs(String member) {
        return answers && answeredOn != null && answeredOn.commonName().equals(member);
    }

    /** Whether the last question that has ended was answered with this leader. */
    boolean names(String leader) {
        return answers && !leader.isEmpty() && namedLeader.equals(leader);
    }

    /** The failure of the last question that has ended, or null. */
    @Nullable RpcException failure() {
        return failure;
    }

    /** Whether no question has ended since the search began. */
    boolean isUntried() {
        return !answers && failure == null;
    }

    /** Forgets the result of the last question, which says nothing about a later search. */
    void forgetAnswer() {
        answers = false;
        failure = null;
    }

    /** Ends both connections at once. No later message of theirs is handled. */
    void abort(String reason) {
        main.abort(reason);
        side.abort(reason);
    }

    @Override
    public String toString() {
        return Endpoints.of(host, port);
    }
}
