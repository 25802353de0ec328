package org.keelfs.join;

import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;

/**
 * Everything that a user needs to log in, as a single word: the user name, a colon, and a {@link
 * JoinToken}. The token's secret replaces the password until the user has set one. If the secret is
 * all zeros, the token is merely an address.
 */
public record LoginToken(String user, JoinToken cluster) {
    /** Names of users and groups, as useradd(8) takes them. */
    public static final String NAMES = "[a-z_][a-z0-9_.-]{0,31}";

    /** A token with the join ports of these servers. */
    public static LoginToken of(
            String user, List<MetadataMember> members, String authority, OneTimeSecret secret) {
        List<InetSocketAddress> servers =
                members.stream()
                        .map(
                                each ->
                                        InetSocketAddress.createUnresolved(
                                                each.getHost(), each.getJoinPort()))
                        .toList();
        return new LoginToken(user, new JoinToken(servers, authority, secret));
    }

    /**
     * The first token of a user.
     *
     * @param host replaces the address of a single server, which may listen on all addresses
     */
    public static LoginToken of(
            String user, ChangePeopleReply reply, String host, OneTimeSecret secret) {
        List<MetadataMember> members =
                reply.getMembersList().stream()
                        .map(
                                each ->
                                        each.getHost().matches("[0.:]+")
                                                ? each.toBuilder().setHost(host).build()
                                                : each)
                        .toList();
        return of(user, members, reply.getAuthority(), secret);
    }

    /** Parses an encoded token. Throws EINVAL if it is incomplete. */
    public static LoginToken decode(String text) {
        int colon = text.indexOf(':');
        try {
            if (colon > 0 && text.substring(0, colon).matches(NAMES)) {
                return new LoginToken(
                        text.substring(0, colon), JoinToken.decode(text.substring(colon + 1)));
            }
        } catch (FsException e) {
            // The message below covers this case too.
        }
        throw new FsException(
                Errno.EINVAL, "this is not a complete token; `keelfs user add` prints one");
    }

    public String encoded() {
        return user + ":" + cluster.encoded();
    }

    public boolean hasSecret() {
        return !Arrays.equals(cluster.secret().bytes(), new byte[OneTimeSecret.BYTES]);
    }

    /** This token without its secret. */
    public LoginToken address() {
        return new LoginToken(
                user,
                new JoinToken(
                        cluster.servers(),
                        cluster.authority(),
                        new OneTimeSecret(new byte[OneTimeSecret.BYTES])));
    }
}
