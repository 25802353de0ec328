package org.keelfs.metadata;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.config.SecretFile;
import org.keelfs.join.CertificateKeeper;
import org.keelfs.metadata.join.JoinPort;
import org.keelfs.metadata.join.JoinService;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.namespace.NodeRow;
import org.keelfs.namespace.Tables;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.TlsIdentity;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parts of a metadata server that use the key of the cluster's authority. Hosts join, and
 * certificates are renewed, the server's own too.
 *
 * @param joins null where the configuration names no authority
 * @param signing runs tasks that use the key
 */
record AuthorityParts(@Nullable JoinService joins, ExecutorService signing) {
    private static final Logger LOG = LoggerFactory.getLogger(AuthorityParts.class);

    /**
     * @param identity reads the server's own certificate
     * @param opened gets the parts that must be closed
     */
    static AuthorityParts start(
            MetadataConfig config,
            Supplier<TlsIdentity> identity,
            RpcTransport transport,
            MetadataLog log,
            Executor executor,
            Consumer<AutoCloseable> opened)
            throws IOException {
        ExecutorService threads =
                Executors.newThreadPerTaskExecutor(
                        Thread.ofVirtual().name("keelfs-authority-", 0).factory());
        opened.accept(threads::shutdownNow);
        Path directory = config.authority();
        if (directory.toString().isEmpty()) {
            return new AuthorityParts(null, threads);
        }
        if (config.joinPort() == 0 && !CertificateAuthority.exists(directory)) {
            LOG.warn("No authority in {}: certificates are not renewed", directory);
            return new AuthorityParts(null, threads);
        }
        SecretFile.requirePrivate(directory.resolve("ca.key"));
        Supplier<Set<String>> nodeNames =
                () ->
                        CompletableFuture.supplyAsync(
                                        () -> log.read(AuthorityParts::nodeNames), executor)
                                .join();
        var joins =
                new JoinService(
                        CertificateAuthority.load(directory),
                        nodeNames,
                        transport::isRevoked,
                        Clock.SYSTEM,
                        config.port());
        if (config.joinPort() != 0) {
            var address = new InetSocketAddress(config.host(), config.joinPort());
            opened.accept(new JoinPort(address, joins, identity, threads));
        }
        opened.accept(
                new CertificateKeeper(
                        identity,
                        config.cert(),
                        old -> joins.renew(identity.get().self(), old),
                        transport,
                        threads));
        return new AuthorityParts(joins, threads);
    }

    private static Set<String> nodeNames(Tables tables) {
        return tables.nodes().stream().map(NodeRow::name).collect(Collectors.toSet());
    }
}
