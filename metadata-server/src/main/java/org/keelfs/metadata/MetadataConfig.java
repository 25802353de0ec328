package org.keelfs.metadata;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.keelfs.config.ConfigException;
import org.keelfs.config.Quantity;
import org.keelfs.config.Setting;
import org.keelfs.metadata.monitor.AlertTarget;
import org.keelfs.metadata.monitor.MailTarget;
import org.keelfs.metadata.monitor.WebhookTarget;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.process.HeapLimit;

/** Configuration of one metadata server. */
public record MetadataConfig(
        @Setting(doc = "Name of this server, also in its certificate", value = "metadata1")
                String name,
        @Setting(doc = "Address to listen on", value = "127.0.0.1") String host,
        @Setting(doc = "Port to listen on; 0 for a free one", value = "0", max = 65_535) int port,
        @Setting(doc = "Also listen by UDP, for clients that use QUIC", value = "false")
                boolean quic,
        @Setting(
                        doc =
                                "Port for the other metadata servers; 0: this server cannot have peers",
                        value = "0",
                        max = 65_535)
                int raftPort,
        @Setting(doc = "Port for Prometheus on 127.0.0.1; 0 for none", value = "0", max = 65_535)
                int metricsPort,
        @Setting(
                        doc =
                                "Port of the dashboard and of all metrics, over HTTPS; 0: a free one, opened by"
                                        + " the first `keelfs dashboard`; -1: none",
                        value = "0",
                        min = -1,
                        max = 65_535)
                int dashboardPort,
        @Setting(
                        doc =
                                "Certificate chain of the dashboard (PEM), read at the start; empty: that of this server",
                        value = "")
                Path dashboardCert,
        @Setting(doc = "Private key of dashboard-cert (PEM, PKCS#8)", value = "") Path dashboardKey,
        @Setting(doc = "Address that gets alerts as POST requests; empty: none", value = "")
                String alertWebhook,
        @Setting(doc = "Mail address that gets alerts; empty: none", value = "") String alertMail,
        @Setting(doc = "Mail server for alert-mail, as HOST:PORT", value = "localhost:25")
                String alertSmtp,
        @Setting(doc = "Has no effect: mail goes to alert-smtp", value = "") String sendmail,
        @Setting(
                        doc = "Port at which new hosts join, without a certificate; 0 for none",
                        value = "0",
                        max = 65_535)
                int joinPort,
        @Setting(
                        doc =
                                "Directory of the cluster's CA, which join-port needs;"
                                        + " empty: certificates are issued by hand",
                        value = "")
                Path authority,
        @Setting(doc = "Directory of the store; created if it is not there") Path dataDir,
        @Setting(doc = "Certificate of the cluster's CA (PEM)") Path ca,
        @Setting(doc = "Certificate of this server (PEM)") Path cert,
        @Setting(doc = "Private key of this server (PEM)") Path key,
        @Setting(
                        doc =
                                "How long leases stay valid after a renewal; existing sessions"
                                        + " keep their current term",
                        value = "10s",
                        min = 1,
                        max = 86_400_000)
                int leaseTermMs,
        @Setting(
                        doc = "Bound on the drift of clock rates over a lease term",
                        value = "2s",
                        max = 86_400_000)
                int leaseMarginMs,
        @Setting(
                        doc = "Interval at which mounts renew their sessions",
                        value = "2s",
                        min = 1,
                        max = 86_400_000)
                int renewMs,
        @Setting(
                        doc =
                                "Time after which a mount that renews but keeps a recalled lease is suspended",
                        value = "30s",
                        min = 1,
                        max = 86_400_000)
                int recallStallMs,
        @Setting(
                        doc =
                                "Time after which an unreachable mount is suspended although it blocks no other mount",
                        value = "10m",
                        min = 1,
                        max = 86_400_000)
                int abandonMs,
        @Setting(
                        doc =
                                "Time after which a suspended mount is evicted. Its host then counts as one that"
                                        + " has lost power: its unsynced changes are lost, and locks by name in"
                                        + " directories that it was building can be granted again",
                        value = "7d",
                        min = 1_000,
                        max = 7 * 86_400_000)
                int evictAfterMs,
        @Setting(
                        doc =
                                "Maximum number of leases per mount; above this limit the"
                                        + " oldest are recalled",
                        value = "100000",
                        min = 100,
                        max = 100_000_000)
                int leasesPerSession,
        @Setting(
                        doc =
                                "Maximum number of mount sessions, each using up to 30 kB"
                                        + " of heap; one certificate may use at most half of them",
                        value = "2048",
                        min = 2,
                        max = 1_000_000)
                int sessionsMax,
        @Setting(
                        doc = "Interval between two heartbeats of a storage node",
                        value = "3s",
                        min = 1,
                        max = 86_400_000)
                int heartbeatMs,
        @Setting(
                        doc =
                                "Time after which an unreachable storage node is considered"
                                        + " lost, and healing begins",
                        value = "5m",
                        min = 1,
                        max = 24 * 86_400_000)
                int healAfterMs,
        @Setting(
                        doc =
                                "Highest healing throughput of each storage node, per second; `keelfs heal --rate` changes it",
                        value = "64M",
                        min = 1,
                        max = 65_536)
                int healRateMibPerSecond,
        @Setting(
                        doc =
                                "Number of the newest backups whose chunks are retained so"
                                        + " that they restore exactly; 0: none",
                        value = "2",
                        min = 0,
                        max = 14)
                int backupHolds,
        @Setting(
                        doc =
                                "Age of the last backup that raises an alert, once a timer"
                                        + " has made a backup; 0s: never",
                        value = "30h",
                        min = 0,
                        max = 24 * 86_400_000)
                int backupAlertAfterMs,
        @Setting(
                        doc =
                                "How long free space must stay low before backups release their chunks",
                        value = "5m",
                        min = 0,
                        max = 86_400_000)
                int backupReleaseAfterMs,
        @Setting(doc = "Lifetime of a capability", value = "10m", min = 1_000, max = 86_400_000)
                int capabilityMs,
        @Setting(
                        doc =
                                "Limit of the Java heap; auto: a quarter of the memory of the host or cgroup, from 128M to 2G",
                        value = Setting.AUTO,
                        min = 128,
                        max = HeapLimit.MIB_MAX)
                int heapMib,
        @Setting(
                        doc = "Memory for blocks of the store read from files",
                        value = "32M",
                        min = 1,
                        max = 65_536)
                int storeCacheMib,
        @Setting(
                        doc = "Memory for rows not yet in sorted files",
                        value = "16M",
                        min = 4,
                        max = 65_536)
                int storeMemtableMib,
        @Setting(
                        doc =
                                "Amount of log that accumulates before rows are written to"
                                        + " sorted files",
                        value = "128M",
                        min = 4,
                        max = 65_536)
                int storeLogMib,
        @Setting(
                        doc = "Reserved space on the store's disk, which new metadata cannot use",
                        value = "256M",
                        max = 1 << 30)
                int storeReserveMib,
        @Setting(
                        doc = "Size of the audit log; beyond it the oldest entries are dropped",
                        value = "1G",
                        min = 1,
                        max = 1 << 20)
                int auditSizeMib,
        @Setting(
                        doc = "Network I/O threads; 0: one for every two cores, up to 8",
                        value = "0",
                        max = 256)
                int eventLoops) {
    public MetadataConfig {
        if (dashboardCert.toString().isEmpty() != dashboardKey.toString().isEmpty()) {
            throw new ConfigException("dashboard-cert and dashboard-key need each other");
        }
        if (joinPort != 0 && (authority.toString().isEmpty() || port == 0)) {
            throw new ConfigException("join-port needs a port and the directory of the authority");
        }
        if (renewMs > leaseTermMs / 2) {
            throw new ConfigException(
                    "renew (%s) must be at most half of lease-term (%s)"
                            .formatted(
                                    Quantity.TIME.format(renewMs),
                                    Quantity.TIME.format(leaseTermMs)));
        }
        if (abandonMs < leaseTermMs + leaseMarginMs) {
            throw new ConfigException(
                    "abandon (%s) must be at least lease-term plus lease-margin (%s)"
                            .formatted(
                                    Quantity.TIME.format(abandonMs),
                                    Quantity.TIME.format(leaseTermMs + leaseMarginMs)));
        }
        if (evictAfterMs < abandonMs) {
            throw new ConfigException(
                    "evict-after (%s) must be at least abandon (%s)"
                            .formatted(
                                    Quantity.TIME.format(evictAfterMs),
                                    Quantity.TIME.format(abandonMs)));
        }
        try {
            var _ = targets(alertWebhook, alertMail, alertSmtp, Map.of());
        } catch (IllegalArgumentException e) {
            throw new ConfigException(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Returns where alerts go, apart from the log.
     *
     * @param environment may name a proxy and CA certificates
     */
    List<AlertTarget> alertTargets(Map<String, String> environment) {
        return targets(alertWebhook, alertMail, alertSmtp, environment);
    }

    private static List<AlertTarget> targets(
            String webhook, String mail, String smtp, Map<String, String> environment) {
        var targets = new ArrayList<AlertTarget>();
        if (!webhook.isEmpty()) {
            targets.add(new WebhookTarget(webhook, environment));
        }
        if (!mail.isEmpty()) {
            targets.add(new MailTarget(mail, smtp));
        }
        return targets;
    }

    /** The memory and disk that RocksDB may take. */
    public StoreBudget storeBudget() {
        long mib = 1L << 20;
        return new StoreBudget(storeCacheMib * mib, storeMemtableMib * mib, storeLogMib * mib);
    }
}
