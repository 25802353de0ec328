package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Futures;
import org.keelfs.base.Printable;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/**
 * Blocking access to the rows of issued certificates during one term, for threads outside the
 * service's executor. It also signs renewals. Thread-safe. A method throws an {@link RpcException}
 * when the term has ended or the log does not commit.
 */
public final class IssuedCertificates {
    /**
     * Timeout for a task, needed because the executor of a term that has ended runs no tasks. A
     * leader steps down in less time than this.
     */
    private static final long WAIT_SECONDS = 8;

    private final ServiceContext context;
    private final @Nullable CertificateAuthority authority;
    private final @Nullable AuthorityDirectory directory;

    /**
     * @param authority the CA, or null if this server has none
     */
    public IssuedCertificates(ServiceContext context, @Nullable CertificateAuthority authority) {
        this.context = context;
        this.authority = authority;
        this.directory = authority == null ? null : new AuthorityDirectory(authority);
    }

    /** Records the certificates that have appeared in this server's directory. */
    public void recordDirectory() throws IOException {
        if (directory != null) {
            directory.passChanges(this::record);
        }
    }

    /** Records certificates of this cluster. They are committed on return. */
    void record(List<X509Certificate> certificates) throws IOException {
        commit(new RecordTransaction(rowsOf(certificates)));
    }

    /**
     * Renews a certificate of the caller.
     *
     * @param certificate DER, as is the result
     * @throws IOException with the reason for a refusal
     */
    byte[] renew(PeerIdentity caller, byte[] certificate) throws IOException {
        X509Certificate old = decoded(certificate);
        if (!authorityOrThrow().holderOf(old).subject().equals(caller.subject())) {
            throw new IOException("this certificate has another holder");
        }
        if (caller.role() == Role.PERSON) {
            return encoded(authorityOrThrow().renew(old)).toByteArray();
        }
        X509Certificate fresh = signRenewal(old);
        record(List.of(fresh));
        return encoded(fresh).toByteArray();
    }

    /**
     * Returns the holder of a certificate that a host wants to have renewed. Someone who stole the
     * key of an earlier CA can sign anything, so a certificate from that CA serves only to name a
     * row and a key. It is renewed only if these belong to a storage node, and nothing else is
     * taken from it.
     *
     * <p>A node that joined after the restored backup has no row. It keeps its name, which gives it
     * no more than the invitation would give a new node.
     */
    PeerIdentity holderOf(X509Certificate old) throws IOException {
        if (!isOutdated(old)) {
            return authorityOrThrow().holderOf(old);
        }
        CertificateRow claimed = rowOf(old);
        String name = claimed.name();
        CertificateRow row = read(tables -> tables.authority().certificate(name));
        List<NodeRow> stores =
                read(Tables::nodes).stream().filter(node -> node.name().equals(name)).toList();
        if (row == null && stores.isEmpty() && claimed.issuedMs() <= System.currentTimeMillis()) {
            row = claimed;
        }
        if (row == null
                || !row.role().equalsIgnoreCase(Role.NODE.name())
                || !MessageDigest.isEqual(row.keyHash(), claimed.keyHash())) {
            throw new IOException(
                    "the cluster knows no storage node '%s' with this key: issue its certificate with `keelfs pki issue`, and join again"
                            .formatted(Printable.of(name)));
        }
        if (!stores.isEmpty() && stores.stream().allMatch(NodeRow::gone)) {
            throw new IOException(
                    "the storage node '%s' was removed: delete its configuration".formatted(name));
        }
        return new PeerIdentity(Role.NODE, name, "", row.issuedMs(), Set.of());
    }

    private boolean isOutdated(X509Certificate old) throws IOException {
        return CertificateAuthority.isOutdated(old, authorityOrThrow().certificate());
    }

    /** Signs the next certificate, unless any server has issued a later one for another key. */
    synchronized X509Certificate signRenewal(X509Certificate old) throws IOException {
        if (isOutdated(old)) {
            return authorityOrThrow().certify(holderOf(old), old.getPublicKey());
        }
        CertificateRow present = rowOf(old);
        CertificateRow last = read(tables -> tables.authority().certificate(present.name()));
        if (last != null
                && last.issuedMs() > present.issuedMs()
                && !Arrays.equals(last.keyHash(), present.keyHash())) {
            throw new IOException(
                    "a later certificate has replaced this one of '" + present.name() + "'");
        }
        return authorityOrThrow().renew(old);
    }

    CertificateAuthority authorityOrThrow() throws IOException {
        if (authority == null) {
            throw new IOException(
                    "the metadata server has no authority: issue certificates by hand");
        }
        return authority;
    }

    /** Reads the tables on the service's executor. */
    <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        return await(
                CompletableFuture.supplyAsync(
                        () -> context.log().read(reader), context.executor()));
    }

    /** For each revoked name, its {@link RevocationRow#untilMs}. Waits for the executor. */
    public Map<String, Long> revocations() {
        return read(Tables::revocations).stream()
                .collect(Collectors.toMap(RevocationRow::name, RevocationRow::untilMs));
    }

    /** Commits a transaction, and returns its result. */
    <T> T commit(Transaction<T> command) {
        return await(
                CompletableFuture.completedFuture(command)
                        .thenComposeAsync(context.log()::submitSynced, context.executor()));
    }

    /** Returns when all that {@link #read} has returned is committed. */
    void commitRead() {
        var _ =
                await(
                        CompletableFuture.completedFuture(context.log())
                                .thenComposeAsync(MetadataLog::syncRead, context.executor()));
    }

    private static <T extends @Nullable Object> T await(CompletableFuture<T> future) {
        try {
            return future.orTimeout(WAIT_SECONDS, TimeUnit.SECONDS).join();
        } catch (CompletionException e) {
            throw switch (Futures.cause(e)) {
                case TimeoutException _, LocalLog.StoreIsClosed _, RejectedExecutionException _ ->
                        new RpcException(
                                RpcStatus.UNREACHABLE,
                                "the log does not commit: " + Futures.cause(e));
                case RuntimeException cause -> cause;
                default -> e;
            };
        }
    }

    static List<CertificateRow> rowsOf(List<X509Certificate> certificates) throws IOException {
        List<CertificateRow> rows = new ArrayList<>();
        for (X509Certificate each : certificates) {
            rows.add(rowOf(each));
        }
        return rows;
    }

    private static CertificateRow rowOf(X509Certificate certificate) throws IOException {
        try {
            PeerIdentity holder = PeerIdentity.of(certificate);
            return new CertificateRow(
                    holder.commonName(),
                    holder.role().name().toLowerCase(Locale.ROOT),
                    holder.issuedMs(),
                    certificate.getNotAfter().getTime(),
                    sha256(certificate.getPublicKey().getEncoded()),
                    holder.account());
        } catch (CertificateException e) {
            throw new IOException("a certificate names no holder", e);
        }
    }

    static X509Certificate decoded(byte[] certificate) throws IOException {
        try {
            return TlsIdentity.certificateOf(certificate);
        } catch (CertificateException e) {
            throw new IOException("a certificate is garbled", e);
        }
    }

    /** A certificate in DER. */
    public static ByteString encoded(X509Certificate certificate) throws IOException {
        try {
            return ByteString.copyFrom(certificate.getEncoded());
        } catch (CertificateEncodingException e) {
            throw new IOException("a certificate has no encoding", e);
        }
    }

    static byte[] sha256(byte[] bytes) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
