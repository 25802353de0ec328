package org.keelfs.cli.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Poll;
import org.keelfs.cli.host.Launcher;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.SystemdServices;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.api.FileServer;

/**
 * Manages the NFS server of this host, NFS-Ganesha, which acts as a gateway to Keelfs mounts. It
 * stores the list of exports, and generates the server's configuration and systemd settings from
 * that list.
 *
 * @param recoveryDir a directory on a Keelfs mount for the records with which NFS 4 clients reclaim
 *     their locks at another gateway (RFC 8881, section 8.4.2), or null if this is the only gateway
 */
record NfsServer(List<NfsExport> exports, @Nullable Path recoveryDir) {
    static final Path PROGRAM = Path.of("/usr/bin/ganesha.nfsd");

    /** The list of exports, from which the server's configuration is generated. */
    static final Path EXPORTS = Path.of("/etc/keelfs/nfs.exports");

    /** Contains the path of the recovery directory. The file is absent if there is none. */
    private static final Path RECOVERY = EXPORTS.resolveSibling("nfs.recovery");

    private static final Path CONFIGURATION = EXPORTS.resolveSibling("nfs.conf");
    private static final Path WRAPPER = EXPORTS.resolveSibling("nfs.sh");
    private static final Path LOCAL_RECOVERY_DIR = Path.of("/var/lib/keelfs/nfs");
    private static final Path UNITS = Path.of("/etc/systemd/system");
    private static final int NFS_PORT = 2049;
    private static final Duration START_TIMEOUT = Duration.ofSeconds(30);
    private static final String UNIT = "keelfs-nfs.service";

    /**
     * The global part of the configuration. Directory listings are not cached (Dir_Chunk), because
     * the server would trust them as long as the mtime is unchanged, and rsync sets the mtime back.
     * The grace period is half the default, because with NLM the server never ends it early.
     */
    private static final String HEAD =
            """
            # Made by `keelfs nfs`, which makes it anew with each change.
            NFS_CORE_PARAM {
                Protocols = %s;
                Enable_NLM = %s;
                MNT_Port = 20048;
                NLM_Port = 32803;
                Blocked_Lock_Poller_Interval = 1;
                Enable_RQUOTA = false;
                Allow_Set_Io_Flusher_Fail = true;
            }
            MDCACHE { Dir_Chunk = 0; }
            NFSv4 {
                RecoveryBackend = fs;
                RecoveryRoot = "%s";%s
                Lease_Lifetime = 30;
                Grace_Period = 45;
                Only_Numeric_Owners = true;
            }
            """;

    /**
     * A wrapper script that gives each mount a UUID and then runs its arguments. FUSE reports no
     * file system ID, so the NFS server would put the device number into its file handles. However,
     * it asks libblkid(3) first, which looks for a device file with that number and, if it may not
     * open the file, takes the UUID from its cache.
     */
    private static final String WITH_UUIDS =
            """
            # Made by `keelfs nfs`. It gives each exported mount a UUID for its file handles.
            dir=/dev/keelfs-nfs unnamed=0
            export BLKID_FILE=$dir/blkid.tab
            umount $dir 2>/dev/null
            mkdir -p $dir && mount -t tmpfs -o nodev,mode=700 keelfs-nfs $dir
            while IFS= read -r line; do
                device=$(mountpoint -d "${line#* }") || { echo "nothing is mounted at ${line#* }" >&2; exit 1; }
                [ ! -e $dir/$device ] || continue
                if mountpoint -q $dir && mknod $dir/$device b ${device%%:*} ${device#*:}; then
                    printf '<device UUID="%%s" TYPE="keelfs">%%s</device>\\n' ${line%%%% *} $dir/$device >>$BLKID_FILE
                elif [ $((unnamed += 1)) = 2 ]; then
                    echo "a gateway that may not make device files can export only one mount" >&2
                    exit 1
                fi
            done <<'END'
            %sEND
            '%s' nfs check || exit
            exec "$@"
            """;

    static NfsServer load() throws IOException {
        return new NfsServer(
                Files.exists(EXPORTS) ? NfsExport.decode(Files.readString(EXPORTS)) : List.of(),
                Files.exists(RECOVERY) ? Path.of(Files.readString(RECOVERY)) : null);
    }

