package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.data.DataConfig;
import org.keelfs.client.quorum.RelayMode;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.config.Setting;
import org.keelfs.fuse.kernel.MountFlag;
import org.keelfs.fuse.kernel.MountOptions;
import org.keelfs.model.Name;
import org.keelfs.process.HeapLimit;
import org.keelfs.rpc.TransportKind;

/** Settings of one mount. */
public record MountConfig(
        @Setting(doc = "Volume to mount") String volume,
        @Setting(
                        doc = "Directory of the volume that a mount shows, as in VOLUME:/PATH",
                        value = "/")
                String subdir,
        @Setting(
                        doc =
                                "Snapshot that a mount shows, read-only and with the inode numbers of the live files; empty: none",
                        value = "")
                String snapshot,
        @Setting(doc = "Host of the metadata server", value = "127.0.0.1") String metadataHost,
        @Setting(doc = "Port of the metadata server", min = 1, max = 65_535) int metadataPort,
        @Setting(doc = "Certificate of the cluster's CA (PEM)") Path ca,
        @Setting(doc = "Certificate of this client (PEM)") Path cert,
        @Setting(doc = "Private key of this client (PEM)") Path key,
        @Setting(doc = "File with the volume's password in its first line") Path passwordFile,
        @Setting(doc = "Directory for the identity of this mount, its lock and its spool")
                Path stateDir,
        @Setting(
                        doc =
                                "Limit of the Java heap; auto: 40 % of the memory of the host or cgroup, from 128M to 1G",
                        value = Setting.AUTO,
                        min = 128,
                        max = HeapLimit.MIB_MAX)
                int heapMib,
        @Setting(
                        doc =
                                "Dirty data that may wait for write-back; writers block above it; auto: a sixth of the heap, up to 64M",
                        value = Setting.AUTO,
                        min = MountConfig.BUFFER_BYTES_MIN,
                        max = 1L << 40)
                long writeBufferBytes,
        @Setting(
                        doc =
                                "Read cache of decrypted sectors; smaller while the rest of the process takes over 240 MiB; auto: half of the heap, up to 192M",
                        value = Setting.AUTO,
                        min = MountConfig.BUFFER_BYTES_MIN,
                        max = 1L << 40)
                long cleanCacheBytes,
        @Setting(
                        doc =
                                "Directory on a local disk in which a mount keeps what it has read, encrypted; empty: no such cache",
                        value = "")
                String cacheDir,
        @Setting(
                        doc =
                                "Space for the volume in cache-dir; a tenth of the disk always stays free; auto: half of the disk",
                        value = Setting.AUTO,
                        min = 128L << 20,
                        max = 1L << 50)
                long cacheSizeBytes,
        @Setting(
                        doc =
                                "Read-ahead of the kernel; needs root, 0M keeps the"
                                        + " system's setting. A page fault on an uncached mapped page"
                                        + " causes a read of this size",
                        value = "0M",
                        max = 1_048_576)
                int readAheadKb,
        @Setting(
                        doc =
                                "Rack of this host, whose nodes are read first; empty: that of a node on this host",
                        value = "")
                String rack,
        @Setting(
                        doc =
                                "Send a large write to one replica, which passes it on: auto (for streams and slow links), on or off",
                        value = "auto",
                        oneOf = {"auto", "on", "off"})
                String relay,
        @Setting(
                        doc = "Adapter to the kernel: kernel or jnr",
                        value = "kernel",
                        oneOf = {"kernel", "jnr"})
                String adapter,
        @Setting(
                        doc = "Protocol for all connections: tcp or quic",
                        value = "tcp",
                        oneOf = {"tcp", "quic"})
                String transport,
        @Setting(doc = "Allow other users to access the mount (allow_other)", value = "true")
                boolean allowOther,
        @Setting(doc = "POSIX access control lists", value = "true") boolean acl,
        @Setting(doc = "Mount read-only", value = "false") boolean ro,
        @Setting(doc = "Ignore setuid and setgid bits of programs", value = "false") boolean nosuid,
        @Setting(doc = "Device nodes cannot be opened", value = "false") boolean nodev,
        @Setting(doc = "Programs cannot be run", value = "false") boolean noexec,
        @Setting(doc = "Do not update access times", value = "false") boolean noatime,
        @Setting(doc = "Do not update access times of directories", value = "false")
                boolean nodiratime,
        @Setting(
                        doc =
                                "Update the access time after each open, instead of by the relatime rule; overrides noatime",
                        value = "false")
                boolean strictatime,
        @Setting(doc = "Symbolic links are not followed; needs Linux 5.10", value = "false")
                boolean nosymfollow,
        @Setting(
                        doc =
                                "Each change of a file or directory is durable before its call returns",
                        value = "false")
                boolean sync,
        @Setting(
                        doc =
                                "File locks apply across all mounts; false: they are local to this kernel",
                        value = "true")
                boolean locks,
        @Setting(
                        doc =
                                "When a job loses a file lock, kill those of its processes that have the file"
                                        + " open, so that a supervisor restarts them; file servers are never killed",
                        value = "false")
                boolean killOnLostLock,
        @Setting(doc = "Port for Prometheus on 127.0.0.1; 0 for none", value = "0", max = 65_535)
                int metricsPort,
        @Setting(
                        doc =
                                "Time without progress after which an operation fails with"
                                        + " EIO; auto: no limit for mounts and block devices, 1m for"
                                        + " commands and the adapter jnr",
                        value = Setting.AUTO,
                        min = 1,
                        max = 86_400_000)
                long operationTimeoutMs,
        @Setting(
                        doc = "Bound on the drift of clock rates over a lease term",
                        value = "2s",
                        max = 86_400_000)
                long leaseMarginMs,
        @Setting(
                        doc = "Age at which write-back sends dirty data to the nodes",
                        value = "3s",
                        min = 1,
                        max = 86_400_000)
                long dirtyAgeMs,
        @Setting(
                        doc =
                                "Inodes whose attributes are cached, about 1 kB of heap each; auto: a quarter of the heap, up to 100000",
                        value = Setting.AUTO,
                        min = 100,
                        max = 100_000_000)
                long inodesMax,
        @Setting(
                        doc =
                                "Metadata operations wait for the server's log, instead of being"
                                        + " handled locally under a lease or a directory delegation",
                        value = "false")
                boolean syncNamespace,
        @Setting(
                        doc =
                                "close(2) stores a modified file and reports write errors; auto: if sync(2) does not reach the mount",
                        value = "auto",
                        oneOf = {"auto", "on", "off"})
                String syncClose,
        @Setting(
                        doc =
                                "sync(2) and umount(2) store all changes; needs root, Linux 6.18 and a loop device, and gives the mount the type fuseblk; auto: where possible",
                        value = "auto",
                        oneOf = {"auto", "on", "off"})
                String syncfs,
        @Setting(
                        doc =
                                "A new process takes over the mount after a crash and for `keelfs mount --restart`; needs Linux 6.9",
                        value = "true")
                boolean restart) {
    /** Smallest write buffer: four frames of 1 MiB. One file needs this much to keep moving. */
    static final long BUFFER_BYTES_MIN = 4L << 20;

    /** Heap of a cached inode with its name and its lease. */
    private static final long INODE_BYTES = 1_000;

    public MountConfig {
        if (!cacheDir.isEmpty() && !cacheDir.startsWith("/")) {
            throw new IllegalArgumentException(
                    "cache-dir (here or in -o) must be an absolute path, not '" + cacheDir + "'");
        }
        if (cacheDir.isEmpty() && cacheSizeBytes != 0) {
            throw new IllegalArgumentException("cache-size needs cache-dir (here or in -o)");
        }
        noatime &= !strictatime;
        long heap = heapMib == 0 ? HeapLimit.bytes() : (long) heapMib << 20;
        writeBufferBytes =
                writeBufferBytes == 0 ? Math.min(64, (heap >> 20) / 6) << 20 : writeBufferBytes;
        cleanCacheBytes =
                cleanCacheBytes == 0 ? Math.min(192, (heap >> 20) / 2) << 20 : cleanCacheBytes;
        inodesMax = inodesMax == 0 ? Math.min(100_000, heap / 4 / INODE_BYTES) : inodesMax;
    }

    /**
     * Applies the memory limits of these settings to this process, or rejects the settings ({@link
     * HeapLimit}).
     */
    public void applyMemoryLimits() throws IOException {
        HeapLimit.apply(heapMib, writeBufferBytes + cleanCacheBytes);
        HeapLimit.requireMemory(writeBufferBytes + cleanCacheBytes + DataConfig.OTHER_BYTES);
        HeapLimit.requireFits("inodes-max", inodesMax * INODE_BYTES);
    }

    /** The path of the mounted directory from the root of the volume. */
    List<Name> path() {
        FsException.require(
                !snapshot.matches("(?s)\\.|.*/.*"),
                Errno.EINVAL,
                "'" + snapshot + "' is not the name of a snapshot");
        return VolumeFiles.components(
                snapshot.isEmpty() ? subdir : Name.SNAPSHOTS + "/" + snapshot + "/" + subdir);
    }

    /** The source in /proc/mounts: {@code keelfs:VOLUME} or {@code keelfs:VOLUME:/PATH}. */
    String source() {
        return "keelfs:"
                + volume
                + (path().isEmpty()
                        ? ""
                        : path().stream()
                                .map(Name::toString)
                                .collect(Collectors.joining("/", ":/", "")));
    }

    /** The options for the kernel adapter. */
    MountOptions mountOptions() {
        return new MountOptions(
                source(),
                allowOther,
                flags(),
                acl,
                MountOptions.READERS_BY_CPU,
                MountOptions.MOVED_BYTES_MAX,
                readAheadKb,
                locks,
                List.of(stateDir.toAbsolutePath()),
                true,
                MountOptions.Syncfs.valueOf(syncfs.toUpperCase(Locale.ROOT)));
    }

    /** Whether close(2) stores a file, on a mount that is told of sync(2) or on one that is not. */
    boolean storesAtClose(boolean hearsSync) {
        return syncClose.equals("auto") ? !hearsSync : syncClose.equals("on");
    }

    /**
     * Says when a mount stores its changes.
     *
     * @param obstacle why sync(2) does not reach it, or an empty string
     */
    String describeSyncMode(String obstacle) {
        if (obstacle.isEmpty()) {
            return "is in sync mode, and stores all changes at sync(2) and umount(2)"
                    + (storesAtClose(true) ? ", and each file at close(2)" : "");
        }
        return (storesAtClose(false)
                        ? "is in close mode, and stores each file at close(2)"
                        : "stores nothing at sync(2) or close(2), as sync_close=false asks")
                + "; sync(2) does not reach it, because "
                + obstacle;
    }

    /** The options of mount(8) that are on. */
    public Set<MountFlag> flags() {
        var flags = EnumSet.noneOf(MountFlag.class);
        // Root cannot remove a setuid program or a device node from a snapshot.
        boolean isSnapshot = path().indexOf(Name.SNAPSHOTS) == 0;
        add(flags, ro || isSnapshot, MountFlag.RO);
        add(flags, nosuid || isSnapshot, MountFlag.NOSUID);
        add(flags, nodev || isSnapshot, MountFlag.NODEV);
        add(flags, noexec, MountFlag.NOEXEC);
        add(flags, noatime, MountFlag.NOATIME);
        add(flags, nodiratime, MountFlag.NODIRATIME);
        add(flags, strictatime, MountFlag.STRICTATIME);
        add(flags, nosymfollow, MountFlag.NOSYMFOLLOW);
        add(flags, sync, MountFlag.SYNC);
        return flags;
    }

    private static void add(Set<MountFlag> flags, boolean on, MountFlag flag) {
        if (on) {
            flags.add(flag);
        }
    }

    /** Decides which access times are updated. A read-only mount updates none. */
    public AtimePolicy atimePolicy() {
        if (noatime || ro) {
            return AtimePolicy.NONE;
        }
        if (strictatime) {
            return nodiratime ? AtimePolicy.STRICT_NOT_OF_DIRECTORIES : AtimePolicy.STRICT;
        }
        return nodiratime ? AtimePolicy.NOT_OF_DIRECTORIES : AtimePolicy.ALL;
    }

    TransportKind transportKind() {
        return TransportKind.valueOf(transport.toUpperCase(Locale.ROOT));
    }

    RelayMode relayMode() {
        return RelayMode.valueOf(relay.toUpperCase(Locale.ROOT));
    }

    /**
     * Returns the timeout of operations. The jnr adapter has a finite default, because it cannot
     * interrupt the wait of a killed application.
     */
    long timeoutMs(ClientKind kind) {
        if (operationTimeoutMs != 0) {
            return operationTimeoutMs;
        }
        return kind == ClientKind.COMMAND || adapter.equals("jnr")
                ? Deadlines.ATTEMPT_MAX_MS
                : Deadlines.UNLIMITED_MS;
    }

    /** The limits of the data path, for a volume with chunks of this size. */
    DataConfig dataPath(int chunkBytes, long timeoutMs) {
        return new DataConfig(
                chunkBytes,
                writeBufferBytes,
                DataConfig.DIRTY_BYTES_FIRST,
                cleanCacheBytes,
                dirtyAgeMs,
                DataConfig.READ_AHEAD_BYTES_MAX,
                timeoutMs);
    }
}
