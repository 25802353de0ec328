package org.keelfs.join;

import java.net.InetSocketAddress;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.OneTimeSecret;

/**
 * An invitation to join a cluster, encoded as a single word for the command line. It consists of
 * {@code keelfs-} and the following bytes in base64url (RFC 4648).
 *
 * <pre>
 * offset size
 *      0    1  version of this format, 2
 *      1   32  SHA-256 of the certificate of the cluster's CA
 *     33   16  secret
 *     49    1  number of metadata servers
 *     50       for each: join port (2 bytes, big endian), length of the host (1), host (ASCII)
 * </pre>
 *
 * @param servers join ports of the metadata servers, unresolved; at least one
 * @param authority SHA-256 of the CA's certificate, lower-case hex
 * @param secret the secret, which can be used only once
 */
public record JoinToken(List<InetSocketAddress> servers, String authority, OneTimeSecret secret) {
    /** The command that takes a token. */
    public static final String COMMAND = "keelfs cluster join";

    private static final String PREFIX = "keelfs-";
    private static final byte VERSION = 2;
    private static final int AUTHORITY_BYTES = 32;
    private static final int HEAD_BYTES = 1 + AUTHORITY_BYTES + OneTimeSecret.BYTES + 1;

    /** Returns the token as a single word for the command line. */
    public String encoded() {
        int serverBytes =
                servers.stream().mapToInt(each -> 3 + each.getHostString().length()).sum();
        var bytes =
                ByteBuffer.allocate(HEAD_BYTES + serverBytes)
                        .put(VERSION)
                        .put(HexFormat.of().parseHex(authority))
                        .put(secret.bytes())
                        .put((byte) servers.size());
        for (InetSocketAddress server : servers) {
            byte[] host = server.getHostString().getBytes(StandardCharsets.US_ASCII);
            bytes.putShort((short) server.getPort()).put((byte) host.length).put(host);
        }
        return PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.array());
    }

    /** Parses an encoded token, which may follow its command. Throws EINVAL if it is incomplete. */
    public static JoinToken decode(String line) {
        String text = line.replace(COMMAND + " ", "");
        try {
            if (text.startsWith(PREFIX)) {
                var bytes =
                        ByteBuffer.wrap(
                                Base64.getUrlDecoder().decode(text.substring(PREFIX.length())));
                if (bytes.get() == VERSION) {
                    byte[] authority = new byte[AUTHORITY_BYTES];
                    byte[] secret = new byte[OneTimeSecret.BYTES];
                    bytes.get(authority).get(secret);
                    List<InetSocketAddress> servers = servers(bytes);
                    if (!servers.isEmpty() && !bytes.hasRemaining()) {
                        return new JoinToken(
                                servers,
                                HexFormat.of().formatHex(authority),
                                new OneTimeSecret(secret));
                    }
                }
            }
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            // The message below covers this case too.
        }
        throw new FsException(
                Errno.EINVAL, "this is not a complete token; `keelfs cluster invite` prints one");
    }

    private static List<InetSocketAddress> servers(ByteBuffer bytes) {
        List<InetSocketAddress> servers = new ArrayList<>();
        for (int left = Byte.toUnsignedInt(bytes.get()); left > 0; left--) {
            int port = Short.toUnsignedInt(bytes.getShort());
            byte[] host = new byte[Byte.toUnsignedInt(bytes.get())];
            bytes.get(host);
            servers.add(
                    InetSocketAddress.createUnresolved(
                            new String(host, StandardCharsets.US_ASCII), port));
        }
        return servers;
    }
}
