package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.metadata.monitor.Monitor.Look;
import org.keelfs.port.HttpCall;
import org.keelfs.port.OpenPort;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.PackReport;
import org.keelfs.report.QuotaReport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.HealRequest;
import org.keelfs.wire.proto.MetadataProto.NodeDuty;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.QuotaProto.ListQuotasReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the dashboard to browsers, and all metrics to Prometheus, for one term. Everything but the
 * login needs a cookie or the metrics' token. Thread-safe.
 */
public final class Dashboard {
    private static final Logger LOG = LoggerFactory.getLogger(Dashboard.class);

    static final String METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";
    private static final String COOKIE = "keelfs-dashboard";
    private static final String BEARER = "Bearer ";

    /**
     * Header that carries the {@link DashboardLogins#pageKeyOf page key}. Only the static files are
     * served without it.
     */
    private static final String OWN_PAGE = "X-Keelfs";

    private static final Map<String, String> TYPES =
            Map.of(
                    "html", "text/html; charset=utf-8",
                    "css", "text/css; charset=utf-8",
                    "js", "text/javascript; charset=utf-8",
                    "svg", "image/svg+xml");

    private final Monitor monitor;
    private final OwnCalls calls;
    private final Supplier<String> metrics;
    private final MetricsTokens metricsTokens;
    private final DashboardLogins logins;

    private final ObjectMapper json = new ObjectMapper();

    /**
     * @param revoked whether the certificate of this holder is revoked
     * @param metrics text for Prometheus
     */
    public Dashboard(
            Predicate<PeerIdentity> revoked,
            MonitorRows rows,
            Monitor monitor,
            OwnCalls calls,
            Supplier<String> metrics) {
        this.monitor = monitor;
        this.calls = calls;
        this.metrics = metrics;
        this.logins = new DashboardLogins(revoked);
        this.metricsTokens = new MetricsTokens(rows.metricsKey(), revoked);
    }

    /** Token of an administrator for {@code GET /metrics}. */
    public String metricsToken(PeerIdentity user) {
        return metricsTokens.of(user);
    }

    /** Returns a single-use token with which an administrator logs in. */
    public String invite(PeerIdentity user) {
        return logins.invite(user);
    }

    // ---- access ----

    void serve(OpenPort.Visit visit, HttpCall call) throws IOException {
        switch (call.path()) {
            case "/login" -> login(call);
            case "/login.js" -> file(call);
            case "/metrics" -> metrics(call);
            default -> {
                var _ =
                        ScopedValue.where(OwnCalls.USER, String.valueOf(user(call)))
                                .call(
                                        () -> {
                                            guarded(visit, call);
                                            return true;
                                        });
            }
        }
    }

    private void guarded(OpenPort.Visit visit, HttpCall call) throws IOException {
        String method = call.path().endsWith("action") ? "POST" : "GET";
        if (user(call) == null) {
            call.answer(401, "text/plain", "Log in with: keelfs dashboard\n");
        } else if (!call.method().equals(method)) {
            call.answer(405, "text/plain", method + " only\n");
        } else if (!call.path().matches("/|/[\\w.-]+\\.\\w+") && !hasPageKey(call)) {
            call.answer(403, "text/plain", "Log in with: keelfs dashboard\n");
        } else if (!visit.keep()) {
            call.answer(503, "text/plain", "too many pages are open\n");
        } else {
            switch (call.path()) {
                case "/history" -> history(call);
                case "/audit" -> new AuditPage(calls, json).answer(call);
                case "/events" -> events(call);
                case "/usage" -> usage(call);
                case "/snapshots" -> new SnapshotsPage(calls, json).answer(call);
                case "/devices" -> new VolumePages(calls, json).devices(call);
                case "/packs" ->
                        new VolumePages(calls, json).packs(call, PackReport.of(monitor.status()));
                case "/action" -> action(call);
                case "/people" -> new UsersPage(calls).list(call);
                case "/people-action" -> new UsersPage(calls).act(call, done -> onDone(call, done));
                default -> file(call);
            }
        }
    }

    private static Stream<String> cookies(HttpCall call) {
        return Stream.of(call.header("Cookie").split(";"))
                .map(String::strip)
                .filter(cookie -> cookie.startsWith(COOKIE + "="))
                .map(cookie -> cookie.substring(COOKIE.length() + 1));
    }

    /** The first cookie that belongs to a valid login, or an empty string. */
    private String cookie(HttpCall call) {
        return cookies(call).filter(cookie -> logins.userOf(cookie) != null).findFirst().orElse("");
    }

    private @Nullable String user(HttpCall call) {
        return logins.userOf(cookie(call));
    }

    /**
     * Checks the page key. For the event stream it is in the query, because an EventSource cannot
     * set a header.
     */
    private boolean hasPageKey(HttpCall call) {
        return logins.pageKeyOf(cookie(call)) instanceof String key
                && DashboardLogins.equal(
                        key, call.path().equals("/events") ? call.query() : call.header(OWN_PAGE));
    }

    /** Turns the token of a link into a cookie. */
    private void login(HttpCall call) throws IOException {
        String query = call.query();
        String cookie =
                query.startsWith("token=")
                        ? logins.login(query.substring("token=".length()))
                        : null;
        if (cookie == null) {
            call.answer(
                    403,
                    "text/plain",
                    "This link was used, or is too old. Make another: keelfs dashboard\n");
            return;
        }
        call.addHeader(
                "Set-Cookie",
                COOKIE + "=" + cookie + "; Path=/; Secure; HttpOnly; SameSite=Strict");
        // Not a redirect, because a browser withholds a SameSite=Strict cookie after a redirect
        // that began on another site.
        call.answer(
                200,
                "text/html; charset=utf-8",
                "<!doctype html><script src=/login.js data-key="
                        + logins.pageKeyOf(cookie)
                        + "></script>");
    }

