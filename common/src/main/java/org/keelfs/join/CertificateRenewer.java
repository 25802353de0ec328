package org.keelfs.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateReply;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the certificate of a process when a third of its lifetime is left. The key stays the same,
 * so only one file changes, atomically. Runs as one background task until it is closed.
 */
public final class CertificateRenewer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateRenewer.class);

    private static final long CALL_TIMEOUT_MS = 10_000;
    private static final long PAUSE_MIN_MS = 1_000;
    private static final long PAUSE_MAX_MS = Duration.ofHours(1).toMillis();

    /** An administrator has to act when the certificate expires this soon. */
    private static final Duration ALARMING = Duration.ofDays(30);

    private static final long ALARM_PAUSE_MS = Duration.ofDays(1).toMillis();

    /** Interval between checks for a file that replaces an expired certificate. */
    private static final long EXPIRED_PAUSE_MS = Duration.ofMinutes(1).toMillis();

    /** Renews certificates. */
    @FunctionalInterface
    public interface Issuer {
        /**
         * @param certificate the current certificate, DER
         * @return the renewed certificate, DER
         * @throws IOException with the reason, when there is no new certificate
         */
        byte[] renew(byte[] certificate) throws IOException, InterruptedException;
    }

    /** Puts a new certificate into effect. Its file is written already. */
    @FunctionalInterface
    public interface Reload {
        void use(TlsIdentity identity) throws IOException;
    }

    private final Supplier<TlsIdentity> present;
    private final Path file;
    private final Issuer issuer;
    private final RpcTransport transport;
    private final Reload reload;
    private final CountDownLatch ended = new CountDownLatch(1);

    /**
     * @param present reads the certificate and key from their files
     * @param file the certificate file
     * @param transport presents the new certificate on new connections
     * @param executor runs the task, which waits most of the time
     */
    public CertificateRenewer(
            Supplier<TlsIdentity> present,
            Path file,
            Issuer issuer,
            RpcTransport transport,
            Executor executor) {
        this(present, file, issuer, transport, transport::renew, executor);
    }

    /** Starts renewal for a process that presents its certificate on several transports. */
    public CertificateRenewer(
            Supplier<TlsIdentity> present,
            Path file,
            Issuer issuer,
            RpcTransport transport,
            Reload reload,
            Executor executor) {
        this.reload = reload;
        this.present = present;
        this.file = file;
        this.issuer = issuer;
        this.transport = transport;
        executor.execute(this::run);
    }

    /** Returns an issuer that asks the metadata server. */
    public static Issuer over(RpcCaller server) {
        return certificate -> {
            var body =
                    RenewCertificateRequest.newBuilder()
                            .setCertificate(ByteString.copyFrom(certificate))
                            .build();
            try {
                RenewCertificateReply reply =
                        server.call(Rpcs.RENEW_CERTIFICATE, body, CALL_TIMEOUT_MS).get();
                if (!reply.getRefused().isEmpty()) {
                    throw new IOException(reply.getRefused());
                }
                return reply.getCertificate().toByteArray();
            } catch (ExecutionException e) {
                throw new IOException(String.valueOf(e.getCause()), e);
            }
        };
    }

    private void run() {
        try {
            long pauseMs;
            do {
                pauseMs = renewIfDue();
            } while (pause(pauseMs));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Sleeps, but wakes early if the certificate file changes, because a new password revokes the
     * certificate of a running mount. Returns false once the renewer is closed.
     */
    private boolean pause(long ms) throws InterruptedException {
        long changedMs = file.toFile().lastModified();
        for (long leftMs = ms; leftMs > 0; leftMs -= PAUSE_MIN_MS) {
            // Wait once more after a change, because the key may be written a moment later.
            boolean changed = file.toFile().lastModified() != changedMs;
            if (ended.await(PAUSE_MIN_MS, TimeUnit.MILLISECONDS)) {
                return false;
            }
            if (changed) {
                break;
            }
        }
        return true;
    }

    /** Returns the time until the next check, in milliseconds. */
    private long renewIfDue() throws InterruptedException {
        Duration left =
                Duration.ofMillis(transport.certificateUntilMs() - Instant.now().toEpochMilli());
        try {
            TlsIdentity identity = present.get();
            X509Certificate certificate = identity.certificate();
            Instant end = certificate.getNotAfter().toInstant();
            // Another mount of this host, or `cluster join`, may have renewed the file.
            if (end.toEpochMilli() > transport.certificateUntilMs()) {
                reload.use(identity);
            }
            left = Duration.between(Instant.now(), end);
            Duration whole = Duration.between(certificate.getNotBefore().toInstant(), end);
            // Certificates of releases before 0.4.0 lack this name.
            boolean lacksName =
                    identity.self().role() == Role.METADATA
                            && !PeerIdentity.hasMetadataDnsName(certificate);
            if (lacksName || left.multipliedBy(3).compareTo(whole) < 0) {
                renew(identity);
                return PAUSE_MIN_MS;
            }
        } catch (IOException | CertificateException | RuntimeException e) {
            if (left.compareTo(ALARMING) < 0) {
                LOG.warn(
                        "The certificate {} expires in {} h and is not renewed: {}",
                        file,
                        left.toHours(),
                        e.getMessage());
            }
            return left.isNegative()
                    ? EXPIRED_PAUSE_MS
                    : Math.clamp(left.toMillis() / 10, PAUSE_MIN_MS, ALARM_PAUSE_MS);
        }
        return Math.clamp(left.toMillis() / 10, PAUSE_MIN_MS, PAUSE_MAX_MS);
    }

    private void renew(TlsIdentity identity) throws IOException, InterruptedException {
        try {
            byte[] encoded = issuer.renew(identity.certificate().getEncoded());
            X509Certificate fresh = TlsIdentity.certificateOf(encoded);
            fresh.verify(identity.authority().getPublicKey());
            if (!fresh.getPublicKey().equals(identity.certificate().getPublicKey())) {
                throw new IOException("the new certificate is for another key");
            }
            PemFile.write(file, fresh);
            reload.use(new TlsIdentity(identity.authority(), fresh, identity.key()));
            LOG.info("The certificate {} is valid until {}", file, fresh.getNotAfter().toInstant());
        } catch (GeneralSecurityException e) {
            throw new IOException("the new certificate is of no use: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        ended.countDown();
    }
}
