package org.keelfs.metadata;

import java.net.URI;
import java.net.http.HttpRequest;
import java.nio.file.Path;
import org.keelfs.config.ConfigException;
import org.keelfs.config.Setting;

/** Configuration of one metadata server. */
public record MetadataConfig(
        @Setting(doc = "Name of this server, also in its certificate", value = "metadata1")
                String name,
        @Setting(doc = "Address to listen on", value = "127.0.0.1") String host,
        @Setting(doc = "Port to listen on; 0 for a free one", value = "0", max = 65_535) int port,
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
        @Setting(doc = "Address that gets alerts as POST requests; empty: none", value = "")
                String alertWebhook,
        @Setting(doc = "Mail address that gets alerts; empty: none", value = "") String alertMail,
        @Setting(doc = "Program that sends mail (sendmail(8))", value = "/usr/sbin/sendmail")
                Path sendmail,
        @Setting(
                        doc = "Port at which new hosts join, without a certificate; 0 for none",
                        value = "0",
                        max = 65_535)
                int joinPort,
        @Setting(
                        doc =
                                "Directory of the cluster's authority, which join-port needs; empty:"
                                        + " certificates are issued by hand",
                        value = "")
                Path authority,
        @Setting(doc = "Directory of the store; created if it is not there") Path dataDir,
        @Setting(doc = "Certificate of the cluster's authority (PEM)") Path ca,
        @Setting(doc = "Certificate of this server (PEM)") Path cert,
        @Setting(doc = "Private key of this server (PEM)") Path key,
        @Setting(
                        doc = "Term of leases after a renewal, ms",
                        value = "30000",
                        min = 1,
                        max = 86_400_000)
                int leaseTermMs,
        @Setting(
                        doc = "Bound on the drift of clock rates over a lease term, ms",
                        value = "5000",
                        max = 86_400_000)
                int leaseMarginMs,
        @Setting(doc = "How often mounts renew, ms", value = "5000", min = 1, max = 86_400_000)
                int renewMs,
        @Setting(
                        doc =
                                "A mount that renews but does not return a recalled lease is evicted after, ms",
                        value = "30000",
                        min = 1,
                        max = 86_400_000)
                int recallStallMs,
        @Setting(
                        doc = "A silent mount in nobody's way is evicted after, ms",
                        value = "600000",
                        min = 1,
                        max = 86_400_000)
                int abandonMs,
        @Setting(
                        doc = "Leases of one mount; beyond it the oldest are recalled",
                        value = "100000",
                        min = 100,
                        max = 100_000_000)
                int leasesPerSession,
        @Setting(
                        doc =
                                "Sessions of all mounts, up to 30 kB of heap each; one certificate gets half",
                        value = "2048",
                        min = 2,
                        max = 1_000_000)
                int sessionsMax,
        @Setting(
                        doc = "How often storage nodes report, ms",
                        value = "3000",
                        min = 1,
                        max = 86_400_000)
                int heartbeatMs,
        @Setting(
                        doc =
                                "A silent storage node is lost, and its chunks get other nodes, after, ms",
                        value = "300000",
                        min = 1,
                        max = 2_000_000_000)
                int healAfterMs,
        @Setting(
                        doc =
                                "Speed at which each storage node copies replicas of others, MiB/s; `keelfs heal --rate` changes it",
                        value = "64",
                        min = 1,
                        max = 65_536)
                int healMibPerSecond,
        @Setting(doc = "Life of a capability, ms", value = "600000", min = 1_000, max = 86_400_000)
                int capabilityMs,
        @Setting(
                        doc = "Memory for blocks of the store read from files, MiB",
                        value = "32",
                        min = 1,
                        max = 65_536)
                int storeCacheMib,
        @Setting(
                        doc = "Memory for rows not yet in sorted files, MiB",
                        value = "16",
                        min = 4,
                        max = 65_536)
                int storeMemtableMib,
        @Setting(
                        doc = "Log kept before rows are written to sorted files, MiB",
                        value = "128",
                        min = 4,
                        max = 65_536)
                int storeLogMib,
        @Setting(
                        doc =
                                "Space on the disk of the store that new names and attributes never get, MiB",
                        value = "256",
                        max = 2_000_000_000)
                int storeReserveMib,
        @Setting(
                        doc = "Threads that move bytes on the network; 0: 1 or 2, by processors",
                        value = "0",
                        max = 256)
                int eventLoops) {
    public MetadataConfig {
        if (joinPort != 0 && (authority.toString().isEmpty() || port == 0)) {
            throw new ConfigException("join-port needs a port and the directory of the authority");
        }
        if (renewMs > leaseTermMs / 2) {
            throw new ConfigException(
                    "renew-ms (%d) must be at most half of lease-term-ms (%d)"
                            .formatted(renewMs, leaseTermMs));
        }
        if (abandonMs < leaseTermMs + leaseMarginMs) {
            throw new ConfigException(
                    "abandon-ms (%d) must be at least lease-term-ms and lease-margin-ms (%d)"
                            .formatted(abandonMs, leaseTermMs + leaseMarginMs));
        }
        if (!alertWebhook.isEmpty()) {
            try {
                HttpRequest.newBuilder(URI.create(alertWebhook));
            } catch (IllegalArgumentException e) {
                // The address may hold a secret, so the message leaves it out.
                throw new ConfigException("alert-webhook is not an http or https address");
            }
        }
    }
}
