package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A line of proc_pid_mountinfo(5).
 *
 * @param rootBytes the directory of the file system that the mount shows, with one character for
 *     each byte
 * @param pointBytes the mount point, likewise
 * @param peerGroups its field {@code shared:N}, if it has one
 */
public record ListedMount(
        String id,
        String rootBytes,
        String pointBytes,
        List<String> peerGroups,
        MountPoint.Mounted mounted) {
    private static final int OPTIONAL_FIELDS_AT = 6;
    private static final Pattern ESCAPE = Pattern.compile("\\\\([0-3][0-7]{2})");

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
                .filter(mount -> (path + "/").startsWith(mount.point().replaceFirst("/?$", "/")))
                .reduce(
                        (one, later) ->
                                one.pointBytes.length() > later.pointBytes.length() ? one : later);
    }

    public static ListedMount parse(String line) {
        List<String> fields = List.of(line.split(" ", -1));
        int dash = fields.indexOf("-");
        return new ListedMount(
                fields.get(0),
                bytesOf(fields.get(3)),
                bytesOf(fields.get(4)),
                fields.subList(OPTIONAL_FIELDS_AT, dash).stream()
                        .filter(field -> field.startsWith("shared:"))
                        .toList(),
                new MountPoint.Mounted(
                        fields.get(2), fields.get(dash + 1), unescape(fields.get(dash + 2))));
    }

    public String root() {
        return text(rootBytes);
    }

    public String point() {
        return text(pointBytes);
    }

    static String unescape(String field) {
        return text(bytesOf(field));
    }

    private static String text(String bytes) {
        return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    /** /proc writes space, tab, newline and backslash as three octal digits. */
    private static String bytesOf(String field) {
        return ESCAPE.matcher(field)
                .replaceAll(
                        octal ->
                                Matcher.quoteReplacement(
                                        Character.toString(Integer.parseInt(octal.group(1), 8))));
    }
}
