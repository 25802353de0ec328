package org.keelfs.it.system.cluster;

import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.base.FileTrees;
import org.keelfs.crypto.GeneratedPassword;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;

/** The directory of a simulated cluster, laid out as {@code scripts/up} does it. */
public final class ClusterFiles {
    static final int SERVERS_MAX = 5;
    static final int NODES_MAX = 7;

    /** XDG_CONFIG_HOME, where a login keeps its files, in the scratch directory. */
    public static final String HOME = "run/home";

    private static final String PASSWORD = "volume.pass";

    private final Path template;
    private final Path directory;

    /**
     * Issues the certificates and the volume's password, which all runs of this JVM share. They
     * come from a simulation with a fixed seed, and so are the same in every JVM.
     *
     * @param scratch an empty directory
     */
    public ClusterFiles(Path scratch) {
        this.template = scratch.resolve("template");
        this.directory = scratch.resolve("run");
        new SeededScheduler(0).run(this::issueCertificates);
    }

    private void issueCertificates() {
        // The certificates must be valid on a host whose clock is late.
        SeededScheduler.process().host().stepWallClock(-86_400 * S);
        Thread.yield();
        try {
            var authority = CertificateAuthority.create(template.resolve("pki"));
            authority.issue("admin", Role.ADMIN, List.of());
            authority.issue("client", Role.CLIENT, List.of());
            for (int i = 1; i <= NODES_MAX; i++) {
                authority.issue("node" + i, Role.NODE, List.of());
                authority.issue("metadata" + i, Role.METADATA, List.of());
                authority.issue("mount" + i, Role.CLIENT, List.of());
            }
            Path password = Files.createDirectory(template.resolve("secret")).resolve(PASSWORD);
            Files.writeString(password, GeneratedPassword.random() + "\n");
            Files.setPosixFilePermissions(password, PosixFilePermissions.fromString("rw-------"));
            Files.createDirectory(template.resolve("conf"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Replaces the files of the last run with those of a new cluster. */
    public void reset() throws IOException {
        FileTrees.delete(directory);
        for (Path file : FileTrees.list(template)) {
            Files.copy(file, directory.resolve(template.relativize(file)));
        }
    }

    /** The directory that commands get with {@code --dir}. */
    public Path directory() {
        return directory;
    }

    /** The data directory of a server, or the state directory of a mount. */
    public Path data(String name) {
        return directory.resolve("data").resolve(name);
    }

    public Path password() {
        return directory.resolve("secret").resolve(PASSWORD);
    }

    /** Writes the configuration of a process, with the certificate of its name. */
    Path configure(String name, Map<String, String> settings) {
        var all = new TreeMap<>(settings);
        all.putIfAbsent("ca", directory.resolve("pki/ca.crt").toString());
        all.putIfAbsent("cert", directory.resolve("pki/" + name + ".crt").toString());
        all.putIfAbsent("key", directory.resolve("pki/" + name + ".key").toString());
        var text = new StringBuilder();
        all.forEach((key, value) -> text.append(key + ": \"" + value + "\"\n"));
        return write("conf/" + name + ".yaml", text.toString());
    }

    /** Writes a file, given by its path in the cluster's directory. */
    public Path write(String path, String text) {
        try {
            return Files.writeString(directory.resolve(path), text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
