package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.RevokeTransaction;
import org.keelfs.schema.LoginRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.LoginRequest;

/**
 * Records a login, and the new password and wallet that it may carry. Fails with EACCES for a
 * disabled user.
 *
 * @param checked the hash against which the caller's proof was verified
 * @param nowMs milliseconds since 1970
 */
public record LoginTransaction(LoginRequest request, byte[] checked, long nowMs)
        implements Transaction<LoginTransaction.LoggedIn> {
    /** Maximum number of valid recovery codes per user. Each password reset can add one. */
    private static final int COPIES_MAX = 8;

    /**
     * @param holder the identity for the user's certificate
     * @param hasPassword false if the user logged in with a token and has not set a password yet
     * @param otherCopy the recovery copy that the user requested, or empty
     */
    public record LoggedIn(
            PeerIdentity holder, byte[] wallet, boolean hasPassword, ByteString otherCopy) {}

    @Override
    public LoggedIn apply(Tables tables) {
        String name = request.getName();
        UserRow user = tables.users().user(name);
        LoginRow login = tables.users().login(name);
        if (user == null || login == null || !Arrays.equals(login.proofHash(), checked)) {
            throw new FsException(Errno.EACCES, "the password has changed meanwhile");
        }
        if (new Accounts(tables).isDisabled(user)) {
            throw new FsException(Errno.EACCES, "the user '" + name + "' is disabled");
        }
        long issuedMs = Math.max(nowMs, user.enabledMs());
        if (request.getEndsLogins()) {
            issuedMs = endLogins(tables, user, Math.max(issuedMs, login.issuedMs()));
        }
        LoginRow next = changed(login, Math.max(issuedMs, login.issuedMs()));
        tables.users().putLogin(name, next);
        var holder =
                new PeerIdentity(
                        Role.PERSON,
                        PeerIdentity.nameOfUser(name),
                        "",
                        issuedMs,
                        Set.of(),
                        user.account());
        return new LoggedIn(
                holder,
                next.wallet(),
                next.tokenUntilMs() == 0,
                next.copies().getOrDefault(request.getOtherCopy(), ByteString.EMPTY));
    }

    /**
     * Revokes the user's logins, and returns the issue time for the next certificate. Users may
     * fill only half of the revocation table; the rest is reserved for administrators.
     */
    private static long endLogins(Tables tables, UserRow user, long untilMs) {
        String name = PeerIdentity.nameOfUser(user.name());
        FsException.require(
                new Accounts(tables).revokedUntilMs(name) >= 0
                        || tables.revocations().size() < MessageLimits.REVOCATIONS_MAX / 2,
                Errno.ENOSPC,
                "too many names are revoked: add --keep-logins, or let an administrator reset your password");
        var _ = new RevokeTransaction(name, untilMs).apply(tables);
        tables.users().putUser(user.withEnabledMs(untilMs + 1));
        return untilMs + 1;
    }

    private LoginRow changed(LoginRow login, long issuedMs) {
        byte[] wallet = request.getNewWallet().toByteArray();
        if (request.getNewProof().isEmpty()) {
            return new LoginRow(
                    login.proofHash(),
                    login.wallet(),
                    login.tokenUntilMs(),
                    issuedMs,
                    login.copies());
        }
        // A repeated request finds its own wallet.
        if (!Arrays.equals(login.wallet(), request.getOldWallet().toByteArray())
                && !Arrays.equals(login.wallet(), wallet)) {
            throw new FsException(
                    Errno.EACCES, "the wallet has changed meanwhile: run the command again");
        }
        return new LoginRow(
                Accounts.hashOf(request.getNewProof()), wallet, 0, issuedMs, changedCopies(login));
    }

    private SequencedMap<ByteString, ByteString> changedCopies(LoginRow login) {
        var copies = new LinkedHashMap<>(login.copies());

        if (request.hasNewCopy()) {
            copies.putLast(request.getNewCopy().getId(), request.getNewCopy().getWallet());
        }
        if (copies.size() > COPIES_MAX) {
            var _ = copies.pollFirstEntry();
        }
        return copies;
    }
}
