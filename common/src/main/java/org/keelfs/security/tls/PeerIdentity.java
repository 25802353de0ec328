package org.keelfs.security.tls;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;

/**
 * The identity of a certificate's holder, as stated in the certificate.
 *
 * @param role the organisational unit of the subject
 * @param commonName the common name of the subject
 * @param fingerprint SHA-256 of the encoded certificate, lower-case hex
 * @param issuedMs when the first certificate for this key was issued, in milliseconds since 1970. A
 *     renewal keeps this time, so a revocation also covers later renewals.
 * @param volumes names of the volumes that a client may use; empty for all
 * @param account random id of the row that holds the holder's permissions; without that row the
 *     holder has none. It is empty for a host that has the role root unless a row restricts it
 * @param setsQuotas whether a client may set quotas on the directories below the root of its
 *     volumes, as the controller of the CSI driver does
 */
public record PeerIdentity(
        Role role,
        String commonName,
        String fingerprint,
        long issuedMs,
        Set<String> volumes,
        String account,
        boolean setsQuotas) {
    /**
     * The DNS name in the certificates of all metadata servers, and in no others. Programs that do
     * not know roles, such as Prometheus, can tell such a server from a storage node only by it.
     */
    public static final String METADATA_DNS_NAME = "metadata.keelfs.internal";

    /** The subject alternative name that grants {@link #setsQuotas}. */
    public static final String QUOTAS = "keelfs:quotas";

    /**
     * New certificates are valid from this long before they are issued, because the clocks of a
     * cluster's hosts may differ.
     */
    public static final Duration BACKDATED = Duration.ofHours(1);

    /** Prefix of the subject alternative names that name volumes. */
    private static final String VOLUME = "keelfs:volume:";

    /** Prefix of the subject alternative name that holds {@link #issuedMs}. */
    private static final String ISSUED = "keelfs:issued:";

    /** Prefix of the subject alternative name that holds {@link #account}. */
    private static final String ACCOUNT = "keelfs:account:";

    /** Prefix of a user's common name. No other certificate can have a colon in its name. */
    private static final String PERSON = "user:";

    /** Number of the type uniformResourceIdentifier (RFC 5280, section 4.2.1.6). */
    private static final int URI = 6;

    /** A holder that sets no quotas, unless it is an administrator. */
    public PeerIdentity(
            Role role,
            String commonName,
            String fingerprint,
            long issuedMs,
            Set<String> volumes,
            String account) {
        this(role, commonName, fingerprint, issuedMs, volumes, account, false);
    }

    /** A holder without an account. */
    public PeerIdentity(
            Role role, String commonName, String fingerprint, long issuedMs, Set<String> volumes) {
        this(role, commonName, fingerprint, issuedMs, volumes, "");
    }

    /** Reads the identity from a certificate whose chain is verified already. */
    public static PeerIdentity of(X509Certificate certificate) throws CertificateException {
        String subject = certificate.getSubjectX500Principal().getName();
        String role = null;
        String commonName = null;
        try {
            for (var rdn : new LdapName(subject).getRdns()) {
                switch (rdn.getType().toUpperCase(Locale.ROOT)) {
                    case "OU" -> role = rdn.getValue().toString();
                    case "CN" -> commonName = rdn.getValue().toString();
                    default -> {}
                }
            }
        } catch (InvalidNameException e) {
            throw new CertificateException("unreadable subject " + subject, e);
        }
        if (role == null || commonName == null) {
            throw new CertificateException("subject without OU (the role) or CN: " + subject);
        }
        return new PeerIdentity(
                roleOf(role, subject),
                commonName,
                fingerprintOf(certificate),
                issuedMsOf(certificate),
                volumesOf(certificate),
                String.join("", namesAfter(ACCOUNT, certificate)),
                namesAfter(QUOTAS, certificate).contains(""));
    }

    /** The common name in the certificates of a user. */
    public static String nameOfUser(String user) {
        return PERSON + user;
    }

    /** Returns the user name, or an empty string if the holder is not a user. */
    public String user() {
        return role == Role.PERSON && commonName.startsWith(PERSON)
                ? commonName.substring(PERSON.length())
                : "";
    }

    /**
     * Returns the subject alternative name that binds a certificate to the row with its
     * permissions.
     */
    public static String nameOfAccount(String account) {
        return ACCOUNT + account;
    }

    /** The alternative name that lets a client use a volume. */
    public static String nameOfVolume(String volume) {
        return VOLUME + URLEncoder.encode(volume, StandardCharsets.UTF_8);
    }

    /** The alternative name that says when the first certificate of a key was issued. */
    public static String nameOfIssue(long issuedMs) {
        return ISSUED + issuedMs;
    }

    /**
     * Returns the issue time. A certificate created by another tool lacks this alternative name, so
     * the time is derived from the start of its validity.
     */
    private static long issuedMsOf(X509Certificate certificate) throws CertificateException {
        List<String> times = namesAfter(ISSUED, certificate);
        try {
            return times.isEmpty()
                    ? certificate.getNotBefore().getTime() + BACKDATED.toMillis()
                    : Long.parseLong(times.getFirst());
        } catch (NumberFormatException e) {
            throw new CertificateException("unreadable time of issue " + times, e);
        }
    }

    private static Set<String> volumesOf(X509Certificate certificate) throws CertificateException {
        Set<String> volumes = new TreeSet<>();
        for (String encoded : namesAfter(VOLUME, certificate)) {
            volumes.add(URLDecoder.decode(encoded, StandardCharsets.UTF_8));
        }
        return volumes;
    }

    /** Whether a certificate has the name {@link #METADATA_DNS_NAME}. */
    public static boolean hasMetadataDnsName(X509Certificate certificate)
            throws CertificateException {
        Collection<List<?>> names = certificate.getSubjectAlternativeNames();
        return names != null
                && names.stream().anyMatch(name -> name.get(1).equals(METADATA_DNS_NAME));
    }

    /** The alternative names that begin with a prefix, without the prefix. */
    private static List<String> namesAfter(String prefix, X509Certificate certificate)
            throws CertificateException {
        List<String> found = new ArrayList<>();
        Collection<List<?>> names = certificate.getSubjectAlternativeNames();
        for (List<?> name : names == null ? List.<List<?>>of() : names) {
            if (name.get(0).equals(URI) && name.get(1).toString().startsWith(prefix)) {
                found.add(name.get(1).toString().substring(prefix.length()));
            }
        }
        return found;
    }

    /**
     * SHA-256 of role, name and account, lower-case hex. Sessions and capabilities are bound to it.
     * The hash stays the same when the certificate is renewed.
     */
    public String subject() {
        return subjectOf(role, commonName, account);
    }

    /** The {@link #subject} of a holder. */
    public static String subjectOf(Role role, String commonName, String account) {
        String holder = role + "/" + commonName + (account.isEmpty() ? "" : "/" + account);
        return sha256(holder.getBytes(StandardCharsets.UTF_8));
    }

    /** Whether a client may use this volume. */
    public boolean mayUse(String volume) {
        return volumes.isEmpty() || volumes.contains(volume);
    }

    private static Role roleOf(String name, String subject) throws CertificateException {
        for (Role role : Role.values()) {
            if (role.name().equalsIgnoreCase(name)) {
                return role;
            }
        }
        throw new CertificateException("no such role in subject " + subject);
    }

    /** SHA-256 of the encoded certificate, lower-case hex. */
    public static String fingerprintOf(X509Certificate certificate) {
        try {
            return sha256(certificate.getEncoded());
        } catch (CertificateEncodingException e) {
            throw new IllegalStateException("a certificate that was read has an encoding", e);
        }
    }

    private static String sha256(byte[] bytes) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
