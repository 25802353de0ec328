package org.keelfs.cli.admin;

import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.base.Endpoints;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.proto.MetadataProto.DashboardReply;
import org.keelfs.wire.proto.MetadataProto.DashboardRequest;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs dashboard}. */
@Command(
        name = "dashboard",
        footer = "%nExample: keelfs dashboard",
        description = {
            "Prints a link to the dashboard of the cluster.",
            "The link works once, within ten minutes. The login expires after 12 hours.",
            "Browsers do not trust the cluster's CA: accept the certificate, or set"
                    + " dashboard-cert on the server."
        })
public final class DashboardCommand implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Option(
            names = "--metrics",
            description = "Print a configuration for Prometheus instead, with its token.")
    boolean metrics;

    @Override
    public Integer call() throws Exception {
        try (var server = admin.connect()) {
            DashboardReply reply =
                    server.call(Rpcs.DASHBOARD, DashboardRequest.getDefaultInstance());
            String address = Endpoints.of(server.host(), reply.getPort());
            if (!metrics) {
                System.out.println("https://" + address + "/login?token=" + reply.getToken());
            } else {
                System.out.printf(
                        """
                        scrape_configs:
                          - job_name: keelfs
                            scheme: https
                            authorization:
                              credentials: %s
                            tls_config:
                              server_name: %s
                              ca: |
                        %s
                            static_configs:
                              - targets: ["%s"]
                        """,
                        reply.getMetricsToken(),
                        PeerIdentity.METADATA_DNS_NAME,
                        Files.readString(admin.load().ca()).indent(8).stripTrailing(),
                        String.join("\", \"", targets(server, address)));
            }
            return ExitCode.OK;
        }
    }

    /**
     * Lists all metadata servers, because any of them may become the leader, which serves the
     * cluster's metrics.
     */
    private static List<String> targets(AdminConnection server, String leader)
            throws InterruptedException {
        List<String> targets = new ArrayList<>();
        for (MemberStatus each : server.status().getMembersList()) {
            var member = each.getMember();
            if (each.getLeader()) {
                targets.add(leader);
            } else if (member.getDashboardPort() > 0) {
                targets.add(Endpoints.of(member.getHost(), member.getDashboardPort()));
            } else {
                System.err.printf(
                        "warning: %s is left out: it has no fixed dashboard-port%n",
                        member.getName());
            }
        }
        return targets;
    }
}
