package org.keelfs.metadata;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.backup.StoreRestorer;
import org.keelfs.config.TlsFiles;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.process.DaemonProcess;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcServer;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/**
 * A running metadata server with all its parts. {@link #close} shuts it down in an orderly way.
 * Thread-safe.
 */
public final class RunningServer implements AutoCloseable {
    /**
     * Interval between watchdog notifications, far below the limit of 120 s in the systemd unit.
     */
    private static final long WATCHDOG_MS = 10_000;

    private final Closer open = new Closer();
    private final MetadataConfig config;
    private final InetSocketAddress address;
    private final RpcTransport transport;
    private final Leadership leadership;

    /**
     * Starts everything.
     *
     * @param onFatal called for a failure that the server cannot survive, after which the process
     *     must exit
     * @throws IOException with a one-line message
     */
    public RunningServer(MetadataConfig config, Consumer<Throwable> onFatal) throws IOException {
        this.config = config;
        try {
            TlsIdentity identity = readIdentity();
            var _ = GroupMembership.isWanted(config); // Throws before anything is written.
            Files.createDirectories(config.dataDir());
            lock(config.dataDir());
            BackupParts.deleteCheckpoints(config);
            var disk = new ServerDisk(config.dataDir(), (long) config.storeReserveMib() << 20);
            transport =
                    open.add(
                            new RpcTransport(
                                    identity,
                                    RpcConfig.DEFAULT.withEventLoops(config.eventLoops())));
            var monitoring = open.add(new ServerMonitoring(config, this::readIdentity, transport));
            var authority = new AuthorityParts(config, transport);
            var parts =
                    new ServerParts(
                            config,
                            this::readIdentity,
                            transport,
                            monitoring,
                            disk,
                            authority,
                            onFatal);
            leadership = open.add(new Leadership(parts));
            monitoring.start(leadership);
            var port = new InetSocketAddress(config.host(), config.port());
            RpcServer server =
                    open.add(
                            transport.listen(
                                    port,
                                    RpcAccessPolicy.METADATA_SERVER,
                                    leadership,
                                    config.quic()));
            address = server.address();
            leadership.onListening(server);
            open.add(authority).start(leadership, this::readIdentity, _ -> renewCertificate());
            startWatchdog();
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** The address that it listens on. */
    public InetSocketAddress address() {
        return address;
    }

    /** Reads the certificate again, for new connections. */
    public void renewCertificate() throws IOException {
        TlsIdentity identity = readIdentity();
        transport.renew(identity);
        leadership.renew(identity);
    }

    /** Runs the action when the group has removed this server. The process must then exit. */
    public void onRemoved(Runnable action) {
        var _ = leadership.removed().thenRun(action);
    }

    private TlsIdentity readIdentity() {
        return TlsFiles.load(config.ca(), config.cert(), config.key(), Role.METADATA);
    }

    /**
     * Notifies the systemd watchdog through the services' executor, so that systemd restarts a
     * server whose executor is stuck.
     */
    private void startWatchdog() {
        ScheduledExecutorService timer =
                Executors.newSingleThreadScheduledExecutor(
                        Thread.ofPlatform().daemon().name("metadata-watchdog").factory());
        open.add(timer::shutdownNow);
        var _ =
                timer.scheduleWithFixedDelay(
                        () -> leadership.whenIdle(() -> timer.execute(DaemonProcess::alive)),
                        WATCHDOG_MS,
                        WATCHDOG_MS,
                        TimeUnit.MILLISECONDS);
    }

    private void lock(Path directory) throws IOException {
        FileChannel channel =
                open.add(
                        FileChannel.open(
                                directory.resolve("lock"),
                                StandardOpenOption.CREATE,
                                StandardOpenOption.WRITE));
        FileLock held;
        try {
            held = channel.tryLock();
        } catch (OverlappingFileLockException e) {
            held = null;
        }
        if (held == null) {
            throw new IOException(
                    "store " + directory + " is in use by another process",
                    new OverlappingFileLockException());
        }
        Path unfinished = directory.resolve(StoreRestorer.NEW_AUTHORITY_DIRECTORY);
        if (Files.exists(unfinished)) {
            throw new IOException(
                    "`keelfs metadata restore --new-authority` was interrupted, as %s shows: run it again"
                            .formatted(unfinished));
        }
    }

    /** Refuses new calls, syncs the log and frees everything. */
    @Override
    public void close() {
        open.close();
    }
}
