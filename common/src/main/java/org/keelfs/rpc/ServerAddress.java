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
 * What a {@link LeaderFinder} keeps for one address of a metadata server: the connections to it,
 * and the result of its last FIND_LEADER poll. Confined to the finder's event loop, but any thread
 * may make calls over the connections.
 */
final class ServerAddress {
    /** Maximum backoff between connection attempts. */
    private static final int BACKOFF_MS = 100;

    /** A server that does not respond within this time counts as failed. */
    private static final long ANSWER_MS = 5_000;

    final String host;
    final int port;

    /** Carries the calls of the finder's owner, and FIND_LEADER. */
    final PeerSlot main;

    /** Carries the calls made through {@link LeaderFinder#side}. */
    final PeerSlot side;

    private boolean asking;
    private long askedNs = System.nanoTime() - TimeUnit.DAYS.toNanos(1);

    /** The connection on which the last reply arrived. */
    private @Nullable Link answeredOn;

    private boolean answers;
    private String namedLeader = "";
    private @Nullable RpcException failure;

    ServerAddress(
            RpcTransport transport, EventLoop loop, String host, int port, RpcHandler incoming) {
        var expected = ExpectedPeer.any(Role.METADATA);
        this.host = host;
        this.port = port;
        this.main =
                new PeerSlot(transport, loop, host, port, expected, incoming, BACKOFF_MS, false);
        this.side =
                new PeerSlot(
                        transport,
                        loop,
                        host,
                        port,
                        expected,
                        RpcTransport::takeNoCall,
                        BACKOFF_MS,
                        false);
    }

    /**
     * Sends FIND_LEADER, unless a poll is outstanding or the last one was sent less than {@code
     * pauseNs} ago.
     *
     * @param then receives the reply, or null after a failure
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

    /**
     * Returns whether the connection on which the last reply arrived is closed, even if a call has
     * since opened a new one.
     */
    boolean isBroken() {
        return answeredOn == null || answeredOn.isClosed();
    }

    long sinceAskedNs() {
        return System.nanoTime() - askedNs;
    }

    /**
     * Returns whether a poll has been outstanding for this long, and no long frame has made
     * progress recently.
     */
    boolean isUnresponsiveFor(long ns) {
        return asking && sinceAskedNs() >= ns && main.progress().idleNs() >= 2 * ns;
    }

    /** Returns whether the last completed poll got a reply from the server with this name. */
    boolean answersAs(String member) {
        return answers && answeredOn != null && answeredOn.commonName().equals(member);
    }

    /** Returns whether the reply to the last completed poll named this leader. */
    boolean names(String leader) {
        return answers && !leader.isEmpty() && namedLeader.equals(leader);
    }

    /** Returns the failure of the last completed poll, or null. */
    @Nullable RpcException failure() {
        return failure;
    }

    /** Returns whether no poll has completed since the search began. */
    boolean isUntried() {
        return !answers && failure == null;
    }

    /** Forgets the result of the last poll, because it says nothing about a later search. */
    void forgetAnswer() {
        answers = false;
        failure = null;
    }

    /**
     * Closes the connections whose keys are worn, between two calls if possible. To their owner
     * that is an ordinary break. Two connections at once could reorder recalls and replies.
     */
    void closeWorn() {
        for (PeerSlot slot : List.of(main, side)) {
            if (slot.link() instanceof Link link && link.wear() >= (link.hasCalls() ? 2 : 1)) {
                link.close("its keys are worn");
            }
        }
    }

    /** Closes both connections immediately. No further message from them is handled. */
    void abort(String reason) {
        main.abort(reason);
        side.abort(reason);
    }

    @Override
    public String toString() {
        return Endpoints.of(host, port);
    }
}