    // ---- pages ----

    private void file(HttpCall call) throws IOException {
        String path = call.path().replaceFirst("^/", "");
        String name = path.isEmpty() ? "index.html" : path;
        String type = TYPES.get(name.substring(name.lastIndexOf('.') + 1));
        try (InputStream file = Dashboard.class.getResourceAsStream("/dashboard/" + name)) {
            if (file == null || type == null || name.contains("/")) {
                call.answer(404, "text/plain", "not found\n");
            } else {
                call.answer(200, type, file.readAllBytes());
            }
        }
    }

    private void history(HttpCall call) throws IOException {
        byte[] body =
                json.writeValueAsBytes(
                        Map.of("samples", monitor.samples(), "space", monitor.spaceHistory()));
        call.answer(200, "application/json", body);
    }

    private void usage(HttpCall call) throws IOException {
        Function<ListQuotasRequest, ListQuotasReply> server =
                request -> calls.call(Rpcs.LIST_QUOTAS, request);
        List<QuotaReport> largest =
                server
                        .apply(ListQuotasRequest.newBuilder().setLargest(true).build())
                        .getQuotasList()
                        .stream()
                        .map(QuotaReport::of)
                        .toList();
        call.answer(
                200,
                "application/json",
                json.writeValueAsBytes(
                        Map.of(
                                "quotas",
                                QuotaReport.all(server),
                                "largest",
                                largest,
                                "volumes",
                                volumes())));
    }

    /**
     * A volume without its keyring, which must not reach a browser.
     *
     * @param owner the owner of a private volume, otherwise empty
     */
    record ShownVolume(String name, String owner, int replicas, int chunkBytes, boolean removing) {
        static ShownVolume of(VolumeInfo volume, boolean removing) {
            return new ShownVolume(
                    volume.getName(),
                    volume.getOwner(),
                    volume.getReplicas(),
                    volume.getChunkBytes(),
                    removing);
        }
    }

    private List<ShownVolume> volumes() {
        VolumeReply all = calls.call(Rpcs.VOLUME, VolumeRequest.newBuilder().setList(true).build());
        return Stream.concat(
                        all.getVolumesList().stream().map(each -> ShownVolume.of(each, false)),
                        all.getRemovalsList().stream()
                                .map(each -> ShownVolume.of(each.getVolume(), true)))
                .toList();
    }

    /** Streams the whole view after each poll, as server-sent events (HTML standard, 9.2). */
    private void events(HttpCall call) throws IOException {
        try {
            OutputStream body = call.begin(200, "text/event-stream");
            body.flush();
            Look look = monitor.awaitNext(0);
            while (look != null && user(call) != null) {
                String event = "data: " + json.writeValueAsString(look.view()) + "\n\n";
                body.write(event.getBytes(StandardCharsets.UTF_8));
                body.flush();
                look = monitor.awaitNext(look.number());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            LOG.debug("A page was closed: {}", e.getMessage());
        }
    }

    // ---- actions ----

    private void action(HttpCall call) throws IOException {

        JsonNode wish = json.readTree(call.body());
        String what = wish.path("do").asText();
        String node = wish.path("node").asText();
        try {
            String message = act(what, node);
            onDone(call, what + " " + nodeName(node));
            call.answer(200, "text/plain", message + "\n");
        } catch (CompletionException | IllegalArgumentException e) {
            call.answer(409, "text/plain", e.getMessage() + "\n");
        }
    }

    private void onDone(HttpCall call, String order) {
        String done = Printable.of("%s: %s".formatted(user(call), order).strip());
        LOG.info("Dashboard, {}", done);
        monitor.lookSoon(done);
    }

    /** Returns the node's name, or its number if the monitor does not know the node yet. */
    private String nodeName(String number) {
        var health = new ClusterHealth(monitor.status());
        return health.status().getNodesList().stream()
                .filter(node -> String.valueOf(node.getNode()).equals(number))
                .map(health::name)
                .findFirst()
                .orElse(number);
    }

    private String act(String what, String node) {
        return switch (what) {
            case "pause-healing" -> heal(HealRequest.newBuilder().setPause(true));
            case "resume-healing" -> heal(HealRequest.newBuilder().setResume(true));
            case "drain" -> change(node, NodeDuty.DRAINED, 0);
            case "maintenance" -> change(node, NodeDuty.MAINTAINED, 3_600_000);
            case "serve" -> change(node, NodeDuty.SERVES, 0);
            default -> throw new IllegalArgumentException("unknown action " + what);
        };
    }

    private String heal(HealRequest.Builder request) {
        calls.call(Rpcs.HEAL, request.build());
        return "";
    }

    private String change(String node, NodeDuty duty, long maintenanceMs) {
        var request =
                ChangeNodeRequest.newBuilder()
                        .setId(Integer.parseInt(node))
                        .setDuty(duty)
                        .setMaintenanceMs(maintenanceMs)
                        .build();
        NodeReply reply = calls.call(Rpcs.CHANGE_NODE, request);
        if (reply.getErrno() != 0) {
            throw new IllegalArgumentException(reply.getMessage());
        }
        return reply.getMessage();
    }

    // ---- metrics ----

    private void metrics(HttpCall call) throws IOException {
        String given = call.header("Authorization");
        if (!given.startsWith(BEARER) || !metricsTokens.isGood(given.substring(BEARER.length()))) {
            call.addHeader("WWW-Authenticate", "Bearer");
            call.answer(401, "text/plain", "The token: keelfs dashboard --metrics\n");
            return;
        }
        call.answer(200, METRICS_TYPE, metrics.get());
    }
}
