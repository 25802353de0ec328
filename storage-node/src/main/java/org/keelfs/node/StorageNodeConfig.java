package org.keelfs.node;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.UUID;
import org.keelfs.base.FsException;
import org.keelfs.config.ConfigException;
import org.keelfs.config.Setting;
import org.keelfs.model.DiskClass;
import org.keelfs.node.store.StoreOptions;
import org.keelfs.process.HeapLimit;

/** Configuration of one storage node. */
public record StorageNodeConfig(
        @Setting(doc = "Name of this node, unique in the cluster; also in its certificate")
                String name,
        @Setting(doc = "Directory of the store; created if it is not there") Path dataDir,
        @Setting(
                        doc =
                                "Number of this node's previous store, which allows an"
                                        + " empty directory to start a new store alongside it."
                                        + " Applies only if it is the node's newest store",
                        value = "0")
                int newStore,
        @Setting(doc = "Address to listen on", value = "127.0.0.1") String host,
        @Setting(doc = "Port to listen on; 0 for a free one", value = "0", max = 65_535) int port,
        @Setting(doc = "Address advertised to clients; empty: the listen address", value = "")
                String advertisedHost,
        @Setting(doc = "Also listen by UDP, for clients that use QUIC", value = "false")
                boolean quic,
        @Setting(
                        doc =
                                "Rack of this node; replicas of a chunk are placed in different"
                                        + " racks where possible",
                        value = "rack1")
                String rack,
        @Setting(
                        doc =
                                "Host of this node, which is its failure domain; two"
                                        + " replicas of a chunk go to one host only if there are too"
                                        + " few hosts. Empty: the name of this host",
                        value = "")
                String hostname,
        @Setting(
                        doc =
                                "Disk class with which this node first joins: nvme, ssd, hdd or none. Later, only `keelfs node set` changes it",
                        value = "none")
                String diskClass,
        @Setting(doc = "Host of the metadata server", value = "127.0.0.1") String metadataHost,
        @Setting(doc = "Port of the metadata server", min = 1, max = 65_535) int metadataPort,
        @Setting(doc = "Certificate of the cluster's CA (PEM)") Path ca,
        @Setting(doc = "Certificate of this node (PEM)") Path cert,
        @Setting(doc = "Private key of this node (PEM, PKCS#8)") Path key,
        @Setting(
                        doc = "Port on 127.0.0.1 for GET /metrics; 0 for a free one, -1 for none",
                        value = "0",
                        min = -1,
                        max = 65_535)
                int metricsPort,
        @Setting(
                        doc = "Network I/O threads; 0: one for every two cores, up to 8",
                        value = "0",
                        max = 256)
                int eventLoops,
        @Setting(
                        doc =
                                "Threads that read long runs from the log; 0: one for each core, from 2 to 16",
                        value = "0",
                        max = 256)
                int readThreads,
        @Setting(
                        doc =
                                "Limit of the Java heap; auto: a sixteenth of the memory of the host or cgroup, from 128M to 1G",
                        value = Setting.AUTO,
                        min = 96,
                        max = HeapLimit.MIB_MAX)
                int heapMib,
        @Setting(doc = "Memory for the data of read replies", value = "64M", min = 4, max = 65_536)
                int readBufferMib,
        @Setting(
                        doc = "Heap for the index; auto: a third of the heap",
                        value = Setting.AUTO,
                        min = 1,
                        max = 65_536)
                int indexMemoryMib,
        @Setting(doc = "Block cache of the index on disk", value = "8M", min = 1, max = 65_536)
                int indexCacheMib,
        @Setting(
                        doc = "Limit on data that has been received but is not yet durable",
                        value = "64M",
                        min = 2,
                        max = 65_536)
                int inFlightMib,
        @Setting(doc = "Size of one file of the log", value = "64M", min = 16, max = 1_024)
                int segmentMib,
        @Setting(
                        doc = "Free disk space that is never used for file data",
                        value = "256M",
                        max = 16_777_216)
                int reserveMib,
        @Setting(
                        doc =
                                "Amount of log written since the last checkpoint that triggers"
                                        + " the next one",
                        value = "256M",
                        min = 1,
                        max = 1_048_576)
                int checkpointLogMib,
        @Setting(
                        doc = "Longest time between two checkpoints",
                        value = "1m",
                        min = 1,
                        max = 86_400_000)
                long checkpointMs,
        @Setting(
                        doc =
                                "Period in which the scrubber reads all sectors once, in whole days;"
                                        + " 0d switches it off",
                        value = "14d",
                        max = 3_650)
                int scrubDays) {
    /**
     * Wildcard addresses, which cannot be advertised because a remote client would connect to
     * itself.
     */
    private static final Set<String> WILDCARDS = Set.of("0.0.0.0", "::");

    /** At least two, so that one read that waits for the disk does not block all others. */
    private static final int READ_THREADS_MIN = 2;

    /** This many concurrent reads of 1 MiB keep an NVMe disk busy. */
    private static final int READ_THREADS_MAX = 16;

    private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");
    private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

    public StorageNodeConfig {
        try {
            diskClass = DiskClass.parse(diskClass).toString();
        } catch (FsException e) {
            throw new ConfigException("disk-class: " + e.getMessage());
        }
        if (advertisedHost.isEmpty() && WILDCARDS.contains(host)) {
            throw new ConfigException(
                    "host " + host + " needs advertised-host: the address that clients are told");
        }
    }

    /** The host name for clients and the metadata server. */
    String reachableHost() {
        return advertisedHost.isEmpty() ? host : advertisedHost;
    }

    /**
     * Returns the host name that placement uses as the failure domain. If it is empty, the node
     * counts as a host of its own.
     */
    String failsWith() {
        if (!hostname.isEmpty()) {
            return hostname;
        }
        try {
            return Files.readString(HOST_NAME).strip();
        } catch (IOException _) {
            return "";
        }
    }

    /**
     * Identifies the file system of the data directory by the running kernel and the device number,
     * because host names can be configured and differ between containers. Returns 0 if unknown.
     */
    long fileSystemId() {
        try {
            String name = Files.readString(BOOT_ID) + Files.getAttribute(dataDir, "unix:dev");
            return UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8))
                    .getMostSignificantBits();
        } catch (IOException | UnsupportedOperationException _) {
            return 0;
        }
    }

    /** Returns the number of read threads for a host with this many cores. */
    int readThreadsFor(int cores) {
        return readThreads > 0
                ? readThreads
                : Math.clamp(cores, READ_THREADS_MIN, READ_THREADS_MAX);
    }

    long indexBytes() {
        return indexMemoryMib == 0 ? HeapLimit.bytes() / 3 : (long) indexMemoryMib << 20;
    }

    StoreOptions storeOptions() {
        return new StoreOptions(
                segmentMib << 20,
                (long) inFlightMib << 20,
                (long) checkpointLogMib << 20,
                checkpointMs,
                (long) reserveMib << 20,
                StoreOptions.DEFAULT.maintenanceMs());
    }
}
