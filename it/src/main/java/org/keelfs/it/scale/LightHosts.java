package org.keelfs.it.scale;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLongArray;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;

/** What the light nodes and sessions of one cluster share. Thread-safe. */
final class LightHosts implements AutoCloseable {
    /** What the light hosts count. */
    enum LightCount {
        REPORTED,
        DROPPED,
        MOVED,
        COMPARED,
        RECALLED,
        RECLAIMED,
        SESSIONS_LOST
    }

    final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

    /** Time for the copy of a chunk: a second at the default rate. */
    volatile long copyMs = 1_000;

    /** Completed when the server compares the chunk. */
    final Map<Long, CompletableFuture<Long>> watched = new ConcurrentHashMap<>();

    private final AtomicLongArray counts = new AtomicLongArray(LightCount.values().length);
    private final Queue<RpcTransport> transports = new ConcurrentLinkedQueue<>();
    private final CertificateAuthority authority;
    private final Path pki;
    private final int port;

    LightHosts(Cluster cluster) throws IOException {
        pki = Files.createTempDirectory(cluster.directory(), "light");
        for (String file : List.of("ca.crt", "ca.key")) {
            Files.copy(
                    cluster.directory().resolve("pki").resolve(file),
                    pki.resolve(file),
                    StandardCopyOption.COPY_ATTRIBUTES);
        }
        authority = CertificateAuthority.load(pki);
        port = Integer.parseInt(ConfigFiles.setting(cluster.config("metadata1"), "port"));
    }

    RpcTransport transport(String name, Role role) throws IOException {
        var transport =
                new RpcTransport(
                        authority.issue(name, role, List.of()),
                        RpcConfig.DEFAULT.withEventLoops(1));
        transports.add(transport);
        return transport;
    }

    LeaderFinder finder(RpcTransport transport, String name, RpcHandler incoming) {
        return new LeaderFinder(
                transport, "127.0.0.1", port, pki.resolve(name + ".crt"), threads, incoming);
    }

    /** The open connections of all light hosts. */
    long connections() {
        return transports.stream().mapToLong(each -> each.statistics().connections()).sum();
    }

    void add(LightCount what, long count) {
        counts.addAndGet(what.ordinal(), count);
    }

    long count(LightCount what) {
        return counts.get(what.ordinal());
    }

    static byte[] randomBytes(int count) {
        var bytes = new byte[count];
        ThreadLocalRandom.current().nextBytes(bytes);
        return bytes;
    }

    @Override
    public void close() {
        timer.shutdownNow();
        try (var closing = Executors.newVirtualThreadPerTaskExecutor()) {
            transports.forEach(each -> closing.execute(each::close));
        }
        threads.shutdownNow();
    }
}
