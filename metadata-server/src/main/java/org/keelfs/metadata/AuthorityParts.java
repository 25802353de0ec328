package org.keelfs.metadata;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.config.SecretFile;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.join.AuthorityDirectory;
import org.keelfs.metadata.join.IssuedCertificates;
import org.keelfs.metadata.join.JoinPort;
import org.keelfs.metadata.join.JoinService;
import org.keelfs.metadata.join.LoginService;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RecordCertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.ServerSecrets;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parts of a metadata server that use the key of the cluster's certificate authority (CA).
 * Every server, whether or not it is the leader, listens on its join port, renews its own
 * certificate, and reports the certificates in its CA directory to the leader. Thread-safe.
 */
final class AuthorityParts implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuthorityParts.class);

    /** Interval at which the CA directory is polled. */
    private static final long POLL_INTERVAL_MS = 3_000;

    private static final long CALL_TIMEOUT_MS = 10_000;

    private final Closer open = new Closer();
    private final MetadataConfig config;
    private final RpcTransport transport;
    private final @Nullable CertificateAuthority authority;
    private final AtomicReference<@Nullable Leading> leading = new AtomicReference<>();
    private final CountDownLatch closed = new CountDownLatch(1);
    private final ThreadFactory threads = Thread.ofVirtual().name("keelfs-authority-", 0).factory();

    /** The services of the present term. */
    private record Leading(IssuedCertificates issued, JoinPort.JoinHandlers joins) {}

    /** Reads the CA key. Starts nothing. */
    AuthorityParts(MetadataConfig config, RpcTransport transport) throws IOException {
        this.config = config;
        this.transport = transport;
        this.authority = load(config);
    }

    private static @Nullable CertificateAuthority load(MetadataConfig config) throws IOException {
        Path directory = config.authority();
        if (directory.toString().isEmpty()) {
            return null;
        }
        if (config.joinPort() == 0 && !CertificateAuthority.exists(directory)) {
            LOG.warn("No authority in {}: certificates are not renewed", directory);
            return null;
        }
        SecretFile.requirePrivate(directory.resolve("ca.key"));
        return CertificateAuthority.load(directory);
    }

    /**
     * Starts the parts that run whether or not this server is the leader.
     *
     * @param identity reads the server's own certificate
     * @param reload installs a renewed certificate on all transports
     */
    void start(
            MetadataGroup group, Supplier<TlsIdentity> identity, CertificateRenewer.Reload reload)
            throws IOException {
        CertificateAuthority key = authority;
        if (key == null) {
            return;
        }
        if (config.joinPort() != 0) {
            var address = new InetSocketAddress(config.host(), config.joinPort());
            open.add(new JoinPort(address, group::view, this::joins, identity, this::execute));
        }
        // The server signs for itself, so it needs no leader.
        CertificateRenewer.Issuer own =
                _ ->
                        IssuedCertificates.encoded(key.renew(identity.get().certificate()))
                                .toByteArray();
        open.add(
                new CertificateRenewer(
                        identity, config.cert(), own, transport, reload, this::execute));
        execute(() -> watch(new AuthorityDirectory(key), group));
    }

    /** Runs a task that may block, on a thread of its own. */
    void execute(Runnable task) {
        threads.newThread(task).start();
    }

    /** The rows of issued certificates for a new term. */
    IssuedCertificates issued(ServiceContext context) {
        return new IssuedCertificates(context, authority);
    }

    /**
     * Lets hosts join and users log in until the result is closed.
     *
     * @param ready whether the database is known not to be an outdated copy
     */
    AutoCloseable lead(IssuedCertificates issued, BooleanSupplier ready, AuditLog audit) {
        var alerts =
                ServerSecrets.newBuilder()
                        .setAlertWebhook(config.alertWebhook())
                        .setAlertMail(config.alertMail())
                        .setAlertSmtp(config.alertSmtp())
                        .build();
        var term =
                new Leading(
                        issued,
                        new JoinPort.JoinHandlers(
                                new JoinService(
                                        issued, ready, transport::isRevoked, Clock.SYSTEM, alerts),
                                new LoginService(
                                        issued,
                                        ready,
                                        Clock.SYSTEM,
                                        audit,
                                        () ->
                                                StartNote.refuse(
                                                        config, transport, issued.revocations()))));
        leading.set(term);
        return () -> leading.compareAndSet(term, null);
    }

    private JoinPort.@Nullable JoinHandlers joins() {
        Leading term = leading.get();
        return term == null ? null : term.joins;
    }

    private void watch(AuthorityDirectory directory, MetadataGroup group) {
        try {
            do {
                try {
                    Leading term = leading.get();
                    if (term == null) {
                        directory.passChanges(batch -> sendToLeader(batch, group.view()));
                    } else {
                        term.issued.recordDirectory();
                    }
                } catch (IOException | RuntimeException e) {
                    LOG.debug("New certificates are recorded later: {}", e.toString());
                }
            } while (!closed.await(POLL_INTERVAL_MS, TimeUnit.MILLISECONDS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void sendToLeader(List<X509Certificate> batch, FindLeaderReply view)
            throws IOException {
        MetadataMember leader =
                view.getMembersList().stream()
                        .filter(each -> each.getName().equals(view.getLeader()))
                        .findAny()
                        .orElseThrow(() -> new IOException("no metadata server leads"));
        var request = RecordCertificatesRequest.newBuilder();
        for (X509Certificate each : batch) {
            request.addCertificates(IssuedCertificates.encoded(each));
        }
        try (var server = transport.connect(leader.getHost(), leader.getPort(), Role.METADATA, 1)) {
            var _ = server.call(Rpcs.RECORD_CERTIFICATES, request.build(), CALL_TIMEOUT_MS).join();
        }
    }

    @Override
    public void close() {
        closed.countDown();
        open.close();
    }
}
