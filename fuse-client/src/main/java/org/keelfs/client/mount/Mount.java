package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.FileServer;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.kernel.RootedKernelCache;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.permissions.IdMappedFileSystem;
import org.keelfs.client.permissions.NfsExportedFileSystem;
import org.keelfs.client.permissions.NoSetuidInSnapshots;
import org.keelfs.client.permissions.SambaSharedFileSystem;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.fuse.FuseMount;
import org.keelfs.fuse.jnr.JnrMount;
import org.keelfs.fuse.kernel.KernelMount;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.fuse.kernel.MountOptions;
import org.keelfs.model.Name;
import org.keelfs.process.DaemonProcess;
import org.keelfs.process.OldGeneration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Composition root of a mount: runs a {@link ClientStack} behind a kernel adapter until the file
 * system is unmounted. On SIGTERM or SIGINT it unmounts, writes everything back, and exits.
 */
public final class Mount {
    private static final Logger LOG = LoggerFactory.getLogger(Mount.class);

    /** Exit code: everything is written. */
    public static final int CLEAN = 0;

    /** Exit code: some bytes could not be written. The log names the files. */
    public static final int UNSAVED = 3;

    /**
     * Seconds allowed for a clean shutdown. {@code down} returns within a minute whatever has
     * failed, and stops the servers afterwards.
     */
    private static final int STOP_S = 42;

    /**
     * File in the state directory with the names of files that the last mount could not save, one a
     * line. {@code down} and {@code keelfs umount} read it.
     */
    public static final String UNSAVED_FILE = "unsaved";

    /** The kernel ends the connection within umount(2), unless the mount has a copy. */
    private static final Duration UNMOUNT_WAIT = Duration.ofSeconds(3);

    private static final Duration POLL = Duration.ofSeconds(1);

    private static final Duration UNMOUNT_MAX = Duration.ofSeconds(9);

    private Mount() {}

    /**
     * Mounts and serves until the file system is unmounted or a signal arrives. Returns the exit
     * code.
     *
     * @param onReady runs when the mount can be used
     * @throws MountException when the mount point cannot be used
     * @throws org.keelfs.base.FsException when the volume cannot be opened
     */
    public static int run(MountConfig config, Path dir, Runnable onReady) {
        DaemonProcess.start(config.stateDir());
        Thread.ofPlatform().daemon().name("keelfs-heap").start(() -> OldGeneration.watch(32, 25));
        var options =
                new MountOptions(
                        config.source(),
                        config.allowOther(),
                        config.flags(),
                        config.acl(),
                        MountOptions.READERS_BY_CPU,
                        MountOptions.MOVED_BYTES_MAX,
                        config.readAheadKb(),
                        config.locks(),
                        List.of(config.stateDir().toAbsolutePath()),
                        true,
                        config.syncfs());
        FuseMount mount =
                config.adapter().equals("jnr")
                        ? JnrMount.prepare(dir, options)
                        : KernelMount.prepare(dir, options);
        var subtree = new Subtree(config.path());
        KernelCache kernel = new RootedKernelCache(mount.cache(), subtree::nodeid);
        var jobs = new Jobs(new LinuxProcessTable(), dir.toString());
        ClientStack stack =
                ClientStack.open(
                        config, ClientKind.DAEMON, dir.toString(), mount.activity(), kernel, jobs);
        var lostAndFound = new LostAndFound(stack, kernel);
        var ended = new CountDownLatch(1);
        var stopping = new AtomicBoolean();
        int[] code = {CLEAN};
        Thread hook =
                new Thread(
                        () -> stop(mount, stack, config.stateDir(), ended, stopping, code),
                        "keelfs-stop");
        try {
            boolean _ = config.stateDir().resolve(UNSAVED_FILE).toFile().delete();
            lostAndFound.start();
            mount.start(
                    forKernel(subtree.open(stack.fileSystem()), mount, stack.vfs()),
                    inspector(stack, subtree, jobs));
            Runtime.getRuntime().addShutdownHook(hook);
            // SIGHUP only opens the log again. CertificateRenewer renews the certificate.
            DaemonProcess.onHangUp(() -> {});
            onReady.run();
            while (!mount.awaitEnd(POLL)) {
                // The mount's own threads serve the requests.
            }
            LOG.info("Unmounted {}", dir);
            lostAndFound.stop();
            code[0] = finish(stack, config.stateDir());
        } catch (RuntimeException e) {
            stack.close();
            throw e;
        } finally {
            ended.countDown();
            if (!stopping.get()) {
                boolean _ = removed(hook);
            }
        }
        return code[0];
    }

