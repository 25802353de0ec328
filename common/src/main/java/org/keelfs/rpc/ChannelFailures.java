package org.keelfs.rpc;

import io.netty.channel.ConnectTimeoutException;
import io.netty.handler.codec.DecoderException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.nio.channels.ClosedChannelException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateNotYetValidException;
import java.util.Locale;
import javax.net.ssl.SSLException;
import org.keelfs.wire.GarbledFrameException;

/** Classifies the exceptions of a Netty channel and turns them into one-line messages for users. */
final class ChannelFailures {
    /** The reason given when the peer closed the connection without an error message. */
    static final String CLOSED = "connection closed";

    private ChannelFailures() {}

    /**
     * Returns whether the reason means only that the peer disconnected. This includes a reset,
     * which TCP sends if a closed socket had unread bytes or receives more.
     */
    static boolean isDeparture(String reason) {
        String text = reason.toLowerCase(Locale.ROOT);
        return text.equals(CLOSED)
                || text.startsWith("connection reset")
                || text.equals("broken pipe");
    }

    static Throwable rootOf(Throwable failure) {
        Throwable t = failure;
        while (t instanceof DecoderException && t.getCause() != null) {
            t = t.getCause();
        }
        return t;
    }

    /**
     * Returns whether one side rejected the other's certificate, in which case a retry will not
     * help. This excludes a connection that broke during the TLS handshake, and a certificate that
     * is not valid yet because a clock is behind.
     */
    static boolean isAboutCertificates(Throwable failure) {
        Throwable root = rootOf(failure);
        if (!(root instanceof SSLException) || isNotValidYet(root)) {
            return false;
        }
        for (Throwable t = root; t != null; t = t.getCause()) {
            if (t instanceof CertPathValidatorException || t instanceof CertificateException) {
                return true;
            }
        }
        String message = String.valueOf(root.getMessage()).toLowerCase(Locale.ROOT);
        return message.contains("alert") || message.contains("certificate");
    }

    private static boolean isNotValidYet(Throwable failure) {
        for (Throwable t = failure; t != null; t = t.getCause()) {
            if (t instanceof CertificateNotYetValidException) {
                return true;
            }
        }
        return false;
    }

    static String describe(Throwable failure) {
        Throwable root = rootOf(failure);
        for (Throwable t = root; t != null; t = t.getCause()) {
            if (t instanceof CertPathValidatorException || t instanceof CertificateException) {
                return deepest(t);
            }
        }
        return switch (root) {
            case ClosedChannelException _ -> CLOSED;
            case ConnectTimeoutException _ -> "no response to an attempt to connect";
            case NoRouteToHostException _ -> "no route to host";
            case ConnectException e when isUnreachable(e) -> "network is unreachable";
            case ConnectException _ -> "connection refused";
            case SSLException e -> "TLS: " + readable(String.valueOf(e.getMessage()));
            case GarbledFrameException e -> "nonsense received: " + e.getMessage();
            case IOException e -> withoutCall(String.valueOf(e.getMessage()));
            default -> root.toString();
        };
    }

    /**
     * Removes the system call from a Netty message such as "recvAddress(..) failed with
     * error(-104): Connection reset by peer".
     */
    private static String withoutCall(String message) {
        int end = message.indexOf("): ");
        return end >= 0 && message.contains("(..) failed")
                ? message.substring(end + "): ".length()).toLowerCase(Locale.ROOT)
                : message;
    }

    private static boolean isUnreachable(ConnectException failure) {
        return String.valueOf(failure.getMessage()).contains("unreachable");
    }

    /**
     * Extracts the reason from a BoringSSL message such as "error:100000c0:SSL
     * routines:OPENSSL_internal:PEER_DID_NOT_RETURN_A_CERTIFICATE".
     */
    private static String readable(String message) {
        int reason = message.lastIndexOf(':') + 1;
        return message.startsWith("error:")
                ? message.substring(reason).replace('_', ' ').toLowerCase(Locale.ROOT)
                : message;
    }

    private static String deepest(Throwable failure) {
        Throwable t = failure;
        while (t.getCause() != null) {
            t = t.getCause();
        }
        boolean isForeign = String.valueOf(t.getMessage()).contains("trust anchors");
        return "certificate: "
                + t.getMessage()
                + (isForeign
                        ? " (it is of another cluster, or one side must join again under a new authority)"
                        : "");
    }
}
