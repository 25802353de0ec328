package org.keelfs.cli.session;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditTexts;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.MountTable.VolumeMount;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.model.Name;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;

/**
 * A path given on the command line, either through a mount of this host or relative to the root of
 * a volume. It need not exist.
 *
 * @param names the path components, starting at the root of the volume
 * @param mount the mount that contains the path, or null if the path was given relative to the root
 *     of a volume
 */
public record VolumePath(List<Name> names, @Nullable VolumeMount mount) {
    /** The help text of an argument of {@link VolumeSession.Options#locate}. */
    public static final String HELP = "Path in the volume, or absolute path on a mount";

    /** Parses a path. Symbolic links are followed on the way to a mount, but not inside it. */
    public static VolumePath parse(String text) throws IOException {
        if (text.isEmpty()) {
            throw new CliException(ExitCode.USAGE, "the path is empty");
        }
        Path at = Path.of("/");
        for (Path part : Path.of(text).toAbsolutePath()) {
            boolean isMounted = MountTable.volumeAt(at) != null;
            at = at.resolve(part).normalize();
            if (!isMounted && Files.isSymbolicLink(at) && Files.exists(at)) {
                at = at.toRealPath();
            }
        }
        if (onMount(at) instanceof VolumePath mounted) {
            return mounted;
        }
        List<Name> names = VolumeFiles.components(text);
        if (names.isEmpty() && !text.startsWith("/")) {
            throw new CliException(
                    ExitCode.USAGE,
                    text + " is not on a mount of Keelfs; the root of a volume is /");
        }
        return new VolumePath(names, null);
    }

    /**
     * Returns the path if the text is absolute, contains no "..", and lies on a mount, and null
     * otherwise. It does not access any mount, because a mount may hang.
     */
    public static @Nullable VolumePath onMount(String text) throws IOException {
        return text.startsWith("/") && !(text + "/").contains("/../")
                ? onMount(Path.of(text).normalize())
                : null;
    }

    private static @Nullable VolumePath onMount(Path path) throws IOException {
        return MountTable.volumeAt(path) instanceof VolumeMount mount
                ? new VolumePath(
                        VolumeFiles.components(
                                mount.root().resolve(mount.point().relativize(path)).toString()),
                        mount)
                : null;
    }

    /**
     * Warns if a text that is being interpreted as a path in the volume also looks like a path on a
     * mount, where it would mean something else.
     */
    public static void warnIfOnMount(String text) throws IOException {
        VolumePath local =
                onMount(
                        (text + "/").startsWith("./")
                                ? Path.of(text).toAbsolutePath().toString()
                                : text);
        if (local != null && !local.names.equals(VolumeFiles.components(text))) {
            System.err.println(
                    Printable.of(
                            "keelfs: warning: %s is taken from the root of the volume; on the mount it would mean %s"
                                    .formatted(text, text(local.names))));
        }
    }

    /**
     * Returns the volume of the mount or, if the path is not on a mount, the named volume.
     *
     * @param named the value of {@code --volume}
     * @throws CliException if the two differ
     */
    public @Nullable String volume(@Nullable String named) {
        if (mount != null && named != null && !named.equals(mount.volume())) {
            throw new CliException(
                    ExitCode.USAGE,
                    "%s is on a mount of the volume %s, not of %s"
                            .formatted(this, mount.volume(), named));
        }
        return mount == null ? named : mount.volume();
    }

    /**
     * Rejects a mount of another cluster, which may have a volume and a path with the same names.
     *
     * @param ca the CA certificate of the cluster that the command uses
     */
    public void requireCluster(Path ca) throws IOException {
        if (mount == null) {
            return;
        }
        String cluster;
        try {
            cluster = MountQuestions.ask(mount.point(), MountInspector.CLUSTER);
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT) {
                throw new CliException(
                        ExitCode.NOT_FOUND,
                        "the directory of the mount at %s is no longer %s: give the path in the volume"
                                .formatted(mount.point(), mount.root()));
            }
            throw new CliException(
                    ExitCode.USAGE,
                    "the mount at %s does not name its cluster: give --volume %s and the path %s"
                            .formatted(mount.point(), mount.volume(), text(names)));
        }
        if (!cluster.equals(PeerIdentity.fingerprintOf(TlsIdentity.readCertificate(ca)))) {
            throw new CliException(
                    ExitCode.USAGE,
                    mount.point() + " is a mount of another cluster: give its --dir or --config");
        }
    }

    /** A path from the root of a volume, as text. */
    public static String text(List<Name> names) {
        return names.stream().map(Name::toString).collect(Collectors.joining("/", "/", ""));
    }

    /** A path from the root of a volume, with escapes that tell any two paths apart. */
    public static String escaped(List<Name> names) {
        return names.stream()
                .map(name -> AuditTexts.name(name.bytes()))
                .collect(Collectors.joining("/", "/", ""));
    }

    /** Formats another path of this volume in the same form as the user gave this one. */
    public String show(List<Name> other) {
        return show(other, VolumePath::text);
    }

    /** Formats another path like {@link #show(List)}, with its names {@link #escaped}. */
    public String showEscaped(List<Name> other) {
        return show(other, VolumePath::escaped);
    }

    private String show(List<Name> other, Function<List<Name>, String> format) {
        String text = format.apply(other);
        if (mount == null) {
            return text;
        }
        String root =
                format.apply(VolumeFiles.components(mount.root().toString()))
                        .replaceFirst("/$", "");
        return (text + "/").startsWith(root + "/")
                ? (mount.point() + text.substring(root.length())).replaceFirst("(?<=.)/$", "")
                : mount.volume() + ":" + text;
    }

    @Override
    public String toString() {
        return show(names);
    }
}