    /**
     * Frees a state directory whose process is unmounted, but still serves a container. That
     * process is not evicted.
     */
    public static void takeOver(Path stateDir) throws IOException {
        MountIdentity.disown(stateDir);
    }

    private static FileSystem forKernel(FileSystem subtree, FuseMount mount, Vfs vfs) {
        FileSystem files = new NoSetuidInSnapshots(subtree);
        if (files.privileges().isLoggedInUser()) {
            return new IdMappedFileSystem(
                    files, Host.ownId("unix:uid"), Host.ownId("unix:gid"), mount.cache());
        }
        // libfuse answers stat(2) from a lookup, so the jnr adapter cannot be exported.
        if (!(mount instanceof KernelMount)) {
            return files;
        }
        return new NfsExportedFileSystem(
                new SambaSharedFileSystem(
                        files, thread -> Processes.mayBeOf(FileServer.SAMBA, thread)),
                mount.cache(),
                thread -> Processes.mayBeOf(FileServer.NFS_GANESHA, thread),
                vfs::invalidateAllAttributes);
    }

    private static Inspector inspector(ClientStack stack, Subtree subtree, Jobs jobs) {
        return new Inspector() {
            @Override
            public byte[] answer(Name question, int uid, int thread) {
                boolean isOwner = uid == 0 || uid == Host.ownId("unix:uid");
                FsException.require(
                        isOwner || !question.toString().startsWith(MountInspector.TRACE),
                        Errno.EACCES,
                        "not the owner of the mount");
                if (question.toString().equals(MountInspector.CLUSTER)) {
                    // The requesting command is about to use the path in /proc/mounts.
                    subtree.requireUnmoved(stack.fileSystem());
                }
                if (question.toString().startsWith(MountInspector.JOBS)) {
                    return stack.inspector().answerAbout(jobs, question, uid, thread);
                }
                if (!question.toString().equals(MountInspector.SYNC)) {
                    return stack.inspector().answer(question, uid, thread);
                }
                stack.vfs().finalFlush().flushMappedPages();
                stack.vfs().finalFlush().syncAndReport(isOwner);
                return new byte[0];
            }

            @Override
            public void syncFileSystem() {
                stack.vfs().finalFlush().syncAndReport(false);
            }
        };
    }

    private static boolean removed(Thread hook) {
        try {
            return Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            return false;
        }
    }

    private static int finish(ClientStack stack, Path stateDir) {
        List<String> unsaved = stack.flush();
        if (unsaved.isEmpty()) {
            stack.close();
            return CLEAN;
        }
        int code = report(unsaved, stateDir);
        stack.abandon(); // Otherwise the session would stay suspended for days.
        return code;
    }

    private static int report(List<String> unsaved, Path stateDir) {
        unsaved.forEach(file -> LOG.error("Unsaved data is lost: {}", file));
        try {
            Files.write(stateDir.resolve(UNSAVED_FILE), unsaved);
        } catch (IOException e) {
            LOG.error("The names of unsaved files could not be written to {}", stateDir, e);
        }
        return UNSAVED;
    }

    /** Handles a signal. The process ends with the right code when everything is written. */
    private static void stop(
            FuseMount mount,
            ClientStack stack,
            Path stateDir,
            CountDownLatch ended,
            AtomicBoolean stopping,
            int[] code) {
        stopping.set(true);
        try {
            // umount(2) waits for mapped pages, which may in turn wait for unresponsive servers.
            if (mount.isMounted()
                    && !Thread.ofPlatform()
                            .daemon()
                            .start(() -> unmount(mount, stack))
                            .join(UNMOUNT_MAX)) {
                stack.vfs().finalFlush().giveUpMappedPages();
                mount.abort();
            }
            if (!ended.await(STOP_S, TimeUnit.SECONDS)) {
                LOG.error("Gave up after {} s", STOP_S);
                code[0] = report(stack.unsaved(), stateDir);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Runtime.getRuntime().halt(code[0]);
    }

    private static void unmount(FuseMount mount, ClientStack stack) {
        try {
            mount.unmount();
            if (mount.awaitEnd(UNMOUNT_WAIT) || !mount.isMounted()) {
                return;
            }
            LOG.warn(
                    "Another mount namespace, such as a container, still has the mount: programs that use it there will get errors");
        } catch (MountException e) {
            LOG.warn(
                    "{}; detaching it: programs that still use it will get errors", e.getMessage());
            mount.detach();
        }
        stack.flushMappedPages();
        mount.abort();
    }
}
