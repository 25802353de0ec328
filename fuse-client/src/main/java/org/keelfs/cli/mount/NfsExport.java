package org.keelfs.cli.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Collectors;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Poll;
import org.keelfs.cli.host.SystemdServices;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/**
 * A mount that other hosts use over NFS.
 *
 * @param id part of each file handle that clients hold; 1 to 65,535
 * @param mount of Keelfs
 * @param network that may use it, as CIDR
 * @param readOnly nothing can be changed there
 */
record NfsExport(int id, Path mount, String network, boolean readOnly) {
    private static final Path DIRECTORY = Path.of("/etc/keelfs");

    /** The list of exports. The configuration of the server is made from it. */
    private static final Path LIST = DIRECTORY.resolve("nfs.exports");

    private static final Path SERVER = DIRECTORY.resolve("nfs.conf");
    private static final Path UNITS = Path.of("/etc/systemd/system");
    private static final int ID_MAX = 65_535;
    private static final int NFS_PORT = 2049;
    private static final Duration START_TIMEOUT = Duration.ofSeconds(30);
    private static final String UNIT = "keelfs-nfs.service";

    /**
     * File handles contain no device number (fsid_type): it changes when the volume is mounted
     * anew, and clients keep their handles. The server keeps no attributes (Attr_Expiration_Time):
     * other hosts change files, too.
     */
    private static final String EXPORT =
            """
            EXPORT {
                Export_Id = %d;
                Path = "%s";
                Pseudo = "%s";
                Protocols = 3, 4;
                SecType = sys;
                Anonymous_Uid = 65534;
                Anonymous_Gid = 65534;
                Attr_Expiration_Time = 0;
                FSAL { Name = VFS; fsid_type = None; }
                CLIENT { Clients = %s; Access_Type = %s; }
            }
            """;

    private static final String HEAD =
            """
            # Made by `keelfs nfs`, which makes it anew with each change.
            NFS_CORE_PARAM { Protocols = 3, 4; MNT_Port = 20048; Enable_NLM = false; Enable_RQUOTA = false; Allow_Set_Io_Flusher_Fail = true; }
            NFSv4 { RecoveryBackend = fs; RecoveryRoot = /var/lib/keelfs/nfs; Only_Numeric_Owners = true; }
            """;

    /** All exports of this host. */
    static List<NfsExport> all() throws IOException {
        return Files.exists(LIST) ? decode(Files.readString(LIST)) : List.of();
    }

    /**
     * The exports with this one added or changed. An export keeps its ID. A new ID comes from the
     * path, so handles of a removed export are unlikely to lead into another one.
     */
    static List<NfsExport> with(
            List<NfsExport> exports, Path mount, String network, boolean readOnly) {
        var byId = new LinkedHashMap<Integer, NfsExport>();
        exports.forEach(export -> byId.put(export.id, export));
        int id = 1 + Math.floorMod(mount.toString().hashCode(), ID_MAX);
        while (byId.containsKey(id)) {
            id = 1 + id % ID_MAX;
        }
        id =
                exports.stream()
                        .filter(e -> e.mount.equals(mount))
                        .mapToInt(NfsExport::id)
                        .findAny()
                        .orElse(id);
        byId.put(id, new NfsExport(id, mount, network, readOnly));
        return List.copyOf(byId.values());
    }

    /** The network, {@code rw} or {@code ro}, and the mount. */
    String line() {
        return network + (readOnly ? " ro " : " rw ") + mount;
    }

    /** The text of the list's file. */
    static String encode(List<NfsExport> exports) {
        return exports.stream()
                .map(e -> e.id + " " + e.line() + "\n")
                .collect(Collectors.joining());
    }

    static List<NfsExport> decode(String text) {
        return text.lines().map(NfsExport::parse).toList();
    }

    private static NfsExport parse(String line) {
        if (!line.matches("[0-9]{1,5} \\S+ r[ow] /.*")) {
            throw new CliException(
                    ExitCode.FAILURE, LIST + " has another format: remove it, and export again");
        }
        String[] words = line.split(" ", 4);
        return new NfsExport(
                Integer.parseInt(words[0]), Path.of(words[3]), words[1], words[2].equals("ro"));
    }

    /** The configuration of the NFS server. */
    static String configuration(List<NfsExport> exports) {
        var text = new StringBuilder(HEAD);
        for (NfsExport e : exports) {
            text.append(
                    EXPORT.formatted(e.id, e.mount, e.mount, e.network, e.readOnly ? "RO" : "RW"));
        }
        return text.toString();
    }

    /** Records the exports, and starts the NFS server with them. */
    static void apply(List<NfsExport> exports) throws IOException, InterruptedException {
        Files.createDirectories(DIRECTORY);
        for (NfsExport old : all()) {
            Files.deleteIfExists(dropIn(old.mount));
        }
        AtomicFile.write(LIST, encode(exports).getBytes(StandardCharsets.UTF_8), "rw-r--r--");
        AtomicFile.write(
                SERVER, configuration(exports).getBytes(StandardCharsets.UTF_8), "rw-r--r--");
        if (!Files.isDirectory(Path.of("/run/systemd/system"))) {
            System.err.println("start the NFS server with: ganesha.nfsd -F -L STDERR -f " + SERVER);
            return;
        }
        for (NfsExport export : exports) {
            Path file = dropIn(export.mount);
            Files.createDirectories(file.getParent());
            Files.writeString(file, "[Unit]\nUpholds=" + UNIT + "\n");
        }
        Path bound = Files.createDirectories(UNITS.resolve(UNIT + ".d")).resolve("mounts.conf");
        var units = new StringBuilder("[Unit]\n");
        for (NfsExport export : exports) {
            String unit = unitOf(export.mount);
            units.append("BindsTo=%s%nAfter=%s%n".formatted(unit, unit));
        }
        Files.writeString(bound, units);
        SystemdServices.command("systemctl", "daemon-reload");
        SystemdServices.command("systemctl", exports.isEmpty() ? "stop" : "restart", UNIT);
        if (!exports.isEmpty()) {
            awaitServer();
        }
    }

    /**
     * Restarts the NFS server if it exports a dead mount that has just been replaced. systemd can
     * miss the short moment without a mount, and the server would keep the dead one.
     */
    static void onReplaced(Path mount) throws IOException, InterruptedException {
        if (all().stream().anyMatch(export -> export.mount.equals(mount))) {
            SystemdServices.command("systemctl", "try-restart", "--no-block", UNIT);
        }
    }

    /** A server that fails at its start is started again and again, so systemd reports no error. */
    private static void awaitServer() throws InterruptedException {
        long deadlineNs = System.nanoTime() + START_TIMEOUT.toNanos();
        while (true) {
            try (var _ = new Socket(InetAddress.getLoopbackAddress(), NFS_PORT)) {
                return;
            } catch (IOException _) {
                if (System.nanoTime() - deadlineNs > 0) {
                    throw new CliException(
                            ExitCode.FAILURE,
                            "the exports are recorded, but the NFS server does not start: journalctl -u "
                                    + UNIT);
                }
                Poll.pause(Poll.INTERVAL);
            }
        }
    }

    /** The server ends with a mount, and starts when the volume is mounted again. */
    private static Path dropIn(Path mount) throws IOException, InterruptedException {
        return UNITS.resolve(unitOf(mount) + ".d").resolve("keelfs-nfs.conf");
    }

    private static String unitOf(Path mount) throws IOException, InterruptedException {
        return SystemdServices.command(
                        "systemd-escape", "--path", "--suffix=mount", mount.toString())
                .strip();
    }
}
