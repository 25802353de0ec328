package org.keelfs.metadata.join;

import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.ThrottledLog;
import org.keelfs.join.JoinConnection;
import org.keelfs.port.OpenPort;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The port at which hosts without a certificate join and users log in. Every metadata server
 * listens on it, and tells callers which server is the leader. Thread-safe.
 */
public final class JoinPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(JoinPort.class);

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final OpenPort port;
    private final Supplier<FindLeaderReply> group;
    private final Supplier<@Nullable JoinHandlers> service;
    private final Supplier<TlsIdentity> identity;

    /** The services of a term. */
    public record JoinHandlers(JoinService hosts, LoginService logins) {}

    /**
     * Starts to listen.
     *
     * @param service of the present term; null between terms
     * @param identity of this server, at the time of each connection
     * @param threads runs each task on a thread of its own
     * @throws IOException with a message of one line, when the address cannot be used
     */
    public JoinPort(
            InetSocketAddress address,
            Supplier<FindLeaderReply> group,
            Supplier<@Nullable JoinHandlers> service,
            Supplier<TlsIdentity> identity,
            Executor threads)
            throws IOException {
        this.group = group;
        this.service = service;
        this.identity = identity;
        try {
            this.port = new OpenPort(address, threads, this::serve);
        } catch (IOException e) {
            throw new BindException(
                    "cannot listen for new hosts on " + address + ": " + e.getMessage());
        }
    }

    private void serve(OpenPort.Visit visit) {
        String from = visit.socket().getInetAddress().getHostAddress();
        try (var connection = JoinConnection.accept(visit.socket(), identity.get())) {
            JoinRequest request = connection.receive(JoinRequest.parser());
            // Replying consumes the invitation, so the connection must stay open until the reply
            // is sent.
            if (visit.keep()) {
                connection.send(answer(request, from));
            }
        } catch (IOException | RuntimeException e) {
            limited.say(List.of(from), from + " did not join: " + e.getMessage());
        }
    }

    private JoinReply answer(JoinRequest request, String from) {
        FindLeaderReply view = group.get();
        JoinHandlers leading = view.getIncarnation() == 0 ? null : service.get();
        var reply = JoinReply.newBuilder();
        // An empty request asks only for the group.
        if (leading == null || request.getSerializedSize() == 0) {
            reply.setRetry(true);
        } else {
            reply.mergeFrom(
                    request.hasLogin()
                            ? leading.logins().login(request, from)
                            : leading.hosts().join(request, from, view.getMembersList()));
        }
        return reply.setGroup(view).build();
    }

    @Override
    public void close() {
        port.close();
    }
}
