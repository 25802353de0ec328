package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.FileServer;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.kernel.RootedKernelCache;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.permissions.IdMappedFileSystem;
import org.keelfs.client.permissions.NfsExportedFileSystem;
import org.keelfs.client.permissions.NoPrivilegesInSnapshots;
import org.keelfs.client.permissions.SambaSharedFileSystem;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.PrivateMemory;
import org.keelfs.fuse.FuseMount;
import org.keelfs.fuse.jnr.JnrMount;
import org.keelfs.fuse.kernel.KernelConnection;
import org.keelfs.fuse.kernel.KernelMount;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.process.DaemonProcess;
import org.keelfs.process.OldGeneration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Composition root of a mount: runs a {@link ClientStack} behind a kernel adapter until the file
 * system is unmounted. On SIGTERM or SIGINT it unmounts, writes everything back, and exits. {@link
 * #run} starts the first process of a mount, and {@link Successor} starts the later ones.
 */
public final class Mount {
    private static final Logger LOG = LoggerFactory.getLogger(Mount.class);

    /** Exit code: everything is written. */
    public static final int CLEAN = 0;

    private static final int FAILED = 1;

    /**
     * Exit code: the servers lack some changes. {@link UnsavedFiles} says whether they are kept.
     */
    public static final int UNSAVED = 3;

    /**
     * How long after a signal the remaining changes go to the spool. {@code down} kills a mount
     * after 45 s, and systemd after 90 s or more.
     */
    private static final Duration STOP_MAX = Duration.ofSeconds(38);

    /** The kernel ends the connection within umount(2), unless the mount has a copy. */
    private static final Duration UNMOUNT_WAIT = Duration.ofSeconds(3);

    private static final Duration POLL = Duration.ofSeconds(1);

    /**
     * How long a new mount waits for the spool to be stored, before it shows the files without it.
     */
    private static final Duration SPOOL_WAIT = Duration.ofSeconds(20);

    private static final Duration UNMOUNT_MAX = Duration.ofSeconds(9);

    private final MountConfig config;
    private final Path dir;
    private final FuseMount adapter;
    private final @Nullable Supervisor supervisor;
    private final MountRecord record;
    private final Subtree subtree;
    private final Jobs jobs;
    private final ClientStack stack;
    private final LostAndFound lostAndFound;
    private final SpoolRestorer spools;
    private final Restarts restarts;
    private final CountDownLatch ended = new CountDownLatch(1);

    private final CompletableFuture<@Nullable Void> unmounted = new CompletableFuture<>();
    private volatile int exitCode = CLEAN;
    private volatile boolean unmountsItself;

    /** Whether umount(2) waits for the last flush, however long that takes. */
    private volatile boolean isAwaited;

    /** Opens the volume. */
    Mount(
            MountConfig config,
            Path dir,
            FuseMount adapter,
            @Nullable Supervisor supervisor,
            MountRecord record,
            boolean isSuccessor) {
        this.config = config;
        this.dir = dir;
        this.adapter = adapter;
        this.supervisor = supervisor;
        this.record = record;
        this.subtree = new Subtree(config.path());
        KernelCache kernel = new RootedKernelCache(adapter.cache(), subtree::nodeid);
        this.jobs = new Jobs(new LinuxProcessTable(), dir.toString(), record);
        var parts =
                new AdapterParts(
                        adapter.activity(),
                        kernel,
                        jobs,
                        record,
                        isSuccessor,
                        () -> adapter.obstacleToSync().isEmpty(),
                        true);
        this.stack = ClientStack.open(config, ClientKind.DAEMON, dir.toString(), parts);
        this.lostAndFound = new LostAndFound(stack, kernel, config.stateDir());
        this.spools = new SpoolRestorer(config, dir, stack, lostAndFound);
        this.restarts = new Restarts(stack, spools, adapter, supervisor);
        if (adapter instanceof KernelMount served && supervisor != null) {
            served.serveIn(stack.requests());
        }
    }

    /**
     * Mounts and serves until the file system is unmounted or a signal arrives. Returns the exit
     * code.
     *
     * @param supervisor the parent of this process, or null if the mount has none
     * @param onReady runs when the mount can be used
     * @throws MountException when the mount point cannot be used
     * @throws org.keelfs.base.FsException when the volume cannot be opened
     */
    public static int run(
            MountConfig config, Path dir, @Nullable Supervisor supervisor, Runnable onReady)
            throws IOException {
        startDaemon(config);
        List<Integer> devices = supervisor == null ? List.of() : supervisor.devices();
        boolean isJnr = config.adapter().equals("jnr");
        if (isJnr) {
            devices.forEach(DaemonProcess::closeDescriptor);
        }
        FuseMount adapter =
                isJnr
                        ? JnrMount.prepare(dir, config.mountOptions())
                        : KernelMount.prepare(dir, config.mountOptions(), devices);
        var record = new MountRecord(new PrivateMemory());
        if (supervisor != null && config.restart() && !isJnr) {
            supervisor.shareMemory();
            record = supervisor.record();
        }
        var mount = new Mount(config, dir, adapter, supervisor, record, false);
        try {
            mount.startFirst();
            onReady.run();
        } catch (IOException | RuntimeException e) {
            mount.unmountsItself = true;
            adapter.close();
            mount.stack.close();
            mount.ended.countDown();
            throw e;
        }
        return mount.serve();
    }

    static void startDaemon(MountConfig config) {
        DaemonProcess.start(config.stateDir());
        Thread.ofPlatform().daemon().name("keelfs-heap").start(() -> OldGeneration.watch(32, 25));
    }

    ClientStack stack() {
        return stack;
    }

    private void startFirst() throws IOException {
        UnsavedFiles.delete(config.stateDir());
        stack.takeover().asFirst(ProcessHandle.current().pid());
        lostAndFound.start();
        spools.start(SPOOL_WAIT);
        start(subtree.open(stack.fileSystem(), this::filesAt), false);
        Runtime.getRuntime().addShutdownHook(new Thread(this::onShutdown, "keelfs-stop"));
        KernelConnection connection =
                adapter instanceof KernelMount kernel ? kernel.connection() : null;
        String obstacle = obstacleToRestart(connection);
        if (supervisor != null && connection != null && adapter instanceof KernelMount served) {
            supervisor.addToHead(
                    MountHeads.of(
                                    config,
                                    dir,
                                    stack.volumeId(),
                                    subtree.inode(InodeId.ROOT),
                                    connection)
                            .toBuilder()
                            .setSupervisor(supervisor.pid())
                            .build());
            supervisor.onMounted(dir, served.abortFile(), obstacle.isEmpty());
            if (obstacle.isEmpty()) {
                supervisor.reportProgress(served::readsRequests);
            }
        }
        if (obstacle.isEmpty()) {
            restarts.allow();
        } else {
            restarts.forbid(obstacle);
            LOG.info("This mount will not outlive its process, because {}", obstacle);
        }
    }

    /** Returns an empty string if another process can take this mount over. */
    private String obstacleToRestart(@Nullable KernelConnection connection) {
        if (!config.restart()) {
            return "it was mounted with the setting restart=false";
        }
        if (!(adapter instanceof KernelMount)) {
            return "it uses the adapter jnr";
        }
        if (supervisor == null || connection == null) {
            return "it has no supervisor, which needs the launcher `keelfs`, /proc and a writable /dev/shm or /tmp";
        }
        return connection.canResend() ? "" : "the kernel is older than Linux 6.9";
    }

    /**
     * Starts to serve a mount that this process has taken over.
     *
     * @param top the directory that the mount shows, wherever it is now
     * @param isExported whether an NFS server uses the mount
     * @param pausedNs the {@link System#nanoTime} since which applications are waiting
     * @return how long they have waited
     */
    Duration startAgain(InodeId top, boolean isExported, long pausedNs) {
        UnsavedFiles.delete(config.stateDir());
        FileSystem files = subtree.openAt(filesAt(top), top);
        Duration paused = restarts.allowAfter(() -> start(files, isExported), pausedNs);
        stack.onTakenOver();
        spools.start(Duration.ZERO);
        return paused;
    }

    /** Begins to save the data that conflicts cost, which a takeover may already find. */
    void startLostAndFound() {
        lostAndFound.start();
    }

    private void start(FileSystem files, boolean isExported) {
        adapter.start(forKernel(files, isExported), new Questions());
        LOG.info("The mount at {} {}", dir, syncMode());
    }

    private String syncMode() {
        return config.describeSyncMode(adapter.obstacleToSync());
    }

    /** Waits until the file system is unmounted, saves everything, and returns the exit code. */
    int serve() {
        try {
            if (config.killOnLostLock()
                    && adapter instanceof KernelMount kernel
                    && kernel.connection() instanceof KernelConnection connection) {
                var killer = new LostLockKiller(stack.vfs(), connection.mounted().device());
                Thread.ofPlatform().daemon().name("keelfs-lost-locks").start(killer::run);
            }
            // SIGHUP only opens the log again. CertificateRenewer renews the certificate.
            DaemonProcess.onHangUp(() -> {});
            Thread.ofPlatform().daemon().name("keelfs-end").start(this::awaitDisconnection);
            var _ = unmounted.join();
            onStopping();
            LOG.info("Unmounted {}", dir);
            spools.stop();
            exitCode = finish();
            return exitCode;
        } catch (RuntimeException e) {
            exitCode = FAILED;
            onEnding();
            stack.close();
            throw e;
        } finally {
            ended.countDown();
        }
    }

    private void awaitDisconnection() {
        while (!adapter.awaitEnd(POLL)) {
            // The mount's own threads serve the requests.
        }
        unmounted.complete(null);
    }

    private void onStopping() {
        restarts.forbid("it is being unmounted");
        if (supervisor != null) {
            supervisor.onStopping();
        }
    }

    private void onEnding() {
        if (supervisor != null) {
            supervisor.onEnding();
        }
    }

    /**
     * Frees a state directory whose process is unmounted, but still serves a container. That
     * process is not evicted.
     */
    public static void takeOver(Path stateDir) throws IOException {
        MountIdentity.disown(stateDir);
    }

    /** The jnr adapter works with paths, so the kernel refers to none of its inodes. */
    private FileSystem filesAt(InodeId top) {
        FileSystem files = stack.fileSystemAt(top);
        return adapter instanceof KernelMount ? new StaleSnapshots(files, stack.vfs()) : files;
    }

    private FileSystem forKernel(FileSystem shown, boolean isExported) {
        FileSystem files =
                new NoPrivilegesInSnapshots(
                        config.sync() ? new SynchronousFileSystem(shown) : shown);
        if (files.privileges().isLoggedInUser()) {
            return new IdMappedFileSystem(
                    files, Host.ownId("unix:uid"), Host.ownId("unix:gid"), adapter.cache());
        }
        // libfuse answers stat(2) from a lookup, so the jnr adapter cannot be exported.
        if (!(adapter instanceof KernelMount)) {
            return files;
        }
        var exported =
                new NfsExportedFileSystem(
                        new SambaSharedFileSystem(
                                files, thread -> Processes.mayBeOf(FileServer.SAMBA, thread)),
                        adapter.cache(),
                        config.path().indexOf(Name.SNAPSHOTS) == 0,
                        thread -> Processes.mayBeOf(FileServer.NFS_GANESHA, thread),
                        () -> {
                            record.add(new Fact.Exported());
                            stack.vfs().invalidateAllAttributes();
                        });
        if (isExported) {
            exported.markExported();
        }
        return exported;
    }

    /** Answers the queries that commands make through extended attributes of the mount. */
    private final class Questions implements Inspector {
        @Override
        public byte[] answer(Name question, int uid, int thread) {
            String text = question.toString();
            boolean isOwner = uid == 0 || uid == Host.ownId("unix:uid");
            FsException.require(
                    isOwner
                            || !(text.startsWith(MountInspector.TRACE)
                                    || text.startsWith(MountInspector.BIND)
                                    || text.startsWith(MountInspector.UNBIND)
                                    || text.startsWith(MountInspector.RESTART)),
                    Errno.EACCES,
                    "not the owner of the mount");
            if (text.equals(MountInspector.RESTART) || text.startsWith(MountInspector.RESTART_IN)) {
                FsException.require(
                        Processes.sharesPidNamespace(thread),
                        Errno.EACCES,
                        "a container may not restart the mount");
                long adopter =
                        text.equals(MountInspector.RESTART)
                                ? 0
                                : Long.parseLong(
                                        text.substring(MountInspector.RESTART_IN.length()));
                return stack.inspector().toJson(restarts.request(adopter));
            }
            if (text.equals(MountInspector.RESTART_STATE)) {
                return stack.inspector().toJson(restarts.state());
            }
            if (text.equals(MountInspector.SYNC_MODE)) {
                return syncMode().getBytes(StandardCharsets.UTF_8);
            }
            if (text.equals(MountInspector.CLUSTER)) {
                // The requesting command is about to use the path in /proc/mounts.
                subtree.requireUnmoved(stack.fileSystem());
            }
            if (text.startsWith(MountInspector.JOBS)) {
                return stack.inspector().answerAbout(jobs, question, uid, thread);
            }
            if (text.startsWith(MountInspector.BIND)) {
                bind(text.substring(MountInspector.BIND.length()).split("\\.", -1));
            } else if (text.startsWith(MountInspector.UNBIND)) {
                stack.vfs()
                        .binds()
                        .unbind(Long.parseLong(text.substring(MountInspector.UNBIND.length())));
            } else if (text.equals(MountInspector.SYNC)) {
                stack.vfs().finalFlush().flushMappedPages();
                stack.vfs().finalFlush().syncAndReport(isOwner);
            } else {
                return stack.inspector().answer(question, uid, thread);
            }
            return new byte[0];
        }

        private void bind(String[] fields) {
            var bound =
                    new Fact.Bound(
                            Long.parseLong(fields[0]),
                            stack.vfs().in(new InodeId(Long.parseLong(fields[1]))),
                            AtimePolicy.valueOf(fields[2]),
                            Boolean.parseBoolean(fields[3]));
            stack.vfs().binds().bind(bound);
        }

        @Override
        public void syncFileSystem(boolean getsErrors) {
            if (getsErrors) {
                stack.vfs().finalFlush().syncAndReport(false);
            } else {
                stack.vfs().finalFlush().syncWithoutReport();
            }
        }

        @Override
        public void onUnmount(boolean isPatient) {
            if (unmountsItself) {
                return;
            }
            isAwaited = isPatient;
            unmounted.complete(null);
            try {
                ended.await();
            } catch (InterruptedException _) {
                // The caller was killed, and the flush continues without it.
            } finally {
                isAwaited = false;
            }
        }
    }

    private int finish() {
        if (!stack.flush(() -> isAwaited && !unmountsItself).isEmpty()) {
            return keepUnsaved();
        }
        lostAndFound.awaitKept();
        List<String> spooled = lostAndFound.stop();
        if (!spooled.isEmpty()) {
            new UnsavedFiles(spooled, true).write(config.stateDir());
        }
        onEnding();
        stack.close();
        return spooled.isEmpty() ? CLEAN : UNSAVED;
    }

    /**
     * Leaves the changes that the servers lack to the next mount, and returns the exit code. Runs
     * once.
     */
    synchronized int keepUnsaved() {
        if (exitCode == UNSAVED) {
            return UNSAVED;
        }
        exitCode = UNSAVED;
        List<String> unsaved =
                Stream.concat(stack.unsaved().stream(), lostAndFound.stop().stream())
                        .distinct()
                        .toList();
        try {
            Path file = SpoolWriter.keepSession(stack.parts(), config.stateDir());
            UnsavedFiles.reportKept(unsaved, file, config.stateDir());
            onEnding();
        } catch (IOException | FsException e) {
            LOG.error("The spool cannot be written: {}", e.toString());
            UnsavedFiles.reportLost(unsaved, config.stateDir());
            onEnding();
            stack.abandon(); // Otherwise the session would stay suspended for days.
        }
        return UNSAVED;
    }

    private void onShutdown() {
        // Otherwise the process is exiting by itself.
        if (ended.getCount() > 0) {
            stop(System.nanoTime());
        }
    }

    /**
     * Handles a signal. The process ends with the right code when everything is written.
     *
     * @param signalNs the {@link System#nanoTime} of the signal
     */
    void stop(long signalNs) {
        long deadlineNs = signalNs + STOP_MAX.toNanos();
        unmountsItself = true;
        onStopping();
        try {
            // umount(2) waits for mapped pages, which may in turn wait for unresponsive servers.
            if (adapter.isMounted()
                    && !unmounted.isDone()
                    && !Thread.ofPlatform().daemon().start(this::unmount).join(UNMOUNT_MAX)) {
                stack.vfs().finalFlush().giveUpMappedPages();
                adapter.abort();
            }
            if (!ended.await(deadlineNs - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                LOG.error("Gave up after {} s", STOP_MAX.toSeconds());
                spools.stop();
                exitCode = keepUnsaved();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Runtime.getRuntime().halt(exitCode);
    }

    private void unmount() {
        try {
            adapter.unmount();
            if (adapter.awaitEnd(UNMOUNT_WAIT) || !adapter.isMounted()) {
                return;
            }
            LOG.warn(
                    "Another mount namespace, such as a container, still has the mount: programs that use it there will get errors");
        } catch (MountException e) {
            LOG.warn(
                    "{}; detaching it: programs that still use it will get errors", e.getMessage());
            adapter.detach();
        }
        stack.flushMappedPages();
        adapter.abort();
    }
}
