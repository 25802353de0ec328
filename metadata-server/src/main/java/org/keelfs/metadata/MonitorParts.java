package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.monitor.AlertSender;
import org.keelfs.metadata.monitor.ClusterMetrics;
import org.keelfs.metadata.monitor.Dashboard;
import org.keelfs.metadata.monitor.Monitor;
import org.keelfs.metadata.monitor.OwnCalls;
import org.keelfs.metrics.Meters;
import org.keelfs.process.Diagnosis;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.DashboardReply;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.DiagnoseRequest;

/**
 * The parts of a metadata server that watch the cluster. This handler takes the calls of the
 * server, answers DASHBOARD, and passes the others on. Thread-safe.
 */
final class MonitorParts implements RpcHandler, AutoCloseable {
    private static final String METRICS_KEY_FILE = "metrics-key";

    private final MetadataConfig config;
    private final Supplier<TlsIdentity> identity;
    private final Predicate<PeerIdentity> revoked;
    private final RpcHandler service;
    private final Supplier<String> metrics;
    private final OwnCalls calls;
    private final ExecutorService threads =
            Executors.newThreadPerTaskExecutor(
                    Thread.ofVirtual().name("keelfs-monitor-", 0).factory());
    private final AlertSender sender;
    private final Monitor monitor;
    private @Nullable Dashboard dashboard;

    /**
     * Starts to watch.
     *
     * @param identity reads the server's present certificate
     * @param revoked whether the certificate of this holder is revoked
     * @param service takes all other calls
     * @param meters gets the metrics of the cluster
     * @param metrics all metrics as text
     */
    MonitorParts(
            MetadataConfig config,
            Supplier<TlsIdentity> identity,
            Predicate<PeerIdentity> revoked,
            RpcHandler service,
            Meters meters,
            Supplier<String> metrics)
            throws IOException {
        this.config = config;
        this.identity = identity;
        this.revoked = revoked;
        this.service = service;
        this.metrics = metrics;
        this.calls = new OwnCalls(service);
        this.sender =
                new AlertSender(
                        config.name() + " at " + config.host(),
                        new AlertSender.Targets(
                                config.alertWebhook(), config.alertMail(), config.sendmail()),
                        threads);
        this.monitor = new Monitor(calls, sender, config.dataDir());
        new ClusterMetrics(monitor).register(meters);
        threads.execute(monitor);
        if (config.dashboardPort() > 0) {
            try {
                var _ = dashboard();
            } catch (IOException e) {
                close();
                throw e;
            }
        }
    }

    /** The dashboard, which is started by its first use. */
    private synchronized Dashboard dashboard() throws IOException {
        Dashboard running = dashboard;
        if (running == null) {
            running =
                    new Dashboard(
                            new InetSocketAddress(config.host(), config.dashboardPort()),
                            identity,
                            revoked,
                            config.dataDir().resolve(METRICS_KEY_FILE),
                            monitor,
                            calls,
                            metrics,
                            threads);
            dashboard = running;
        }
        return running;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        switch (rpc.method()) {
            case DASHBOARD -> threads.execute(() -> invite(rpc));
            case DIAGNOSE -> {
                if (rpc.decode(DiagnoseRequest.parser()).getSession() == 0) {
                    threads.execute(() -> diagnose(rpc));
                } else {
                    service.onRequest(rpc);
                }
            }
            default -> service.onRequest(rpc);
        }
    }

    private void diagnose(RpcRequest rpc) {
        try {
            byte[] zip = Diagnosis.zip(config, Map.of("metrics.txt", metrics.get()));
            rpc.reply(DiagnoseReply.newBuilder().setZip(ByteString.copyFrom(zip)).build());
        } catch (IOException e) {
            rpc.fail(RpcStatus.FAILED, String.valueOf(e.getMessage()));
        }
    }

    private void invite(RpcRequest rpc) {
        if (config.dashboardPort() < 0) {
            rpc.fail(RpcStatus.REFUSED, "this server has no dashboard: dashboard-port is -1");
            return;
        }
        try {
            Dashboard running = dashboard();
            rpc.reply(
                    DashboardReply.newBuilder()
                            .setPort(running.port())
                            .setToken(running.invite(rpc.peer().identity()))
                            .setMetricsToken(running.metricsToken(rpc.peer().identity()))
                            .build());
        } catch (IOException e) {
            rpc.fail(RpcStatus.FAILED, String.valueOf(e.getMessage()));
        }
    }

    @Override
    public void close() {
        monitor.close();
        sender.close();
        synchronized (this) {
            if (dashboard != null) {
                dashboard.close();
            }
        }
        threads.shutdownNow();
        try {
            // The monitor writes files, and the lock of their directory ends next.
            boolean _ = threads.awaitTermination(2, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
