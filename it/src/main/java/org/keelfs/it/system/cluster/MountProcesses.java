package org.keelfs.it.system.cluster;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.LongBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.mount.AdapterParts;
import org.keelfs.client.mount.ClientKind;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.StaleSnapshots;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.PrivateMemory;
import org.keelfs.client.restart.SharedMemory;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.it.system.kernel.KernelModel;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;

/**
 * The successive processes of one mount. This class stands in for scripts/mount-supervisor and for
 * the product's {@code Restarts} and {@code Successor}. The release and the takeover of the session
 * are the product's own.
 */
final class MountProcesses {
    private record Daemon(VirtualProcess process, ClientStack stack) {}

    /** Memory of the host. No process may be killed while it has the lock of this object. */
    private static final class HostMemory implements SharedMemory {
        private final PrivateMemory bytes = new PrivateMemory();

        private static <T> T atOnce(Supplier<T> step) {
            JdkHooks.unscheduledDepth++;
            try {
                return step.get();
            } finally {
                JdkHooks.unscheduledDepth--;
            }
        }

        @Override
        public LongBuffer words(int wordsMin) {
            return atOnce(() -> bytes.words(wordsMin));
        }

        @Override
        public ByteBuffer slab(int index) {
            return atOnce(() -> bytes.slab(index));
        }

        @Override
        public boolean isFile() {
            return false;
        }
    }

    private final VirtualHost host;
    private final Path config;
    private final Journal journal;
    private final SplittableRandom random;
    private final KernelModel kernel;
    private final List<VirtualProcess> all = new ArrayList<>();
    private final SharedMemory memory = new HostMemory();
    private Daemon serving;
    private @Nullable Daemon standby;
    private @Nullable ReleasedSession handover;

    /**
     * Mounts the volume.
     *
     * @throws CompletionException if the servers refuse
     */
    MountProcesses(
            VirtualHost host,
            Path config,
            Journal journal,
            SplittableRandom random,
            KernelModel kernel) {
        this.host = host;
        this.config = config;
        this.journal = journal;
        this.random = random;
        this.kernel = kernel;
        Daemon first = open(false);
        this.serving = first;
        first.process.call(
                () -> {
                    first.stack.takeover().asFirst(all.size());
                    startLostAndFound(first);
                    serve(first);
                    return first;
                });
    }

    KernelModel kernel() {
        return kernel;
    }

    VirtualProcess process() {
        return serving.process;
    }

    ClientStack stack() {
        return serving.stack;
    }

    /** Kills all processes, and aborts the connection. */
    void abort() {
        all.forEach(VirtualProcess::kill);
        kernel.abort();
    }

    private Daemon open(boolean isSuccessor) {
        VirtualProcess process = host.startProcess();
        all.add(process);
        try {
            return new Daemon(process, process.call(() -> openStack(isSuccessor)));
        } catch (CompletionException e) {
            process.kill();
            throw e;
        }
    }

    private ClientStack openStack(boolean isSuccessor) {
        var record = new MountRecord(memory);
        var jobs = new Jobs(kernel.processTable(), "/mnt", record);
        var settings = ConfigFile.load(config, MountConfig.class);
        return ClientStack.open(
                settings,
                ClientKind.DAEMON,
                "/mnt",
                new AdapterParts(
                        new Activity(List::of),
                        kernel,
                        jobs,
                        record,
                        isSuccessor,
                        () -> !settings.syncfs().equals("off"),
                        true));
    }

    private void startLostAndFound(Daemon daemon) throws ReflectiveOperationException {
        Class<?> lostAndFound = Class.forName(ClientStack.class.getPackageName() + ".LostAndFound");
        Constructor<?> create =
                lostAndFound.getDeclaredConstructor(
                        ClientStack.class, KernelCache.class, Path.class);
        Method start = lostAndFound.getDeclaredMethod("start");
        create.setAccessible(true);
        start.setAccessible(true);
        start.invoke(
                create.newInstance(
                        daemon.stack,
                        kernel,
                        ConfigFile.load(config, MountConfig.class).stateDir()));
    }

    private void serve(Daemon daemon) {
        var files = new StaleSnapshots(daemon.stack.fileSystem(), daemon.stack.vfs());
        kernel.connection().connect(daemon.process, files, daemon.stack.requests());
    }

    /**
     * Runs a planned restart, and returns why it has failed, or an empty string.
     *
     * @param crashAfterNs the time after which the process that is then in charge is killed
     */
    String restart(long crashAfterNs) {
        long beganNs = VirtualTime.now();
        Daemon old = serving;
        var failure = new CompletableFuture<String>();
        old.process.spawn("restart", () -> release(old, failure));
        VirtualTime.await(crashAfterNs, failure::isDone);
        if (!failure.getNow("").isEmpty()) {
            journal.add(host + " is not restarted: " + failure.join());
            if (standby instanceof Daemon unneeded) {
                standby = null;
                unneeded.process.call(Executors.callable(unneeded.stack::abandon));
                unneeded.process.kill();
            }
            return failure.join();
        }
        replace(failure.isDone() ? crashAfterNs - (VirtualTime.now() - beganNs) : Long.MAX_VALUE);
        return "";
    }

    private void release(Daemon old, CompletableFuture<String> failure) {
        try {
            standby = open(true);
            handover = old.stack.release().describe();
            failure.complete("");
        } catch (FsException | CompletionException e) {
            failure.complete(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Kills the process that serves the mount, and returns when another one serves it.
     *
     * @param crashAfterNs the time after which the successor is killed too, unless it has finished
     */
    void replace(long crashAfterNs) {
        Daemon ready = standby;
        standby = null;
        all.stream()
                .filter(each -> ready == null || !each.equals(ready.process))
                .forEach(VirtualProcess::kill);
        kernel.onDaemonDied();
        journal.add(host + (handover == null ? " has crashed" : " has released its session"));
        VirtualTime.sleep(VirtualTime.between(random, MS, 2 * S));
        Daemon next = ready == null ? openPatiently() : ready;
        serving = next;
        var done = new CompletableFuture<Void>();
        next.process.spawn("takeover", () -> takeOver(next, done));
        VirtualTime.await(Math.max(0, crashAfterNs), done::isDone);
        if (done.isDone()) {
            done.join();
        } else {
            replace(Long.MAX_VALUE);
        }
    }

    private Daemon openPatiently() {
        while (true) {
            try {
                return open(true);
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof FsException)) {
                    throw e;
                }
                VirtualTime.sleep(S);
            }
        }
    }

    private void takeOver(Daemon next, CompletableFuture<Void> done) {
        try {
            ReleasedSession released = handover;
            Facts facts = next.stack.takeover().takeRecord(released);
            startLostAndFound(next);
            next.stack.takeover().takeOver(all.size(), facts, released, () -> handover = null);
            serve(next);
            next.stack.takeover().onServing(() -> {});
            next.stack.onTakenOver();
            journal.add(host + " has a new process");
            done.complete(null);
        } catch (IOException | ReflectiveOperationException | RuntimeException e) {
            done.completeExceptionally(e);
        }
    }
}
