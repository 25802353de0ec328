package org.keelfs.metadata;

import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import org.keelfs.config.ConfigFile;
import org.keelfs.process.BootWaits;
import org.keelfs.process.Daemon;
import org.keelfs.process.DaemonProcess;
import org.keelfs.process.HeapLimit;
import org.keelfs.process.LastLogError;
import org.keelfs.process.OldGeneration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The process {@code keelfs metadata-server}. */
public final class MetadataServer implements Daemon {
    private static final Logger LOG = LoggerFactory.getLogger(MetadataServer.class);

    /** Exit code after a fatal failure (EX_SOFTWARE of sysexits.h). */
    private static final int EXIT_FATAL = 70;

    /** Maximum heap used by one session, excluding its leases and locks. */
    private static final long SESSION_BYTES = 30_000;

    @Override
    public String name() {
        return "metadata-server";
    }

    @Override
    public Class<? extends Record> settings() {
        return MetadataConfig.class;
    }

    @Override
    public int run(Path file) throws Exception {
        MetadataConfig config = ConfigFile.load(file, MetadataConfig.class);
        HeapLimit.apply(
                config.heapMib(),
                ((long) config.storeCacheMib() + config.storeMemtableMib()) << 20);
        HeapLimit.requireFits("sessions-max", config.sessionsMax() * SESSION_BYTES);
        BootWaits.awaitForServer(config.cert(), config.host());
        DaemonProcess.start(config.dataDir());
        LastLogError.keepIn(config.dataDir());
        // With a million leases, each collection stops all mounts for half a second.
        Thread.ofPlatform().daemon().name("keelfs-heap").start(() -> OldGeneration.watch(16, 100));
        CountDownLatch stop = new CountDownLatch(1);
        try (var server = new RunningServer(config, MetadataServer::halt)) {
            DaemonProcess.onStop(stop::countDown);
            DaemonProcess.onHangUp(server::renewCertificate);
            LOG.info("{} listens on {}", config.name(), server.address());
            server.onRemoved(stop::countDown);
            DaemonProcess.ready();
            stop.await();
            LOG.info("{} stops", config.name());
        }
        return 0;
    }

    private static void halt(Throwable failure) {
        LOG.error("The metadata server has to end", failure);
        Runtime.getRuntime().halt(EXIT_FATAL);
    }
}
