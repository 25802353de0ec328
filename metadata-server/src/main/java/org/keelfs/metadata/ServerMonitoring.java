package org.keelfs.metadata;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.GeneralSecurityException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.monitor.AlertSender;
import org.keelfs.metadata.monitor.Dashboard;
import org.keelfs.metadata.monitor.DashboardPort;
import org.keelfs.metadata.monitor.LeaderWatch;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.metrics.MetricsEndpoint;
import org.keelfs.metrics.RpcMetrics;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.CurrentCertificate;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The monitoring that runs on every metadata server, including followers: the dashboard and metrics
 * ports, the alert sender, and the alert for a missing leader. The leader adds {@link
 * MonitorParts}. Thread-safe.
 */
final class ServerMonitoring implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ServerMonitoring.class);

    private static final long POLL_INTERVAL_SECONDS = 2;

    private record Term(Dashboard dashboard, Supplier<String> metrics) {}

    private final Closer open = new Closer();
    private final MetadataConfig config;
    private final Supplier<TlsIdentity> identity;
    private final Meters followerMeters = new Meters();
    private final ExecutorService threads = threads("keelfs-monitor-");
    private final AlertSender sender;
    private final AtomicReference<@Nullable Term> term = new AtomicReference<>();
    private volatile Supplier<FindLeaderReply> view = FindLeaderReply::getDefaultInstance;
    private @Nullable DashboardPort dashboardPort;

    /**
     * @param identity reads the server's present certificate
     */
    ServerMonitoring(
            MetadataConfig config, Supplier<TlsIdentity> identity, RpcTransport transport) {
        this.config = config;
        this.identity = identity;
        open.add(threads::shutdownNow);
        if (!config.sendmail().isEmpty()) {
            LOG.warn("The setting sendmail has no effect: mail goes to {}", config.alertSmtp());
        }
        String cluster = CertificateAuthority.clusterOf(identity.get().authority());
        sender =
                open.add(
                        new AlertSender(
                                cluster.isEmpty()
                                        ? config.name() + " at " + config.host()
                                        : cluster,
                                config.alertTargets(System.getenv()),
                                threads));
        RpcMetrics.register(transport.statistics(), followerMeters);
        followerMeters.gauge(Metric.METADATA_LEADER, () -> 0);
    }

    /** Runs each task on a thread of its own. */
    static ExecutorService threads(String name) {
        return Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name(name, 0).factory());
    }

    /** Opens the fixed ports, and starts to watch the group. */
    void start(MetadataGroup group) throws IOException {
        view = group::view;
        if (config.metricsPort() > 0) {
            var address =
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), config.metricsPort());
            open.add(new MetricsEndpoint(address, threads("keelfs-metrics-"), this::metrics));
        }
        if (config.dashboardPort() > 0) {
            var _ = dashboardPort();
        }
        var closed = new CountDownLatch(1);
        open.add(closed::countDown);
        threads.execute(() -> watch(closed));
    }

    private void watch(CountDownLatch closed) {
        var watch = new LeaderWatch(config.name(), sender);
        try {
            while (!closed.await(POLL_INTERVAL_SECONDS, TimeUnit.SECONDS)) {
                watch.onView(view.get(), System.currentTimeMillis());
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Returns the alert sender. It belongs to the process, so that an alert in transit outlives the
     * term that sent it.
     */
    AlertSender sender() {
        return sender;
    }

    /** Serves the dashboard and the metrics of a term, until the result is closed. */
    AutoCloseable lead(Dashboard dashboard, Supplier<String> metrics) {
        var leading = new Term(dashboard, metrics);
        term.set(leading);
        return () -> term.compareAndSet(leading, null);
    }

    private String metrics() {
        Term leading = term.get();
        return leading == null ? followerMeters.scrape() : leading.metrics().get();
    }

    private @Nullable Dashboard dashboard() {
        Term leading = term.get();
        return leading == null ? null : leading.dashboard();
    }

    /** The port of the dashboard. Its first use opens it. */
    synchronized int dashboardPort() throws IOException {
        DashboardPort port = dashboardPort;
        if (port == null) {
            var address = new InetSocketAddress(config.host(), config.dashboardPort());
            port =
                    open.add(
                            new DashboardPort(
                                    address,
                                    config.name(),
                                    dashboardTls(),
                                    this::dashboard,
                                    () -> view.get(),
                                    threads));
            dashboardPort = port;
        }
        return port.number();
    }

    private SSLContext dashboardTls() throws IOException {
        try {
            return config.dashboardCert().toString().isEmpty()
                    ? new CurrentCertificate(identity).context()
                    : new CurrentCertificate(identity)
                            .context(config.dashboardCert(), config.dashboardKey());
        } catch (GeneralSecurityException | IOException e) {
            throw new IOException(
                    "dashboard-cert or dashboard-key cannot be used: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        open.close();
    }
}
