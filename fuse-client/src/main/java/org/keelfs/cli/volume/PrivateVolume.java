package org.keelfs.cli.volume;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.LoginClient;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.Wallets;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.NewPrivateVolume;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/**
 * Implements the commands that manage a private volume, on behalf of the logged-in user. Such a
 * volume has no password: each member has a key slot at the metadata server, encrypted under a
 * secret in that member's wallet. The methods update the slots, the wallet and this device's files
 * in an order that survives an interruption.
 */
record PrivateVolume(LoginFiles files, AdminConnection server, String name)
        implements AutoCloseable {
    /**
     * How long to wait for mounts to adopt a new key. A live mount renews within a third of this
     * time.
     */
    private static final long MOUNTS_NS = TimeUnit.SECONDS.toNanos(60);

    /** Connects with the current user's login. */
    static PrivateVolume of(String name) throws IOException {
        LoginFiles files = LoginFiles.ofThisUser();
        return new PrivateVolume(files, AdminConnection.of(files), name);
    }

    /**
     * Creates the volume. The secret is stored on this device last, so that no file is ever written
     * under a secret that is missing from the wallet.
     */
    void create(int replicas, int chunkBytes, @Nullable Path passwordFile)
            throws IOException, InterruptedException {
        var client = new LoginClient(files.address());
        LoginClient.OpenWallet wallet = client.open(passwordFile);
        var secret = SlotSecret.random();
        var keys = PrivateKeys.random(name, System.currentTimeMillis());
        server.changeKeys(
                change().setCreate(
                                NewPrivateVolume.newBuilder()
                                        .setReplicas(replicas)
                                        .setChunkBytes(chunkBytes)
                                        .setSlot(secret.encrypt(keys))
                                        .setDigest(keys.digest())));
        try {
            keep(client, wallet, secret);
        } catch (IOException | CliException | FsException e) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "the key of '%s' was not saved (%s): remove the empty volume, and create it again"
                            .formatted(name, e.getMessage()));
        }
        files.seen(name).note(keys);
    }

    private void keep(LoginClient client, LoginClient.OpenWallet old, SlotSecret secret)
            throws IOException, InterruptedException {
        WalletValue wallet = Wallets.with(old.content(), name, secret.text());
        client.replace(old, old.secret(), wallet);
        files.keep(wallet);
    }

    private ChangeKeysRequest.Builder change() {
        return ChangeKeysRequest.newBuilder().setVolume(name);
    }

    /** Reads the current key state from the server. Throws unless the user is a member. */
    ReadKeysReply read() throws InterruptedException {
        ReadKeysReply reply = server.readKeys(name);
        if (reply.getErrno() != 0) {
            throw new FsException(Errno.of(reply.getErrno()), reply.getMessage());
        }
        return reply;
    }

    boolean isOwner(ReadKeysReply present) {
        return present.getOwner().equals(files.address().user());
    }

    /** Decrypts the user's keys. Returns null if this device has no secret that opens them. */
    @Nullable PrivateKeys tryOpen(ReadKeysReply present) throws IOException {
        SlotSecret secret = files.privateSecret(name);
        return secret == null ? null : secret.open(present.getSlot(), name);
    }

    private PrivateKeys open(ReadKeysReply present) throws IOException {
        PrivateKeys keys = tryOpen(present);
        if (keys == null) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "this device has no key of '%s': run `keelfs login`, or `keelfs user recover`"
                            .formatted(name));
        }
        files.seen(name).requireNoEarlierVolume(keys);
        return keys;
    }

    /** Begins a change by the owner. */
    SlotChange begin(ReadKeysReply present) throws IOException {
        PrivateKeys keys = open(present);
        if (!isOwner(present) || !keys.areOfOwner()) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "only its owner %s changes the members of '%s'"
                            .formatted(Printable.of(present.getOwner()), name));
        }
        return new SlotChange(
                present,
                Objects.requireNonNull(files.privateSecret(name)),
                keys,
                files.seen(name).generation(keys));
    }

    /** Sends a change, and reports any other users who lost their key slots through it. */
    void commit(SlotChange next) throws InterruptedException {
        server.changeKeys(change().setSet(next.request()));
        files.seen(name).note(next.next());
        if (!next.dropped().isEmpty()) {
            System.err.printf(
                    "%s, so these users are no members any more: %s. Run `keelfs volume grant` for those who should be.%n",
                    next.isRolledBack()
                            ? "the server had an older list of members"
                            : "your keys lack their secrets",
                    Printable.of(String.join(", ", next.dropped())));
        }
    }

    /**
     * Gives the owner a new secret and a new seed, and drops all other members. During the change
     * the wallet holds both secrets, so that a second run can find the key after an interruption.
     */
    void replaceSecret(@Nullable Path passwordFile) throws IOException, InterruptedException {
        ReadKeysReply present = read();
        var client = new LoginClient(files.address());
        LoginClient.OpenWallet wallet = client.open(passwordFile);
        SlotSecret unfinished =
                wallet.content().getSecretsList().stream()
                        .filter(each -> each.getVolume().equals(name))
                        .findAny()
                        .map(each -> SlotSecret.parse(each.getNextPassword()))
                        .orElse(null);
        if (unfinished != null && unfinished.open(present.getSlot(), name) != null) {
            keep(client, wallet, unfinished);
            wallet = client.open(wallet.secret());
        }
        var _ = begin(present);
        // Generate a fresh secret, because that of an earlier run may predate the current
        // password.
        var secret = SlotSecret.random();
        var both =
                Wallets.with(
                        wallet.content(),
                        name,
                        Objects.requireNonNull(files.privateSecret(name)).text())
                        .toBuilder();
        both.getSecretsBuilder(0).setNextPassword(secret.text());
        if (unfinished != null) {
            // The earlier run's request may still reach the server. Change the slot, so that it
            // fails.
            commit(begin(present));
            present = read();
        }
        client.replace(wallet, wallet.secret(), both.build());
        PrivateKeys keys = open(present);
        var change =
                new SlotChange(
                        present, secret, keys.forNewOwner(), files.seen(name).generation(keys));
        change.advance();
        commit(change);
        keep(client, client.open(wallet.secret()), secret);
    }

    /** Waits until no mount writes under an older key generation. */
    void awaitMounts() throws InterruptedException {
        long deadlineNs = System.nanoTime() + MOUNTS_NS;
        boolean said = false;
        for (List<String> behind;
                !(behind = read().getMountsBehindList()).isEmpty();
                Poll.pause(Poll.INTERVAL)) {
            String mounts = Printable.of(String.join(", ", behind));
            if (System.nanoTime() - deadlineNs > 0) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "the volume has a new key, but these mounts have not taken it: " + mounts);
            }
            if (!said) {
                System.err.println("waiting until these mounts use the new key: " + mounts);
                said = true;
            }
        }
    }

    /** Creates a key slot for an owner who has lost their secret, and returns the slot's secret. */
    SlotSecret offer(ReadKeysReply present) throws IOException, InterruptedException {
        var secret = SlotSecret.random();
        server.changeKeys(change().setOffer(secret.encrypt(open(present).forMember())));
        return secret;
    }

    /**
     * Adds the secret of a token to the user's wallet. An owner instead gets a new secret, which
     * the member who issued the token does not know.
     *
     * @param replaces whether to proceed even if this device knows another private volume of the
     *     same name
     */
    void accept(SlotSecret token, boolean replaces, @Nullable Path passwordFile)
            throws IOException, InterruptedException {
        ReadKeysReply present = read();
        boolean owns = isOwner(present);
        PrivateKeys keys = token.open(owns ? present.getOffer() : present.getSlot(), name);
        if (keys == null || !keys.digest().equals(present.getDigest())) {
            throw VolumeAccept.wrongToken();
        }
        VolumeAccept.requireNoOther(files, name, keys, replaces);
        var client = new LoginClient(files.address());
        LoginClient.OpenWallet wallet = client.open(passwordFile);
        SlotSecret had = Wallets.privateSecrets(wallet.content()).get(name);
        if (owns && had != null && had.open(present.getSlot(), name) != null) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "your wallet has the key of '%s' already: run `keelfs login`".formatted(name));
        }
        SlotSecret secret = owns ? SlotSecret.random() : token;
        keep(client, wallet, secret);
        files.seen(name).note(keys);
        System.err.printf(
                "your wallet has the key of the private volume %s, which %s owns%n",
                name, Printable.of(present.getOwner()));
        if (owns) {
            commit(
                    new SlotChange(
                            present,
                            secret,
                            keys.forNewOwner(),
                            files.seen(name).generation(keys)));
            System.err.println(
                    "grant each member anew before your next revocation; `keelfs volume members` lists them");
        }
    }

    @Override
    public void close() {
        server.close();
    }
}
