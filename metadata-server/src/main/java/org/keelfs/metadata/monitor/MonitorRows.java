package org.keelfs.metadata.monitor;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.keelfs.audit.AuditChains;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.report.Concern;
import org.keelfs.schema.MonitorTables.SentAlerts;
import org.keelfs.schema.MonitorTables.SpacePoint;
import org.keelfs.schema.Tables;

/**
 * Reads and writes the monitor's persistent state: sent alerts, space history and the key of the
 * metrics tokens. A change is durable on return, or throws a {@link CompletionException}.
 * Thread-safe.
 */
public final class MonitorRows {
    /**
     * Timeout of a commit, because an alert about a stuck disk must not wait for that disk. A
     * leader steps down earlier.
     */
    private static final long COMMIT_SECONDS = 20;

    private final MetadataLog log;

    public MonitorRows(MetadataLog log) {
        this.log = log;
    }

    private record PutMetricsKey(String key) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.monitor().putMetricsKey(key);
            return true;
        }
    }

    private record PutSentAlerts(SentAlerts alerts) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.monitor().putSentAlerts(alerts);
            return true;
        }
    }

    private record AddSpacePoint(SpacePoint point, List<SpacePoint> dropped)
            implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            dropped.forEach(tables.monitor()::deleteSpacePoint);
            tables.monitor().putSpacePoint(point);
            return true;
        }
    }

    /** The key of the tokens for Prometheus. The first call in a cluster makes it. */
    String metricsKey() {
        String key = log.read(tables -> tables.monitor().metricsKey());
        if (key == null) {
            key = DashboardLogins.secret();
            // A token must outlive a failover, however long this commit takes.
            var _ = log.submitSynced(new PutMetricsKey(key)).join();
        }
        return key;
    }

    SentAlerts sentAlerts() {
        return log.read(tables -> tables.monitor().sentAlerts());
    }

    void putSentAlerts(SentAlerts alerts) {
        commit(new PutSentAlerts(alerts));
    }

    List<SpacePoint> spaceHistory() {
        return log.read(tables -> tables.monitor().spaceHistory());
    }

    void addSpacePoint(SpacePoint point, List<SpacePoint> dropped) {
        commit(new AddSpacePoint(point, dropped));
    }

    private void commit(Transaction<Boolean> command) {
        var _ =
                OwnCalls.await(
                        log.submitSynced(command).orTimeout(COMMIT_SECONDS, TimeUnit.SECONDS));
    }

    /** The alerts of the audit log. They do not affect the cluster's health. */
    List<Concern> auditAlerts(long nowMs) {
        return log.read(tables -> new AuditChains(tables.audit()).alerts(nowMs)).stream()
                .map(
                        alert ->
                                new Concern(
                                        "audit:" + alert.getKey(), alert.getText(), Duration.ZERO))
                .toList();
    }
}
