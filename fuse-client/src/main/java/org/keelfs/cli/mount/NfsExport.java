package org.keelfs.cli.mount;

import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.VolumePath;

/**
 * A directory that is exported to other hosts over NFS.
 *
 * @param id the export ID, 1 to 65,535, which is part of each file handle that clients hold
 * @param directory the exported directory, on a Keelfs mount
 * @param network the network that may use it, in CIDR notation
 * @param readOnly whether clients are denied all changes
 * @param mount the mount point that contains the directory
 * @param hasStableHandles whether file handles omit the mount's device number, which differs after
 *     a reboot and on another host. False for an export created by release 0.1.0, whose clients
 *     hold handles with the device number
 */
record NfsExport(
        int id,
        Path directory,
        String network,
        boolean readOnly,
        Path mount,
        boolean hasStableHandles) {
    private static final int ID_MAX = 65_535;

    /**
     * The format of a line in the export list. A line written by release 0.1.0 ends before the
     * first tab.
     */
    private static final Pattern LINE =
            Pattern.compile("(?s)([0-9]{1,5}) (\\S+) r([ow]) (/.*?)(?:\t(/.*)\t(true|false))?");

    /**
     * Template of an export block. A file handle contains half of the mount's UUID (fsid_type);
     * without a UUID it contains the major device number, which all FUSE mounts share. The NFS
     * server does not cache attributes (Attr_Expiration_Time), because other hosts also change
     * files.
     */
    private static final String EXPORT =
            """
            EXPORT {
                Export_Id = %1$d;
                Path = "%2$s";
                Pseudo = "%2$s";
                Filesystem_Id = %1$d.0;
                Protocols = %6$s;
                SecType = sys;
                Anonymous_Uid = 65534;
                Anonymous_Gid = 65534;
                Attr_Expiration_Time = 0;
                FSAL { Name = VFS; fsid_type = %3$s; }
                CLIENT { Clients = %4$s; Access_Type = %5$s; }
            }
            """;

    /**
     * Returns the exports with this one added or changed. An existing export keeps its ID. A new ID
     * is derived from the path, so that it is the same on a second gateway, and so that handles of
     * a removed export are unlikely to refer to another export.
     */
    static List<NfsExport> with(
            List<NfsExport> exports, Path directory, String network, boolean readOnly, Path mount) {
        var byId = new LinkedHashMap<Integer, NfsExport>();
        for (NfsExport e : exports) {
            byId.put(
                    e.id,
                    e.mount.equals(mount)
                            ? new NfsExport(e.id, e.directory, e.network, e.readOnly, mount, true)
                            : e);
        }
        int id = 1 + Math.floorMod(directory.toString().hashCode(), ID_MAX);
        while (byId.containsKey(id)) {
            id = 1 + id % ID_MAX;
        }
        id =
                exports.stream()
                        .filter(e -> e.directory.equals(directory))
                        .mapToInt(NfsExport::id)
                        .findAny()
                        .orElse(id);
        byId.put(id, new NfsExport(id, directory, network, readOnly, mount, true));
        return List.copyOf(byId.values());
    }

    /** The network, {@code rw} or {@code ro}, and the directory. */
    String line() {
        return network + (readOnly ? " ro " : " rw ") + directory;
    }

    /**
     * Whether clients reach a local path through this export. The path may be on another mount of
     * the volume.
     */
    boolean contains(Path path) throws IOException {
        return path.startsWith(directory)
                || (VolumePath.onMount(directory.toString()) instanceof VolumePath top
                        && VolumePath.onMount(path.toString()) instanceof VolumePath other
                        && Objects.equals(top.volume(null), other.volume(null))
                        && Collections.indexOfSubList(other.names(), top.names()) == 0);
    }

    /** Fails if a client could change a read-only export through a writable one above it. */
    static void requireReadOnlyHolds(List<NfsExport> exports) throws IOException {
        for (NfsExport outer : exports) {
            for (NfsExport inner : exports) {
                if (inner.readOnly
                        && !outer.readOnly
                        && overlap(inner.network, outer.network)
                        && outer.contains(inner.directory)) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "%s cannot be read-only for %s, because it lies in the writable export of %s to %s"
                                    .formatted(
                                            inner.directory,
                                            inner.network,
                                            outer.directory,
                                            outer.network));
                }
            }
        }
    }

    /** Whether an address is in both networks. A network of length 0 has all, of both versions. */
    private static boolean overlap(String one, String other) {
        int bits = Math.min(prefixLength(one), prefixLength(other));
        byte[] first = address(one);
        byte[] second = address(other);
        BigInteger difference = new BigInteger(1, first).xor(new BigInteger(1, second));
        return bits == 0
                || (first.length == second.length
                        && difference.bitLength() <= first.length * Byte.SIZE - bits);
    }

    private static int prefixLength(String network) {
        return Integer.parseInt(network.substring(network.indexOf('/') + 1));
    }

    private static byte[] address(String network) {
        return InetAddress.ofLiteral(network.substring(0, network.indexOf('/'))).getAddress();
    }

    /** Formats the exports as the contents of the export list file. */
    static String encode(List<NfsExport> exports) {
        return exports.stream()
                .map(e -> e.id + " " + e.line() + "\t" + e.mount + "\t" + e.hasStableHandles + "\n")
                .collect(Collectors.joining());
    }

    static List<NfsExport> decode(String text) {
        return text.lines().map(NfsExport::parse).toList();
    }

    private static NfsExport parse(String line) {
        Matcher words = LINE.matcher(line);
        if (!words.matches()) {
            throw new CliException(
                    ExitCode.FAILURE,
                    NfsServer.EXPORTS + " has another format: remove it, and export again");
        }
        return new NfsExport(
                Integer.parseInt(words.group(1)),
                Path.of(words.group(4)),
                words.group(2),
                words.group(3).equals("o"),
                Path.of(Objects.requireNonNullElse(words.group(5), words.group(4))),
                Boolean.parseBoolean(words.group(6)));
    }

    /**
     * The blocks of these exports in the configuration of the NFS server
     * (ganesha-export-config(8)).
     */
    static String configuration(List<NfsExport> exports, String protocols) {
        return exports.stream()
                .map(
                        e ->
                                EXPORT.formatted(
                                        e.id,
                                        e.directory,
                                        e.hasStableHandles ? "Major64" : "None",
                                        e.network,
                                        e.readOnly ? "RO" : "RW",
                                        protocols))
                .collect(Collectors.joining());
    }

    /** One line for each mount with stable handles: its UUID, a space, and the mount point. */
    static String uuids(List<NfsExport> exports) {
        return exports.stream()
                .filter(NfsExport::hasStableHandles)
                .map(e -> e.mount.toString())
                .distinct()
                .sorted()
                .map(
                        mount ->
                                UUID.nameUUIDFromBytes(mount.getBytes(StandardCharsets.UTF_8))
                                        + " "
                                        + mount
                                        + "\n")
                .collect(Collectors.joining());
    }
}
