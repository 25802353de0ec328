package org.keelfs.it.system.cluster;

import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualDisk;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.metadata.MetadataConfig;
import org.keelfs.metadata.RunningServer;
import org.keelfs.node.RunningNode;
import org.keelfs.node.StorageNodeConfig;

/** A host that runs a metadata server or a storage node. */
public final class ServerHost implements ClusterMember {
    private interface Launcher {
        AutoCloseable launch(Consumer<Throwable> onFatal) throws IOException;
    }

    /** Part of the message with which the cluster refuses a store that it has removed. */
    public static final String REMOVED = "which was removed: move the directory away";

    /** Part of the message with which a metadata server ends that a restore has replaced. */
    public static final String REPLACED = "as a restore does with all former servers";

    private final VirtualHost host;
    private final Journal journal;
    private final Launcher launcher;
    private @Nullable VirtualProcess process;
    private @Nullable AutoCloseable running;

    /**
     * A server may exit when its disk is full. Such a failure is tolerated until the server has
     * been restarted.
     */
    private boolean diskWasFull;

    private boolean diskIsFull;

    /** The cluster has removed this store, so it stays down. */
    private boolean isRemoved;

    private ServerHost(VirtualHost host, Journal journal, Launcher launcher) {
        this.host = host;
        this.journal = journal;
        this.launcher = launcher;
    }

    static ServerHost ofServer(VirtualHost host, Path config, Journal journal) {
        return new ServerHost(
                host,
                journal,
                onFatal -> {
                    var server =
                            new RunningServer(
                                    ConfigFile.load(config, MetadataConfig.class), onFatal);
                    VirtualProcess own = SeededScheduler.process();
                    server.onRemoved(() -> SeededScheduler.active().after(0, own::kill));
                    return server;
                });
    }

    static ServerHost ofNode(VirtualHost host, Path config, Journal journal) {
        return new ServerHost(
                host,
                journal,
                onFatal ->
                        new RunningNode(ConfigFile.load(config, StorageNodeConfig.class), onFatal));
    }

    @Override
    public VirtualHost host() {
        return host;
    }

    @Override
    public VirtualProcess process() {
        return Objects.requireNonNull(process, "it has never been started");
    }

    public boolean isRunning() {
        return process != null && process.isAlive();
    }

    @Override
    public void start() {
        if (!isRunning() && !isRemoved) {
            VirtualProcess started = host.startProcess();
            process = started;
            diskWasFull = diskIsFull;
            running = started.call(() -> launcher.launch(failure -> onFatal(started, failure)));
        }
    }

    private void onFatal(VirtualProcess failed, Throwable failure) {
        if (String.valueOf(failure.getMessage()).contains(REMOVED)
                || String.valueOf(failure.getMessage()).contains(REPLACED)) {
            // The refusal is also logged as an error, which fails the run unless it is expected.
            journal.add(host + " exits: " + failure);
            isRemoved = true;
            SeededScheduler.active().after(0, failed::kill);
            return;
        }
        if (!diskWasFull) {
            journal.fail(host + " gives up", failure);
            return;
        }
        journal.add(host + " exits: " + failure);
        SeededScheduler.active().after(0, failed::kill);
        if (!diskIsFull) {
            // Restart it, as systemd would. While the disk is full, the end of that fault restarts
            // it instead.
            SeededScheduler.active()
                    .after(S, () -> host.startProcess().spawn("systemd", this::start));
        }
    }

    @Override
    public void kill() {
        process().kill();
    }

    /** Shuts the server down cleanly, as SIGTERM does. */
    public void stop() {
        if (isRemoved) {
            return;
        }
        process()
                .call(
                        () -> {
                            Objects.requireNonNull(running).close();
                            return true;
                        });
        kill();
    }

    /**
     * Simulates another application that fills the disk.
     *
     * @return the action that frees the space, and restarts the server if it has exited
     */
    public Runnable fillDisk(long freeBytes) {
        diskWasFull = true;
        diskIsFull = true;
        host.disk().setFreeBytes(freeBytes);
        return () -> {
            diskIsFull = false;
            host.disk().setFreeBytes(VirtualDisk.PLENTY_BYTES);
            VirtualTime.sleep(1); // An exit that is due happens first.
            start();
        };
    }

    /** Whether the disk has been full since the server was started. */
    boolean hasBeenFull() {
        return diskWasFull;
    }

    boolean mayLogError(VirtualHost logging) {
        return logging.equals(host) && diskWasFull;
    }

    @Override
    public String toString() {
        return host.name();
    }
}
