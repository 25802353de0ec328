package org.keelfs.metadata.join;

import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.keelfs.base.ThrottledLog;
import org.keelfs.join.JoinConnection;
import org.keelfs.port.OpenPort;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The port at which hosts without a certificate join. Thread-safe. */
public final class JoinPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(JoinPort.class);

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final OpenPort port;
    private final JoinService service;
    private final Supplier<TlsIdentity> identity;

    /**
     * Starts to listen.
     *
     * @param identity of this server, at the time of each connection
     * @param threads runs each task on a thread of its own
     * @throws IOException with a message of one line, when the address cannot be used
     */
    public JoinPort(
            InetSocketAddress address,
            JoinService service,
            Supplier<TlsIdentity> identity,
            Executor threads)
            throws IOException {
        this.service = service;
        this.identity = identity;
        try {
            this.port = new OpenPort(address, threads, this::serve);
        } catch (IOException e) {
            throw new BindException(
                    "cannot listen for new hosts on " + address + ": " + e.getMessage());
        }
    }

    int port() {
        return port.address().getPort();
    }

    private void serve(OpenPort.Visit visit) {
        String from = visit.socket().getInetAddress().getHostAddress();
        try (var connection = JoinConnection.accept(visit.socket(), identity.get())) {
            JoinRequest request = connection.receive(JoinRequest.parser());
            // The answer uses the invitation up, so the connection must last until it is sent.
            if (visit.keep()) {
                connection.send(service.join(request, from));
            }
        } catch (IOException | RuntimeException e) {
            limited.say(List.of(from), from + " did not join: " + e.getMessage());
        }
    }

    @Override
    public void close() {
        port.close();
    }
}
