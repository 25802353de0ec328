package org.keelfs.fuse.kernel;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A line of proc_pid_mountinfo(5).
 *
 * @param peerGroups its field {@code shared:N}, if it has one
 */
record ListedMount(String point, List<String> peerGroups, MountPoint.Mounted mounted) {
    private static final int OPTIONAL_FIELDS_AT = 6;

    /** The mounts that a process sees. Of several on one directory, the topmost is the last. */
    static List<ListedMount> of(String process) throws IOException {
        Path file = Path.of("/proc", process, "mountinfo");
        return Files.readAllLines(file, StandardCharsets.ISO_8859_1).stream()
                .map(line -> parse(List.of(line.split(" ", -1))))
                .toList();
    }

    /** The mount on which this real path lies. */
    static ListedMount covering(Path path) throws IOException {
        return of("self").stream()
                .filter(mount -> (path + "/").startsWith(mount.point.replaceFirst("/?$", "/")))
                .reduce((one, later) -> one.point.length() > later.point.length() ? one : later)
                .orElseThrow(() -> new IOException("no mount contains " + path));
    }

    private static ListedMount parse(List<String> fields) {
        int dash = fields.indexOf("-");
        return new ListedMount(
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
