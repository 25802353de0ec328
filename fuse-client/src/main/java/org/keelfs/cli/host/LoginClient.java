package org.keelfs.cli.host;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.SecretText;
import org.keelfs.crypto.LoginSecret;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinToken;
import org.keelfs.join.LoginToken;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.LoginRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RecoveryCopy;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/**
 * Makes a user's requests to the join port of the metadata servers: logging in, and reading or
 * replacing the wallet, which holds the user's volume secrets. The wallet is encrypted and
 * decrypted here, so that only proofs of a secret and the encrypted wallet leave this process.
 *
 * @param token identifies the user and the cluster
 */
public record LoginClient(LoginToken token) {
    /**
     * A wallet as fetched from the server, with the secret that decrypted it and the CA certificate
     * of its cluster.
     */
    public record OpenWallet(
            LoginSecret secret,
            ByteString encrypted,
            WalletValue content,
            X509Certificate authority) {}

    /** Derives the login secret from the user's password. */
    public LoginSecret secretOf(byte[] password) {
        return LoginSecret.ofPassword(password, token.cluster().authority(), token.user());
    }

    /** Fetches and decrypts the user's wallet. */
    public OpenWallet open(LoginSecret password) throws IOException, InterruptedException {
        JoinReply reply = ask(request(password)).reply();
        ByteString encrypted = reply.getWallet();
        return new OpenWallet(
                password,
                encrypted,
                decrypt(password, encrypted),
                JoinClient.certificate(reply.getAuthority()));
    }

    /** Prompts for the user's password or reads it from a file, and fetches the wallet. */
    public OpenWallet open(@Nullable Path passwordFile) throws IOException, InterruptedException {
        return unlock(SecretInput.read(passwordFile, "password of " + token.user()), this::open);
    }

    private interface Attempt {
        OpenWallet with(LoginSecret password) throws IOException, InterruptedException;
    }

    /** Tries the {@link SecretText#readings} of a password until the server accepts one. */
    private OpenWallet unlock(SecretText password, Attempt attempt)
            throws IOException, InterruptedException {
        Iterator<byte[]> readings = password.readings().iterator();
        while (true) {
            try {
                return attempt.with(secretOf(readings.next()));
            } catch (CliException e) {
                if (e.code() != ExitCode.REFUSED || !readings.hasNext()) {
                    throw e;
                }
            }
        }
    }

    /**
     * Fetches the initial wallet, which an administrator created together with the user's token.
     */
    public OpenWallet openWithToken() throws IOException, InterruptedException {
        var secret = new LoginSecret(token.cluster().secret());
        JoinReply reply = ask(request(secret)).reply();
        ByteString encrypted = reply.getWallet();
        return new OpenWallet(
                secret,
                encrypted,
                encrypted.isEmpty() ? WalletValue.getDefaultInstance() : decrypt(secret, encrypted),
                JoinClient.certificate(reply.getAuthority()));
    }

    /** Fetches the secrets that a recovery code unlocks. Throws if there are none. */
    public WalletValue recovered(OpenWallet present, OneTimeSecret code)
            throws IOException, InterruptedException {
        var asking = request(present.secret());
        asking.getLoginBuilder().setOtherCopy(ByteString.copyFrom(code.proof()));
        ByteString copy = ask(asking).reply().getOtherCopy();
        if (copy.isEmpty()) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "this recovery code is wrong, or its wallet had no private volume");
        }
        return WalletValue.parseFrom(code.decrypt(copy.toByteArray()));
    }

    /**
     * Replaces the user's wallet, and changes the password to the one that {@code next} was derived
     * from.
     */
    public void replace(OpenWallet old, LoginSecret next, WalletValue content)
            throws IOException, InterruptedException {
        var _ = ask(request(old.secret()).mergeLogin(change(old, next, content)));
    }

    /**
     * Replaces the user's wallet and password, and revokes all of the user's logins. This device
     * gets a new login.
     */
    public void replaceAndLogIn(
            OpenWallet old, LoginSecret next, WalletValue content, LoginFiles files)
            throws IOException, InterruptedException {
        var _ =
                logIn(
                        request(old.secret())
                                .mergeLogin(
                                        change(old, next, content).toBuilder()
                                                .setEndsLogins(true)
                                                .build()),
                        next,
                        files);
    }

    /** Logs in with the user's password, and returns the wallet. */
    public OpenWallet logIn(SecretText password, LoginFiles files)
            throws IOException, InterruptedException {
        return unlock(password, secret -> logIn(request(secret), secret, files));
    }

    /** Sets the user's first password, and logs in. */
    public void logIn(
            OpenWallet ofToken, LoginSecret password, WalletValue content, LoginFiles files)
            throws IOException, InterruptedException {
        var _ =
                logIn(
                        request(ofToken.secret()).mergeLogin(change(ofToken, password, content)),
                        password,
                        files);
    }

    private OpenWallet logIn(JoinRequest.Builder request, LoginSecret password, LoginFiles files)
            throws IOException, InterruptedException {
        KeyRequest key = KeyRequest.create();
        JoinClient.Admitted admitted =
                ask(request.setClientKey(ByteString.copyFrom(key.encoded())));
        JoinReply reply = admitted.reply();
        var identity =
                new TlsIdentity(
                        JoinClient.certificate(reply.getAuthority()),
                        JoinClient.certificate(reply.getClientCertificate()),
                        key.key());
        WalletValue wallet = decrypt(password, reply.getWallet());
        files.keep(address(reply.getGroup()), admitted, identity, wallet);

        return new OpenWallet(password, reply.getWallet(), wallet, identity.authority());
    }

    /**
     * Returns the address to save for the next login. It uses the current member list, because
     * servers may have joined since the token was created.
     */
    private LoginToken address(FindLeaderReply group) {
        List<MetadataMember> open =
                group.getMembersList().stream().filter(each -> each.getJoinPort() != 0).toList();
        JoinToken cluster = token.cluster();
        return (open.size() > 1
                        ? LoginToken.of(token.user(), open, cluster.authority(), cluster.secret())
                        : token)
                .address();
    }

    private JoinRequest.Builder request(LoginSecret secret) {
        return JoinRequest.newBuilder()
                .setProof(ByteString.copyFrom(secret.proof()))
                .setLogin(LoginRequest.newBuilder().setName(token.user()));
    }

    private static LoginRequest change(OpenWallet old, LoginSecret next, WalletValue content) {
        byte[] wallet = next.encrypt(content.toByteArray());
        if (wallet.length > MessageLimits.WALLET_BYTES_MAX) {
            throw new CliException(ExitCode.FAILURE, "the wallet is full");
        }
        var change = LoginRequest.newBuilder();
        RecoveryCopy copy = Wallets.copyOf(content);
        if (copy != null) {
            change.setNewCopy(copy);
        }
        return change.setNewProof(ByteString.copyFrom(next.proof()))
                .setOldWallet(old.encrypted())
                .setNewWallet(ByteString.copyFrom(wallet))
                .build();
    }

    private JoinClient.Admitted ask(JoinRequest.Builder request)
            throws IOException, InterruptedException {
        return new JoinClient(token.cluster()).ask(request.build());
    }

    private static WalletValue decrypt(LoginSecret secret, ByteString wallet) throws IOException {
        return WalletValue.parseFrom(secret.decrypt(wallet.toByteArray()));
    }
}
