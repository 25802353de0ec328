package org.keelfs.metadata.monitor;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.port.HttpCall;
import org.keelfs.port.OpenPort;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * The HTTPS port of the {@link Dashboard}. It stays open across leadership terms. A server that is
 * not the leader redirects browsers to the leader. Thread-safe.
 */
public final class DashboardPort implements AutoCloseable {
    private final String self;
    private final Supplier<@Nullable Dashboard> dashboard;
    private final Supplier<FindLeaderReply> group;
    private final Meters followerMeters = new Meters();
    private final SSLSocketFactory tls;
    private final OpenPort port;

    /**
     * Starts to listen.
     *
     * @param self name of this server
     * @param context holds the certificate for browsers
     * @param dashboard supplies the current term's dashboard, or null if this server is not the
     *     leader
     * @param threads runs blocking tasks, each on a thread of its own
     * @throws IOException with a one-line message, if the address cannot be used
     */
    public DashboardPort(
            InetSocketAddress address,
            String self,
            SSLContext context,
            Supplier<@Nullable Dashboard> dashboard,
            Supplier<FindLeaderReply> group,
            Executor threads)
            throws IOException {
        this.dashboard = dashboard;
        this.self = self;
        this.group = group;
        followerMeters.gauge(Metric.METADATA_LEADER, () -> 0);
        try {
            tls = context.getSocketFactory();
            port = new OpenPort(address, threads, this::serve);
        } catch (IOException e) {
            throw new IOException("dashboard-port: " + address + ": " + e.getMessage(), e);
        }
    }

    /** The number of the port. */
    public int number() {
        return port.address().getPort();
    }

    private void serve(OpenPort.Visit visit) throws IOException {
        var socket = (SSLSocket) tls.createSocket(visit.socket(), null, true);
        var call = new HttpCall(socket);
        call.addHeader("Cache-Control", "no-store");
        call.addHeader("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'");
        call.addHeader("X-Content-Type-Options", "nosniff");
        call.addHeader("Referrer-Policy", "no-referrer");
        Dashboard leading = dashboard.get();
        if (leading != null) {
            leading.serve(visit, call);
        } else if (call.path().equals("/metrics")) {
            // Prometheus scrapes all servers, so with a redirect it would count each figure three
            // times. This response reveals no more than a redirect, so it needs no token.
            call.answer(200, Dashboard.METRICS_TYPE, followerMeters.scrape());
        } else {
            redirect(call);
        }
        socket.shutdownOutput();
    }

    /**
     * Redirects to the leader. The path is dropped, because this server's logins are not valid
     * there.
     */
    private void redirect(HttpCall call) throws IOException {
        FindLeaderReply view = group.get();
        for (MetadataMember member : view.getMembersList()) {
            if (member.getName().equals(view.getLeader())
                    && !member.getName().equals(self)
                    && member.getDashboardPort() > 0) {
                String url =
                        "https://"
                                + Endpoints.of(member.getHost(), member.getDashboardPort())
                                + "/";
                call.addHeader("Location", url);
                call.answer(303, "text/plain", "The leader has the dashboard: " + url + "\n");
                return;
            }
        }
        call.answer(503, "text/plain", "This server does not lead. Run: keelfs dashboard\n");
    }

    @Override
    public void close() {
        port.close();
    }
}
