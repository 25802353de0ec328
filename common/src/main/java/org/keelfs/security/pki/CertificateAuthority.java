package org.keelfs.security.pki;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.bouncycastle.asn1.x500.RDN;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x500.style.IETFUtils;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralNamesBuilder;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.CertIOException;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/**
 * The cluster's certificate authority (CA), which issues and renews the certificates of all
 * processes and users. It uses EC P-256 and is stored in a directory.
 *
 * <pre>
 * ca.crt    the CA certificate, public
 * ca.key    its key (0600), needed only to issue certificates
 * NAME.crt  the last certificate that was issued for this name
 * NAME.key  its key (0600), unless the holder generated the key itself
 * </pre>
 */
public final class CertificateAuthority {
    /** Validity of a new CA. Replacing the CA requires new certificates for every process. */
    public static final Duration AUTHORITY_VALIDITY = Duration.ofDays(20 * 365);

    /** Default validity of certificates, which is shorter than that of the CA. */
    public static final Duration CERTIFICATE_VALIDITY = Duration.ofDays(5 * 365);

    /** Validity of certificates that renew themselves. */
    private static final Duration RENEWED_VALIDITY = Duration.ofDays(365);

    /** Validity of a login. A device that is not used for this long needs the password again. */
    private static final Duration USER_VALIDITY = Duration.ofDays(30);

    private static final String AUTHORITY = "ca";

    /** Pattern for certificate names, which are also used as file names. */
    private static final String NAMES = "[A-Za-z0-9][A-Za-z0-9._-]{0,63}";

    private static final int SERIAL_BITS = 127;

    private final Path directory;
    private final X509Certificate certificate;
    private final PrivateKey key;
    private final SecureRandom random = new SecureRandom();

    private CertificateAuthority(Path directory, X509Certificate certificate, PrivateKey key) {
        this.directory = directory;
        this.certificate = certificate;
        this.key = key;
    }

    /**
     * Returns the name of the cluster that a CA was created for, or an empty string if it has none.
     */
    public static String clusterOf(X509Certificate authority) {
        var subject = X500Name.getInstance(authority.getSubjectX500Principal().getEncoded());
        RDN[] units = subject.getRDNs(BCStyle.OU);
        return units.length == 0 ? "" : IETFUtils.valueToString(units[0].getFirst().getValue());
    }

    /** Returns whether the directory holds a CA. */
    public static boolean exists(Path directory) {
        return Files.exists(directory.resolve("ca.crt"))
                && Files.exists(directory.resolve("ca.key"));
    }

    /**
     * Creates a new CA, and the directory if necessary.
     *
     * @throws FileAlreadyExistsException if there is already a CA, which is never replaced
     */
    public static CertificateAuthority create(Path directory) throws IOException {
        return create(directory, "");
    }

    /**
     * Creates a new CA for a named cluster, and the directory if necessary.
     *
     * @param cluster letters, digits, dot, dash, underscore; empty for no name
     */
    public static CertificateAuthority create(Path directory, String cluster) throws IOException {
        // Check only for the certificate, because the key may be kept elsewhere.
        if (Files.exists(directory.resolve("ca.crt"))) {
            throw new FileAlreadyExistsException(
                    directory.resolve("ca.crt").toString(), null, "there is an authority already");
        }
        Files.createDirectories(directory);
        var named = new X500NameBuilder().addRDN(BCStyle.O, "Keelfs");
        if (!cluster.isEmpty()) {
            named.addRDN(BCStyle.OU, cluster);
        }
        named.addRDN(BCStyle.CN, "Keelfs CA " + Long.toHexString(new SecureRandom().nextLong()));
        var created =
                generate(directory, named.build(), Instant.now().minus(PeerIdentity.BACKDATED));
        created.save();
        return created;
    }

    /**
     * Creates a CA with a new key that {@link #replaces} another one. Nothing is written to the
     * directory until {@link #save}.
     */
    public static CertificateAuthority successor(Path directory, X509Certificate previous)
            throws IOException {
        Instant from = Instant.now().minus(PeerIdentity.BACKDATED);
        Instant earliest = previous.getNotBefore().toInstant().plusSeconds(1);
        return generate(
                directory,
                X500Name.getInstance(previous.getSubjectX500Principal().getEncoded()),
                from.isBefore(earliest) ? earliest : from);
    }

