package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.monitor.ClusterMetrics;
import org.keelfs.metadata.monitor.Dashboard;
import org.keelfs.metadata.monitor.Monitor;
import org.keelfs.metadata.monitor.MonitorRows;
import org.keelfs.metadata.monitor.OwnCalls;
import org.keelfs.metrics.Meters;
import org.keelfs.process.Diagnosis;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.DashboardReply;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.DiagnoseRequest;
import org.keelfs.wire.proto.MetadataProto.TestAlertReply;

/**
 * The cluster monitoring that runs only on the leader. This handler is placed in front of the
 * services: it serves DASHBOARD and TEST_ALERT calls, and DIAGNOSE calls for the server itself, and
 * forwards all others. Thread-safe.
 */
final class MonitorParts implements RpcHandler, AutoCloseable {
    private final Closer open = new Closer();
    private final MetadataConfig config;
    private final ServerMonitoring process;
    private final RpcHandler service;
    private final Supplier<String> metrics;
    private final ExecutorService threads = ServerMonitoring.threads("keelfs-leader-monitor-");
    private final Dashboard dashboard;

    /**
     * Starts monitoring.
     *
     * @param service handles all other calls
     * @param meters receives the metrics of the cluster
     * @param metrics all metrics as text
     */
    MonitorParts(
            ServerParts parts,
            MetadataLog log,
            RpcHandler service,
            Meters meters,
            Supplier<String> metrics) {
        this.config = parts.config();
        this.process = parts.monitoring();
        this.service = service;
        this.metrics = metrics;
        var calls = new OwnCalls(service);
        var rows = new MonitorRows(log);
        var monitor = open.add(new Monitor(calls, process.sender(), rows));
        dashboard = new Dashboard(parts.transport()::isRevoked, rows, monitor, calls, metrics);
        new ClusterMetrics(monitor).register(meters);
        threads.execute(monitor);
        open.add(process.lead(dashboard, metrics));
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        if (rpc.method() == Rpcs.DASHBOARD) {
            threads.execute(() -> invite(rpc));
        } else if (rpc.method() == Rpcs.TEST_ALERT) {
            threads.execute(() -> testAlert(rpc));
        } else if (rpc.method() == Rpcs.DIAGNOSE
                && rpc.decode(DiagnoseRequest.parser()).getSession() == 0) {
            threads.execute(() -> diagnose(rpc));
        } else {
            service.onRequest(rpc);
        }
    }

    private void testAlert(RpcRequest rpc) {
        try {
            rpc.reply(
                    TestAlertReply.newBuilder()
                            .setServer(config.name())
                            .addAllDeliveries(process.sender().test(config.name()))
                            .build());
        } catch (InterruptedException _) {
            rpc.fail(RpcStatus.UNREACHABLE, "the term has ended");
            Thread.currentThread().interrupt();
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
            rpc.reply(
                    DashboardReply.newBuilder()
                            .setPort(process.dashboardPort())
                            .setToken(dashboard.invite(rpc.peer().identity()))
                            .setMetricsToken(dashboard.metricsToken(rpc.peer().identity()))
                            .build());
        } catch (IOException e) {
            rpc.fail(RpcStatus.FAILED, String.valueOf(e.getMessage()));
        }
    }

    @Override
    public void close() {
        open.close();
        threads.shutdownNow();
        try {
            // The monitor uses the log, which is closed next.
            boolean _ = threads.awaitTermination(2, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