    /**
     * Saves the exports, and starts the server with them. If there are several gateways, the server
     * is only restarted if it is running, because the gateway that has the address is the one that
     * should run.
     */
    void apply() throws IOException, InterruptedException {
        // The locks of NFS 3 would vanish in a failover, and their holders would not be told.
        String protocols = recoveryDir == null ? "3, 4" : "4";
        String head =
                recoveryDir == null
                        ? HEAD.formatted(protocols, true, LOCAL_RECOVERY_DIR, "")
                        : HEAD.formatted(
                                protocols,
                                false,
                                recoveryDir,
                                "\n    Server_Owner = \"keelfs-" + prepare(recoveryDir) + "\";");
        List<NfsExport> before = load().exports;
        Files.createDirectories(EXPORTS.getParent());
        write(EXPORTS, NfsExport.encode(exports));
        write(CONFIGURATION, head + NfsExport.configuration(exports, protocols));
        write(
                WRAPPER,
                WITH_UUIDS.formatted(
                        NfsExport.uuids(exports), Launcher.SCRIPT.replace("'", "'\\''")));
        if (recoveryDir == null) {
            Files.deleteIfExists(RECOVERY);
        } else {
            write(RECOVERY, recoveryDir.toString());
        }
        if (!Files.isDirectory(Path.of("/run/systemd/system"))) {
            Files.createDirectories(LOCAL_RECOVERY_DIR);
            System.err.println(
                    exports.isEmpty()
                            ? "stop the NFS server"
                            : "start rpcbind and rpc.statd, and then the NFS server with: "
                                    + command());
            return;
        }
        writeUnits(before);
        SystemdServices.command("systemctl", "daemon-reload");
        if (exports.isEmpty()) {
            SystemdServices.command("systemctl", "stop", UNIT);
        } else if (recoveryDir == null) {
            SystemdServices.command("systemctl", "restart", UNIT);
            awaitServer();
        } else {
            SystemdServices.command("systemctl", "try-restart", UNIT);
            System.err.println("on the gateway that has the address: systemctl start " + UNIT);
        }
    }

    private static void write(Path file, String text) throws IOException {
        AtomicFile.write(file, text.getBytes(StandardCharsets.UTF_8), "rw-r--r--");
    }

    /**
     * Creates the recovery directory, and returns the server identity that its gateways share. A
     * client does not reclaim state at a server with a different identity.
     */
    private UUID prepare(Path directory) throws IOException {
        for (NfsExport export : exports) {
            if (export.contains(directory)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "clients could move the recovery directory %s: it lies in the export %s"
                                .formatted(directory, export.directory()));
            }
        }
        var _ = MountTable.mountOf(directory);
        var onlyRoot = PosixFilePermissions.fromString("rwx------");
        Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(onlyRoot));
        if (!Files.getPosixFilePermissions(directory).equals(onlyRoot)
                || !Files.getAttribute(directory, "unix:uid").equals(0)) {
            throw new CliException(
                    ExitCode.USAGE, directory + " must belong to root, and have the mode 700");
        }
        Path owner = directory.resolve("server-owner");
        try {
            Files.createSymbolicLink(owner, Path.of(UUID.randomUUID().toString()));
        } catch (FileAlreadyExistsException _) {
            // Another gateway has already chosen the identity.
        }
        return UUID.fromString(Files.readSymbolicLink(owner).toString());
    }

    /**
     * Returns the command line of the NFS server. It takes a lock so that no second server uses the
     * recovery records at the same time.
     */
    private String command() {
        return (recoveryDir == null
                        ? ""
                        : "/usr/bin/flock --no-fork " + recoveryDir.resolve("lock") + " ")
                + "/bin/sh "
                + WRAPPER
                + " "
                + PROGRAM
                + " -F -L STDERR -f "
                + CONFIGURATION
                + " -p "
                + FileServer.NFS_PID_FILE;
    }

    private void writeUnits(List<NfsExport> before) throws IOException, InterruptedException {
        for (NfsExport old : before) {
            Files.deleteIfExists(dropIn(old.mount()));
        }
        var mounts = new LinkedHashSet<>(exports.stream().map(NfsExport::mount).toList());
        if (recoveryDir != null) {
            mounts.add(MountTable.mountOf(recoveryDir));
        }
        var text = new StringBuilder("[Unit]\n");
        for (Path mount : mounts) {
            text.append("BindsTo=%1$s%nAfter=%1$s%n".formatted(unitOf(mount)));
            if (recoveryDir == null) {
                Path file = dropIn(mount);
                Files.createDirectories(file.getParent());
                Files.writeString(file, "[Unit]\nUpholds=" + UNIT + "\n");
            }
        }
        text.append("[Service]\nExecStart=\nExecStart=").append(command()).append('\n');
        Files.writeString(
                Files.createDirectories(UNITS.resolve(UNIT + ".d")).resolve("mounts.conf"), text);
    }

    /**
     * Restarts the NFS server if it exports a dead mount that has just been replaced. This is
     * needed because systemd can miss the brief moment without a mount, in which case the server
     * would keep using the dead one.
     */
    static void onReplaced(Path mount) throws IOException, InterruptedException {
        if (isExported(mount)) {
            SystemdServices.command("systemctl", "try-restart", "--no-block", UNIT);
        }
    }

    /** Whether a directory of this mount is exported, as far as the caller may know. */
    static boolean isExported(Path mount) throws IOException {
        return Files.isReadable(EXPORTS)
                && load().exports.stream().anyMatch(export -> export.mount().equals(mount));
    }

    /**
     * Waits until the NFS port accepts connections. systemd reports no error for a server that
     * fails at startup, because it keeps restarting it.
     */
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

    /**
     * Returns the path of the drop-in for a mount's unit. The NFS server stops with the mount, and
     * the drop-in starts it when the volume is mounted again.
     */
    private static Path dropIn(Path mount) throws IOException, InterruptedException {
        return UNITS.resolve(unitOf(mount) + ".d").resolve("keelfs-nfs.conf");
    }

    private static String unitOf(Path mount) throws IOException, InterruptedException {
        return SystemdServices.command(
                        "systemd-escape", "--path", "--suffix=mount", mount.toString())
                .strip();
    }
}