    /**
     * Returns whether one CA is a successor of the other in the same cluster. The subject contains
     * 64 random bits, and so identifies the cluster. This is not authentication, because anybody
     * can create a certificate with that subject.
     */
    public static boolean replaces(X509Certificate later, X509Certificate earlier) {
        return later.getSubjectX500Principal().equals(earlier.getSubjectX500Principal())
                && later.getNotBefore().toInstant().isAfter(earlier.getNotBefore().toInstant());
    }

    /**
     * Returns whether a certificate names this cluster's CA as its issuer, but was signed with a
     * different key.
     */
    public static boolean isOutdated(X509Certificate issued, X509Certificate authority) {
        if (!issued.getIssuerX500Principal().equals(authority.getSubjectX500Principal())) {
            return false;
        }
        try {
            issued.verify(authority.getPublicKey());
            return false;
        } catch (GeneralSecurityException _) {
            return true;
        }
    }

    /** What a certificate says about its holder. The signature is not checked. */
    public static PeerIdentity claimedHolder(X509Certificate issued) throws IOException {
        try {
            return PeerIdentity.of(issued);
        } catch (GeneralSecurityException e) {
            throw new IOException("a certificate names no holder", e);
        }
    }

    /**
     * Writes the key and then the certificate into the directory, overwriting those of a
     * predecessor.
     */
    public void save() throws IOException {
        write(directory, AUTHORITY, certificate, key);
    }

    /** Whether {@link #save} writes the certificate to this file. */
    public boolean isOwnFile(Path file) throws IOException {
        Path own = directory.resolve(AUTHORITY + ".crt");
        return Files.exists(own) && Files.exists(file) && Files.isSameFile(own, file);
    }

