package org.keelfs.cli.session;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.MountTable.VolumeMount;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Name;

/**
 * A path that a user names: on a mount of this host, or else from the root of a volume. It need not
 * exist.
 *
 * @param names from the root of the volume
 * @param mount null for a path from the root of a volume
 */
public record VolumePath(List<Name> names, @Nullable VolumeMount mount) {
    /** Follows the symbolic links that lead to a mount, and none in it. */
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
        if (MountTable.volumeAt(at) instanceof VolumeMount mount) {
            return new VolumePath(
                    VolumeFiles.components(
                            mount.root().resolve(mount.point().relativize(at)).toString()),
                    mount);
        }
        List<Name> names = VolumeFiles.components(text);
        if (names.isEmpty() && !text.startsWith("/")) {
            throw new CliException(
                    ExitCode.USAGE,
                    text + " is not on a mount of Keelfs; the root of a volume is /");
        }
        return new VolumePath(names, null);
    }

    /** A path from the root of a volume, as text. */
    public static String text(List<Name> names) {
        return names.stream().map(Name::toString).collect(Collectors.joining("/", "/", ""));
    }

    /** Another path of this volume, in the form that the user has chosen. */
    public String show(List<Name> other) {
        String text = text(other);
        if (mount == null) {
            return text;
        }
        String root = mount.root().toString().replaceFirst("/$", "");
        return (text + "/").startsWith(root + "/")
                ? (mount.point() + text.substring(root.length())).replaceFirst("(?<=.)/$", "")
                : mount.volume() + ":" + text;
    }

    @Override
    public String toString() {
        return show(names);
    }
}
