package org.keelfs.node;

import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.config.ConfigFile;
import org.keelfs.process.BootWaits;
import org.keelfs.process.Daemon;
import org.keelfs.process.DaemonProcess;
import org.keelfs.process.HeapLimit;
import org.keelfs.process.LastLogError;
import org.keelfs.process.OldGeneration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The process of a storage node: reads the configuration and runs a {@link RunningNode} until a
 * signal or a fatal error.
 */
public final class StorageNode implements Daemon {
    private static final Logger LOG = LoggerFactory.getLogger(StorageNode.class);

    /** How long a signal waits for an orderly stop. */
    private static final long STOP_TIMEOUT_MS = 20_000;

    private static final int EXIT_FAILED = 1;

    /** For {@link java.util.ServiceLoader}. */
    public StorageNode() {}

    @Override
    public String name() {
        return "storage-node";
    }

    @Override
    public Class<? extends Record> settings() {
        return StorageNodeConfig.class;
    }

    @Override
    public int run(Path configFile) throws Exception {
        var config = ConfigFile.load(configFile, StorageNodeConfig.class);
        HeapLimit.apply(
                config.heapMib(),
                ((long) config.readBufferMib() + config.inFlightMib() + config.indexCacheMib())
                        << 20);
        HeapLimit.requireFits("index-memory", config.indexBytes());
        BootWaits.awaitForServer(config.cert(), config.host());
        DaemonProcess.start(config.dataDir());
        LastLogError.keepIn(config.dataDir());
        Thread.ofPlatform().daemon().name("keelfs-heap").start(() -> OldGeneration.watch(16, 25));
        var stop = new CountDownLatch(1);
        var stopped = new CountDownLatch(1);
        var failure = new AtomicReference<@Nullable Throwable>();
        var node =
                new RunningNode(
                        config,
                        e -> {
                            failure.compareAndSet(null, e);
                            stop.countDown();
                        });
        LOG.info("node {} listens on {}", config.name(), node.address());
        DaemonProcess.ready();
        var hook = new Thread(() -> onSignal(stop, stopped), "stop");
        Runtime.getRuntime().addShutdownHook(hook);
        DaemonProcess.onHangUp(node::renewCertificate);
        stop.await();
        var cause = failure.get();
        if (cause instanceof FsException refused) {
            // The command line prints the reason and chooses the exit code.
            node.close();
            stopped.countDown();
            Runtime.getRuntime().removeShutdownHook(hook);
            throw refused;
        }
        if (cause != null) {
            // Nothing more is written: after a failed store or a bug the memory cannot be trusted.
            LOG.error("node {} ends: {}", config.name(), cause.toString());
            Runtime.getRuntime().halt(EXIT_FAILED);
        }
        node.close();
        LOG.info("node {} stopped", config.name());
        stopped.countDown();
        return 0;
    }

    /** An orderly stop ends with exit code 0, not with that of the signal. */
    private static void onSignal(CountDownLatch stop, CountDownLatch stopped) {
        stop.countDown();
        int code = EXIT_FAILED;
        try {
            if (stopped.await(STOP_TIMEOUT_MS, TimeUnit.MILLISECONDS)) {
                code = 0;
            } else {
                LOG.error(
                        "not stopped after {} ms; the log has what was acknowledged",
                        STOP_TIMEOUT_MS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Runtime.getRuntime().halt(code);
    }
}