    private static CertificateAuthority generate(Path directory, X500Name subject, Instant from)
            throws IOException {
        try {
            KeyPair pair = KeyRequest.keyPair();
            var builder =
                    new JcaX509v3CertificateBuilder(
                            subject,
                            new BigInteger(SERIAL_BITS, new SecureRandom()),
                            Date.from(from),
                            Date.from(Instant.now().plus(AUTHORITY_VALIDITY)),
                            subject,
                            pair.getPublic());
            var extensions = new JcaX509ExtensionUtils();
            builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
            builder.addExtension(
                    Extension.keyUsage,
                    true,
                    new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
            builder.addExtension(
                    Extension.subjectKeyIdentifier,
                    false,
                    extensions.createSubjectKeyIdentifier(pair.getPublic()));
            X509Certificate certificate = sign(builder, pair.getPrivate());
            return new CertificateAuthority(directory, certificate, pair.getPrivate());
        } catch (GeneralSecurityException | OperatorCreationException | CertIOException e) {
            throw new IOException("cannot make a certificate authority: " + e.getMessage(), e);
        }
    }

    /**
     * Loads the CA from a directory.
     *
     * @throws IOException with a message that names the file and its problem
     */
    public static CertificateAuthority load(Path directory) throws IOException {
        return new CertificateAuthority(
                directory,
                TlsIdentity.readCertificate(directory.resolve("ca.crt")),
                TlsIdentity.readKey(directory.resolve("ca.key")));
    }

    /** Returns the CA's own certificate. */
    public X509Certificate certificate() {
        return certificate;
    }

    /**
     * Issues a certificate with the default validity; see {@link #issue(String, Role, List, List,
     * Instant, Instant)}.
     */
    public TlsIdentity issue(String name, Role role, List<String> hosts) throws IOException {
        return issue(name, role, hosts, List.of());
    }

    /**
     * Issues a certificate with the default validity for a client that may use only these volumes.
     * An empty list allows all volumes.
     */
    public TlsIdentity issue(String name, Role role, List<String> hosts, List<String> volumes)
            throws IOException {
        Instant now = Instant.now();
        Instant from = now.minus(PeerIdentity.BACKDATED);
        return issue(name, role, hosts, volumes, from, now.plus(CERTIFICATE_VALIDITY));
    }

    /**
     * Issues a certificate and writes NAME.crt and NAME.key. Older files of this name are replaced.
     *
     * @param name common name and file name: letters, digits, dot, dash, underscore
     * @param hosts names and addresses besides localhost and the loopback addresses
     * @param volumes that a client may use; empty: all
     * @param from first moment of the validity
     * @param to last moment
     */
    public TlsIdentity issue(
            String name,
            Role role,
            List<String> hosts,
            List<String> volumes,
            Instant from,
            Instant to)
            throws IOException {
        long issuedMs = from.plus(PeerIdentity.BACKDATED).toEpochMilli();
        return issue(name, role, alternativeNames(hosts, volumes, issuedMs), from, to);
    }

    /**
     * Issues a certificate with the default validity for a client of one volume, and writes
     * NAME.crt and NAME.key.
     *
     * @param setsQuotas see {@link PeerIdentity#setsQuotas}
     */
    public void issueForVolume(String name, String volume, boolean setsQuotas) throws IOException {
        Instant now = Instant.now();
        var names =
                new GeneralNamesBuilder()
                        .addNames(alternativeNames(List.of(), List.of(volume), now.toEpochMilli()));
        if (setsQuotas) {
            names.addName(uri(PeerIdentity.QUOTAS));
        }
        Instant from = now.minus(PeerIdentity.BACKDATED);
        var _ = issue(name, Role.CLIENT, names.build(), from, now.plus(CERTIFICATE_VALIDITY));
    }

    private TlsIdentity issue(String name, Role role, GeneralNames names, Instant from, Instant to)
            throws IOException {
        requireUsable(name);
        try {
            KeyPair pair = KeyRequest.keyPair();
            X509Certificate issued = certify(name, role, names, from, to, pair.getPublic());
            write(directory, name, issued, pair.getPrivate());
            return new TlsIdentity(certificate, issued, pair.getPrivate());
        } catch (GeneralSecurityException | OperatorCreationException | CertIOException e) {
            throw new IOException(
                    "cannot issue a certificate for " + name + ": " + e.getMessage(), e);
        }
    }

    /**
     * Signs a certificate for the key of another host. Writes no file. The certificate of an
     * administrator is valid for longer, because it does not renew itself.
     *
     * @param volumes that a client may use; empty: all
     * @param request {@link KeyRequest#encoded}
     * @throws IOException for a garbled request
     */
    public X509Certificate certify(
            String name, Role role, Collection<String> volumes, byte[] request) throws IOException {
        return certify(
                new PeerIdentity(
                        role, name, "", Instant.now().toEpochMilli(), new TreeSet<>(volumes)),
                request);
    }

    /**
     * Signs a certificate request for a holder that may have an account. The holder's fingerprint
     * is ignored.
     */
    public X509Certificate certify(PeerIdentity holder, byte[] request) throws IOException {
        return certify(holder, KeyRequest.publicKeyOf(request));
    }

    /** Signs a certificate for a public key that is already known to belong to the holder. */
    public X509Certificate certify(PeerIdentity holder, PublicKey publicKey) throws IOException {
        if (holder.role() != Role.PERSON) {
            requireUsable(holder.commonName());
        }
        var names =
                new ArrayList<>(
                        List.of(
                                alternativeNames(List.of(), holder.volumes(), holder.issuedMs())
                                        .getNames()));
        if (!holder.account().isEmpty()) {
            names.add(uri(PeerIdentity.nameOfAccount(holder.account())));
        }
        return certifyNow(
                holder.commonName(),
                holder.role(),
                new GeneralNames(names.toArray(GeneralName[]::new)),
                publicKey);
    }

    /** Stores a certificate as NAME.crt, unless that file already holds one from this CA. */
    public void keep(X509Certificate issued) throws IOException {
        String name = holderOf(issued).commonName();
        if (issued(name) == null) {
            PemFile.write(directory.resolve(name + ".crt"), issued);
        }
    }

    /** Returns the CA's private key as PKCS#8, for transfer to another metadata server. */
    public byte[] exportKey() {
        return key.getEncoded();
    }

    /**
     * Issues a copy of a certificate whose validity starts now. The key, permissions and issue time
     * stay the same, so the copy is useless without the key and is revoked whenever the original
     * is.
     *
     * @param old may have expired
     * @throws IOException if it is from another CA, or a later certificate has replaced it
     */
    public X509Certificate renew(X509Certificate old) throws IOException {
        PeerIdentity holder = holderOf(old);
        String name = holder.commonName();
        if (holder.role() == Role.PERSON) {
            // A user has a separate key on each device, so no certificate replaces another.
            return certifyNow(name, Role.PERSON, renewedNames(old, holder), old.getPublicKey());
        }
        requireUsable(name);
        X509Certificate last = issued(name);
        boolean sameKey = last == null || last.getPublicKey().equals(old.getPublicKey());
        if (last != null && !sameKey && holderOf(last).issuedMs() > holder.issuedMs()) {
            throw new IOException("a later certificate has replaced this one of '" + name + "'");
        }
        X509Certificate fresh =
                certifyNow(name, holder.role(), renewedNames(old, holder), old.getPublicKey());
        // A process on this host may use the file with its own key.
        if (sameKey) {
            PemFile.write(directory.resolve(name + ".crt"), fresh);
        }
        return fresh;
    }

    private static GeneralNames renewedNames(X509Certificate old, PeerIdentity holder)
            throws IOException {
        Set<GeneralName> names = new LinkedHashSet<>();
        byte[] present = old.getExtensionValue(Extension.subjectAlternativeName.getId());
        if (present != null) {
            var value = JcaX509ExtensionUtils.parseExtensionValue(present);
            names.addAll(List.of(GeneralNames.getInstance(value).getNames()));
        }
        names.add(uri(PeerIdentity.nameOfIssue(holder.issuedMs())));
        return new GeneralNames(names.toArray(GeneralName[]::new));
    }

    /**
     * Returns the holder of a certificate, which may have expired.
     *
     * @throws IOException if this CA did not issue it
     */
    public PeerIdentity holderOf(X509Certificate issued) throws IOException {
        try {
            issued.verify(certificate.getPublicKey());
            return PeerIdentity.of(issued);
        } catch (GeneralSecurityException e) {
            throw new IOException("a certificate was not issued by this cluster's authority", e);
        }
    }

    private X509Certificate certifyNow(
            String name, Role role, GeneralNames names, PublicKey publicKey) throws IOException {
        Instant now = Instant.now();
        Instant from = now.minus(PeerIdentity.BACKDATED);
        Duration validity =
                switch (role) {
                    case ADMIN -> CERTIFICATE_VALIDITY;
                    case PERSON -> USER_VALIDITY;
                    case CLIENT, NODE, METADATA -> RENEWED_VALIDITY;
                };
        try {
            return certify(name, role, names, from, now.plus(validity), publicKey);
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException(
                    "cannot issue a certificate for " + name + ": " + e.getMessage(), e);
        }
    }

    /** Whether the directory has a certificate of this name. */
    public boolean isIssued(String name) {
        return isUsable(name) && Files.exists(directory.resolve(name + ".crt"));
    }

    /**
     * Returns the last certificate with this name, or null if the directory has none or only an
     * outdated one.
     */
    public @Nullable X509Certificate issued(String name) throws IOException {
        if (!isIssued(name)) {
            return null;
        }
        X509Certificate last = TlsIdentity.readCertificate(directory.resolve(name + ".crt"));
        return isOutdated(last, certificate) ? null : last;
    }

    /** The names of all certificates in the directory. */
    public List<String> issuedNames() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(file -> file.endsWith(".crt"))
                    .map(file -> file.substring(0, file.length() - ".crt".length()))
                    .filter(CertificateAuthority::isUsable)
                    .toList();
        }
    }

    /**
     * Returns the base name followed by the lowest number, from 1, that gives a name which is
     * neither in the directory nor taken.
     */
    public String freeName(String base, Predicate<String> taken) {
        int number = 1;
        while (isIssued(base + number) || taken.test(base + number)) {
            number++;
        }
        return base + number;
    }

    /** The time at which the certificate of this name was last written. */
    public FileTime writtenAt(String name) throws IOException {
        return Files.getLastModifiedTime(directory.resolve(name + ".crt"));
    }

    /** Whether a certificate can have this name: letters, digits, '.', '-', '_', not 'ca'. */
    public static boolean isUsable(String name) {
        return name.matches(NAMES) && !name.equals(AUTHORITY);
    }

    private static void requireUsable(String name) throws IOException {
        if (!isUsable(name)) {
            throw new IOException(
                    "bad certificate name '"
                            + name
                            + "': letters, digits, '.', '-', '_', not 'ca'");
        }
    }

    private X509Certificate certify(
            String name,
            Role role,
            GeneralNames names,
            Instant from,
            Instant to,
            PublicKey publicKey)
            throws GeneralSecurityException, OperatorCreationException, CertIOException {
        var subject =
                new X500NameBuilder()
                        .addRDN(BCStyle.O, "Keelfs")
                        .addRDN(BCStyle.OU, role.name())
                        .addRDN(BCStyle.CN, name)
                        .build();
        var builder =
                new JcaX509v3CertificateBuilder(
                        X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded()),
                        new BigInteger(SERIAL_BITS, random),
                        Date.from(from),
                        Date.from(to),
                        subject,
                        publicKey);
        var extensions = new JcaX509ExtensionUtils();
        builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(false));
        builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature));
        builder.addExtension(
                Extension.extendedKeyUsage,
                false,
                new ExtendedKeyUsage(
                        role == Role.METADATA || role == Role.NODE
                                ? new KeyPurposeId[] {
                                    KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth
                                }
                                : new KeyPurposeId[] {KeyPurposeId.id_kp_clientAuth}));
        builder.addExtension(
                Extension.authorityKeyIdentifier,
                false,
                extensions.createAuthorityKeyIdentifier(certificate));
        var all = new LinkedHashSet<>(List.of(names.getNames()));
        if (role == Role.METADATA) {
            all.add(new GeneralName(GeneralName.dNSName, PeerIdentity.METADATA_DNS_NAME));
        }
        builder.addExtension(
                Extension.subjectAlternativeName,
                false,
                new GeneralNames(all.toArray(GeneralName[]::new)));
        return sign(builder, key);
    }

    private static GeneralNames alternativeNames(
            Collection<String> hosts, Collection<String> volumes, long issuedMs) {
        Set<String> all = new LinkedHashSet<>(List.of("localhost", "127.0.0.1", "::1"));
        all.addAll(hosts);
        List<GeneralName> names = new ArrayList<>();
        for (String host : all) {
            boolean address = IPAddress.isValid(host);
            names.add(new GeneralName(address ? GeneralName.iPAddress : GeneralName.dNSName, host));
        }
        for (String volume : volumes) {
            names.add(uri(PeerIdentity.nameOfVolume(volume)));
        }
        names.add(uri(PeerIdentity.nameOfIssue(issuedMs)));
        return new GeneralNames(names.toArray(GeneralName[]::new));
    }

    private static GeneralName uri(String name) {
        return new GeneralName(GeneralName.uniformResourceIdentifier, name);
    }

    private static X509Certificate sign(JcaX509v3CertificateBuilder builder, PrivateKey key)
            throws GeneralSecurityException, OperatorCreationException {
        var signer = new JcaContentSignerBuilder(KeyRequest.SIGNATURE).build(key);
        return new JcaX509CertificateConverter().getCertificate(builder.build(signer));
    }

    private static void write(
            Path directory, String name, X509Certificate certificate, PrivateKey key)
            throws IOException {
        // The key is written first: a certificate without its key would look complete.
        PemFile.write(directory.resolve(name + ".key"), key);
        PemFile.write(directory.resolve(name + ".crt"), certificate);
    }
}
