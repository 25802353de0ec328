package org.keelfs.fuse.kernel;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A line of proc_pid_mountinfo(5).
 *
 * @param root the directory of the file system that the mount shows
 * @param peerGroups its field {@code shared:N}, if it has one
 */
public record ListedMount(
        String id, String root, String point, List<String> peerGroups, MountPoint.Mounted mounted) {
    private static final int OPTIONAL_FIELDS_AT = 6;

    /** The mounts that a process sees. Of several on one directory, the topmost is the last. */
    public static List<ListedMount> of(String process) throws IOException {
        Path file = Path.of("/proc", process, "mountinfo");
        // A name need not be UTF-8, and may contain a carriage return.
        return Stream.of(Files.readString(file, StandardCharsets.ISO_8859_1).split("\n", -1))
                .filter(line -> !line.isEmpty())
                .map(ListedMount::parse)
                .toList();
    }

    /** The mount on which this real path lies. In a chroot, there may be none. */
    public static Optional<ListedMount> covering(Path path) throws IOException {
        return of("self").stream()
                .filter(mount -> (path + "/").startsWith(mount.point.replaceFirst("/?$", "/")))
                .reduce((one, later) -> one.point.length() > later.point.length() ? one : later);
    }

    public static ListedMount parse(String line) {
        List<String> fields = List.of(line.split(" ", -1));
        int dash = fields.indexOf("-");
        return new ListedMount(
                fields.get(0),
                unescape(fields.get(3)),
                unescape(fields.get(4)),
                fields.subList(OPTIONAL_FIELDS_AT, dash).stream()
                        .filter(field -> field.startsWith("shared:"))
                        .toList(),
                new MountPoint.Mounted(
                        fields.get(2), fields.get(dash + 1), unescape(fields.get(dash + 2))));
    }

    /** /proc writes space, tab, newline and backslash as three octal digits. Names are UTF-8. */
    static String unescape(String field) {
        byte[] in = field.getBytes(StandardCharsets.ISO_8859_1);
        var out = new ByteArrayOutputStream(in.length);
        for (int i = 0; i < in.length; i++) {
            if (in[i] == '\\' && i + 3 < in.length) {
                out.write(((in[i + 1] - '0') * 8 + in[i + 2] - '0') * 8 + in[i + 3] - '0');
                i += 3;
            } else {
                out.write(in[i]);
            }
        }
        return out.toString(StandardCharsets.UTF_8);
    }
}
