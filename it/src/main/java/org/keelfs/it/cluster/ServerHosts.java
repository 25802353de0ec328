package org.keelfs.it.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * A network namespace for each metadata server and storage node of a {@link Cluster}. Mounts stay
 * outside. {@code up} cannot start a server in a namespace, so this class starts the servers before
 * {@code up} runs. Used by one thread at a time.
 */
final class ServerHosts {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(90);
    private static final int PORT = ConfigFiles.METADATA_PORT;

    private final Cluster cluster;
    private final List<String> names;
    private final int servers;
    private final int racks;

    /** Null before the first start. */
    private @Nullable HostNamespaces network;

    ServerHosts(Cluster cluster, int servers, int nodes, int racks) {
        this.cluster = cluster;
        this.names = Stream.concat(numbered("metadata", servers), numbered("node", nodes)).toList();
        this.servers = servers;
        this.racks = racks;
    }

    private static Stream<String> numbered(String prefix, int count) {
        return IntStream.rangeClosed(1, count).mapToObj(i -> prefix + i);
    }

    /** Starts the servers that do not run, and waits until {@code up} can see their processes. */
    void startMissing() {
        if (network == null) {
            try {
                network = HostNamespaces.make(names.size());
                configure(network);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        names.stream().filter(name -> cluster.pid(name).isEmpty()).forEach(cluster::startServer);
        for (String name : names) {
            Cluster.await(START_TIMEOUT, name + " to run", () -> cluster.pid(name).isPresent());
        }
    }

    private void configure(HostNamespaces hosts) throws IOException {
        var files = new ConfigFiles(InstallPaths.of(cluster.directory()));
        files.prepare();
        Files.createDirectories(cluster.directory().resolve("pid"));
        Path pki = files.paths().pki();
        var authority = CertificateAuthority.create(pki);
        var first =
                MetadataMember.newBuilder()
                        .setName(names.getFirst())
                        .setHost(hosts.addressOf(1))
                        .setPort(PORT)
                        .build();
        for (String name : names.subList(0, servers)) {
            var _ = authority.issue(name, Role.METADATA, List.of());
            files.metadata(
                    name,
                    name,
                    hosts.addressOf(host(name)),
                    PORT,
                    "raft-port: %d\njoin-port: %d".formatted(PORT + 1, PORT + 2));
            if (!name.equals(first.getName())) {
                MemberList.write(MemberList.fileBeside(pki.resolve(name + ".crt")), List.of(first));
            }
        }
        hosts.connectOutside();
        for (int i = 1; i <= names.size() - servers; i++) {
            String name = "node" + i;
            var _ = authority.issue(name, Role.NODE, List.of());
            files.write(
                    name,
                    "storage-node",
                    "name: " + name,
                    "host: " + hosts.addressOf(host(name)),
                    "port: " + PORT,
                    "metrics-port: -1",
                    "rack: rack" + ((i - 1) % racks + 1),
                    "hostname: host" + i,
                    "data-dir: " + ConfigFiles.quoted(cluster.data(name)),
                    new ConfigFiles.Metadata(first.getHost(), PORT).lines(),
                    files.identity(name));
        }
    }

    /** First words of the command that starts a part. */
    List<String> enter(String part) {
        return names.contains(part) ? Objects.requireNonNull(network).enter(host(part)) : List.of();
    }

    void setCutOff(String name, boolean cutOff) {
        Objects.requireNonNull(network).setCutOff(host(name), cutOff);
    }

    void setClientsCutOff(boolean cutOff) {
        Objects.requireNonNull(network).setCutOff(HostNamespaces.OUTSIDE, cutOff);
    }

    void setLossy(String name, boolean lossy) {
        Objects.requireNonNull(network).setLossy(host(name), lossy);
    }

    private int host(String name) {
        return names.indexOf(name) + 1;
    }

    void close() {
        if (network != null) {
            network.close();
        }
    }
}
