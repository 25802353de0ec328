package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileInputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.keelfs.schema.MonitorTables.Alert;

/**
 * Posts alerts as JSON objects. It uses the host's CA certificates and proxy, of which the Java
 * runtime of a package knows nothing. Thread-safe.
 */
public final class WebhookTarget implements AlertTarget {
    /** Where Debian, RHEL and SUSE collect the CA certificates of a host. */
    private static final List<String> CA_FILES =
            List.of(
                    "/etc/ssl/certs/ca-certificates.crt",
                    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
                    "/etc/ssl/ca-bundle.pem");

    private static final int HTTP_PORT = 80;

    private final URI url;
    private final Map<String, String> environment;

    /**
     * @param environment may have SSL_CERT_FILE, https_proxy and no_proxy
     * @throws IllegalArgumentException if the URL is malformed
     */
    public WebhookTarget(String url, Map<String, String> environment) {
        try {
            this.url = HttpRequest.newBuilder(URI.create(url)).build().uri();
        } catch (IllegalArgumentException _) {
            // The address may hold a secret, so the message leaves it out.
            throw new IllegalArgumentException("alert-webhook is not an http or https address");
        }
        this.environment = environment;
    }

    @Override
    public String setting() {
        return "alert-webhook";
    }

    @Override
    public void send(String cluster, Alert alert) throws IOException, InterruptedException {
        var body = new LinkedHashMap<String, Object>();
        body.put("cluster", cluster);
        body.put("state", alert.over() ? "over" : "alert");
        body.put("key", alert.key());
        // Chat services show only this field.
        body.put("text", AlertSender.heading(cluster, alert) + ": " + alert.text());
        body.put("since", Instant.ofEpochMilli(alert.sinceMs()).toString());
        var request =
                HttpRequest.newBuilder(url)
                        .timeout(TIMEOUT)
                        .header("Content-Type", "application/json")
                        .POST(
                                HttpRequest.BodyPublishers.ofByteArray(
                                        new ObjectMapper().writeValueAsBytes(body)));
        if (url.getUserInfo() instanceof String user) {
            byte[] pair = (user.contains(":") ? user : user + ":").getBytes(StandardCharsets.UTF_8);
            request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(pair));
        }
        try (HttpClient client = client()) {
            var response = client.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            response.body().close(); // The timeout does not cover the body.
            if (response.statusCode() / 100 != 2) {
                throw new IOException("answered " + response.statusCode());
            }
        } catch (ConnectException e) {
            throw new IOException(
                    "cannot connect to " + url.getHost(), e); // The exception has no message.
        }
    }

    private HttpClient client() throws IOException {
        // Some servers drop the body of a request that offers an upgrade to HTTP/2.
        var client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
        if (url.getScheme().equalsIgnoreCase("https")) {
            client.sslContext(trust());
            String proxy = variable("https_proxy");
            if (!proxy.isEmpty() && !isExemptFromProxy()) {
                client.proxy(ProxySelector.of(proxyAddress(proxy)));
            }
        }
        return client.connectTimeout(TIMEOUT).build();
    }

    private String variable(String name) {
        return environment.getOrDefault(
                name, environment.getOrDefault(name.toUpperCase(Locale.ROOT), ""));
    }

    private boolean isExemptFromProxy() {
        String host = "." + url.getHost().toLowerCase(Locale.ROOT);
        return Stream.of(variable("no_proxy").toLowerCase(Locale.ROOT).split("[, ]+", -1))
                .anyMatch(
                        name ->
                                name.equals("*")
                                        || host.endsWith(name.startsWith(".") ? name : "." + name));
    }

    private static InetSocketAddress proxyAddress(String proxy) throws IOException {
        try {
            URI uri = URI.create(proxy.contains("://") ? proxy : "http://" + proxy);
            return new InetSocketAddress(
                    uri.getHost(), uri.getPort() < 0 ? HTTP_PORT : uri.getPort());
        } catch (IllegalArgumentException _) {
            throw new IOException("https_proxy is not http://HOST:PORT");
        }
    }

    /** Trusts the CAs of the runtime, which are all that a container has, and those of the host. */
    private SSLContext trust() throws IOException {
        String named = environment.getOrDefault("SSL_CERT_FILE", "");
        List<Path> files =
                named.isEmpty()
                        ? CA_FILES.stream().map(Path::of).filter(Files::exists).toList()
                        : List.of(Path.of(named));
        try {
            var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init((KeyStore) null);
            var ofRuntime = (X509TrustManager) trust.getTrustManagers()[0];
            var all = new ArrayList<Certificate>(List.of(ofRuntime.getAcceptedIssuers()));
            for (Path file : files) {
                try (var pem = new FileInputStream(file.toFile())) {
                    all.addAll(CertificateFactory.getInstance("X.509").generateCertificates(pem));
                }
            }
            var store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (Certificate authority : all) {
                store.setCertificateEntry(Integer.toString(store.size()), authority);
            }
            trust.init(store);
            var context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot use the CAs in " + files + ": " + e.getMessage(), e);
        }
    }
}
