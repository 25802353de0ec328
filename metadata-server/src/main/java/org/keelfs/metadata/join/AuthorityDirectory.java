package org.keelfs.metadata.join;

import java.io.IOException;
import java.nio.file.attribute.FileTime;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.wire.MessageLimits;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the certificates that commands or renewals have written to the CA directory of this server.
 * They must be recorded in the database, because another server may be the leader. Thread-safe.
 */
public final class AuthorityDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(AuthorityDirectory.class);

    /** Records certificates in the database. */
    @FunctionalInterface
    public interface Recorder {
        /** Returns when the rows are committed. */
        void record(List<X509Certificate> certificates) throws IOException;
    }

    private final CertificateAuthority authority;

    /** For each name, the modification time of the file that was last passed to the recorder. */
    private final Map<String, FileTime> passed = new HashMap<>();

    public AuthorityDirectory(CertificateAuthority authority) {
        this.authority = authority;
    }

    /** Passes new and changed certificates. After a failure the next call passes them again. */
    public synchronized void passChanges(Recorder recorder) throws IOException {
        Map<String, FileTime> times = new HashMap<>();
        List<X509Certificate> batch = new ArrayList<>();
        for (String name : authority.issuedNames()) {
            X509Certificate changed = readIfChanged(name, times);
            if (changed != null) {
                batch.add(changed);
            }
            if (batch.size() == MessageLimits.RECORDED_CERTIFICATES_MAX) {
                recorder.record(List.copyOf(batch));
                batch.clear();
                passed.putAll(times);
            }
        }
        if (!batch.isEmpty()) {
            recorder.record(batch);
        }
        passed.putAll(times);
    }

    private @Nullable X509Certificate readIfChanged(String name, Map<String, FileTime> times) {
        try {
            FileTime time = authority.writtenAt(name);
            if (time.equals(passed.get(name))) {
                return null;
            }
            times.put(name, time);
            X509Certificate certificate = authority.issued(name);
            if (certificate == null) {
                return null;
            }
            // Skip a certificate dated in the future by a wrong clock, because its row would
            // supersede all later ones.
            if (certificate.getNotBefore().toInstant().isAfter(Instant.now())) {
                times.remove(name);
                return null;
            }
            var _ = authority.holderOf(certificate);
            return certificate;
        } catch (IOException e) {
            // One bad file must prevent neither the list nor a revocation.
            LOG.warn("The certificate of '{}' cannot be read: {}", name, e.toString());
            return null;
        }
    }
}
