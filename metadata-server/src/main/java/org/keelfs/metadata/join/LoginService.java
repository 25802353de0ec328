package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.security.MessageDigest;
import java.util.function.BooleanSupplier;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.metadata.users.LoginTransaction;
import org.keelfs.rpc.RpcException;
import org.keelfs.schema.LoginRow;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.LoginRequest;

/**
 * Logs users in and gives them their certificates and wallets, during one term. Every request needs
 * proof of the password or of the token, so a stolen certificate is of no use here. Thread-safe.
 */
public final class LoginService {
    private static final int PROOF_BYTES = 32;

    private final IssuedCertificates issued;
    private final BooleanSupplier ready;
    private final Clock clock;
    private final AuditLog audit;
    private final Runnable refuseRevoked;
    private final GuessDelays delays = new GuessDelays();

    /**
     * @param ready whether the database is known not to be an outdated copy; runs on the service's
     *     executor
     * @param refuseRevoked puts the revocations of the tables into effect
     */
    public LoginService(
            IssuedCertificates issued,
            BooleanSupplier ready,
            Clock clock,
            AuditLog audit,
            Runnable refuseRevoked) {
        this.refuseRevoked = refuseRevoked;
        this.issued = issued;
        this.ready = ready;
        this.clock = clock;
        this.audit = audit;
    }

    /**
     * @param from address of the caller
     */
    JoinReply login(JoinRequest request, String from) {
        String who = PeerIdentity.nameOfUser(request.getLogin().getName());
        try {
            if (!issued.read(_ -> ready.getAsBoolean())) {
                return JoinReply.newBuilder().setRetry(true).build();
            }
            LoginTransaction.LoggedIn user = commit(request, checkedHash(request, from));
            if (request.getLogin().getEndsLogins()) {
                refuseRevoked.run();
            }
            Runnable record =
                    () -> audit.onEvent(who, "login", purpose(request) + " from " + from, null);
            if (!request.getLogin().getNewProof().isEmpty()) {
                // Record now, because the change takes effect even if the certificate is refused.
                record.run();
                return admit(request, user).toBuilder().build();
            }
            JoinReply reply = admit(request, user);
            record.run();
            return reply;
        } catch (FsException | IOException e) {
            audit.onEvent(who, "login", "from " + from + ": " + e.getMessage(), Errno.EACCES);
            return JoinReply.newBuilder().setRefused(String.valueOf(e.getMessage())).build();
        } catch (RpcException _) {
            return JoinReply.newBuilder().setRetry(true).build();
        }
    }

    private static String purpose(JoinRequest request) {
        LoginRequest login = request.getLogin();
        if (login.getNewProof().isEmpty()) {
            return request.getClientKey().isEmpty() ? "reads the wallet" : "gets a certificate";
        }
        return login.getNewProof().equals(request.getProof())
                ? "changes the wallet"
                : "sets the password";
    }

    /**
     * Verifies the request's proof, and returns the stored hash that it matches. In a retried
     * password change, it is the new proof that matches.
     */
    private byte[] checkedHash(JoinRequest request, String from) {
        LoginRequest login = request.getLogin();
        LoginRow row = issued.read(tables -> tables.users().login(login.getName()));
        long waitMs = delays.begin(login.getName(), from, clock.nanoTime() / 1_000_000);
        if (waitMs > 0) {
            throw new FsException(
                    Errno.EACCES,
                    "too many wrong passwords: try again in %d s"
                            .formatted(Math.ceilDiv(waitMs, 1_000)));
        }
        byte[] stored = row == null ? new byte[PROOF_BYTES] : row.proofHash();
        // Accept the new proof only in a retry, because any other request with two proofs would be
        // two guesses.
        boolean repeated =
                row != null && login.getNewWallet().equals(ByteString.copyFrom(row.wallet()));
        boolean right =
                isProofOf(request.getProof(), stored)
                        || (repeated && isProofOf(login.getNewProof(), stored));
        if (row == null || !right || (row.tokenUntilMs() != 0 && row.tokenUntilMs() <= nowMs())) {
            delays.onWrong(from, clock.nanoTime() / 1_000_000);
            throw new FsException(
                    Errno.EACCES,
                    "wrong password, unknown user, or a token that is used or too old");
        }
        delays.onRight(login.getName(), from);
        return stored;
    }

    private static boolean isProofOf(ByteString proof, byte[] hash) {
        return proof.size() == PROOF_BYTES && MessageDigest.isEqual(Accounts.hashOf(proof), hash);
    }

    private LoginTransaction.LoggedIn commit(JoinRequest request, byte[] checked)
            throws IOException {
        int newProofBytes = request.getLogin().getNewProof().size();
        if (newProofBytes != 0 && newProofBytes != PROOF_BYTES) {
            throw new IOException("a proof has " + PROOF_BYTES + " bytes");
        }
        return issued.commit(new LoginTransaction(request.getLogin(), checked, nowMs()));
    }

    private JoinReply admit(JoinRequest request, LoginTransaction.LoggedIn user)
            throws IOException {
        CertificateAuthority authority = issued.authorityOrThrow();
        var reply =
                JoinReply.newBuilder()
                        .setAuthority(IssuedCertificates.encoded(authority.certificate()))
                        .setWallet(ByteString.copyFrom(user.wallet()))
                        .setOtherCopy(user.otherCopy());
        if (!request.getClientKey().isEmpty()) {
            if (!user.hasPassword()) {
                throw new IOException("the first login has to set a password");
            }
            reply.setClientCertificate(
                    IssuedCertificates.encoded(
                            authority.certify(
                                    user.holder(), request.getClientKey().toByteArray())));
        }
        return reply.build();
    }

    private long nowMs() {
        return clock.wallNs() / 1_000_000;
    }
}
