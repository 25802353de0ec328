package org.keelfs.client.mount;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.base.Release;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.RestartState;
import org.keelfs.client.meta.ServerReplies;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.fuse.kernel.KernelMount;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.model.InodeId;
import org.keelfs.process.DaemonProcess;
import org.keelfs.wire.proto.RestartProto.MountHead;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a process that takes over an existing mount, after a planned restart or a crash
 * (docs/design/restart.md). If this process fails, it leaves the file system mounted, because
 * either the previous process is still running or the supervisor will start another one.
 */
public final class Successor {
    private static final Logger LOG = LoggerFactory.getLogger(Successor.class);

    /** Applications are waiting when the previous process ends, so look often. */
    private static final Duration PREDECESSOR_POLL = Duration.ofMillis(2);

    private static final Duration CONNECTION_POLL = Duration.ofMillis(200);
    private static final Duration RETRY = Duration.ofSeconds(1);

    /** A signal lets a takeover finish for this long, so that the mount can end cleanly. */
    private static final Duration TAKEOVER_MAX = Duration.ofSeconds(15);

    /** The exit code with which a shell reports SIGINT. */
    private static final int INTERRUPTED = 130;

    /** The exit code of a mount that cannot be taken over, but has saved everything. */
    private static final int FAILED = 1;

    /** A state that has crashed this many successors is given up. */
    private static final int TAKEOVERS_MAX = 3;

    private final MountConfig config;
    private final Supervisor supervisor;
    private final MountHead head;
    private final KernelMount adapter;
    private final MountRecord record;
    private final CompletableFuture<Mount> serving = new CompletableFuture<>();
    private volatile @Nullable Mount opened;

    /**
     * Whether the takeover has begun to use the record. Guarded by this object's monitor, which
     * {@link #keepUnsavedAndExit} holds until the process exits.
     */
    private boolean isContinuing;

    /** Why the process of another supervisor does not give the mount to this adopter. */
    private final CompletableFuture<String> refusal = new CompletableFuture<>();

    private enum Phase {
        PREPARING,
        /** An adopter has asked for the mount, and may get it at any moment. */
        ASKING,
        TAKING_OVER,
        CANCELLED
    }

    private final AtomicReference<Phase> phase = new AtomicReference<>(Phase.PREPARING);

    private Successor(MountConfig config, Supervisor supervisor, MountHead head) {
        this.config = config;
        this.supervisor = supervisor;
        this.head = head;
        this.record = supervisor.record();
        this.adapter =
                KernelMount.inherit(
                        Path.of(head.getMountPoint()),
                        config.mountOptions(),
                        MountHeads.connection(head),
                        supervisor.devices());
    }

    /**
     * Takes the mount over, and serves it until it ends. Returns the exit code.
     *
     * @param head as {@link Supervisor#readHead} returns it
     * @throws FsException if this process cannot serve the mount
     */
    public static int run(MountConfig config, Supervisor supervisor, MountHead head)
            throws IOException {
        MountHeads.requireKnownFormat(head);
        Mount.startDaemon(config);
        DaemonProcess.onHangUp(() -> {}); // By default, SIGHUP would end the mount.
        return new Successor(config, supervisor, head).takeOver().serve();
    }

    /**
     * Begins to take over a running mount from another supervisor, and ends this process. Its own
     * supervisor then starts the one that calls {@link #run}.
     */
    public static void adoptAndExit(Supervisor supervisor, Path mountPoint) throws IOException {
        RestartState state = ask(mountPoint, MountInspector.RESTART_STATE);
        FsException.require(
                state.obstacle().isEmpty(),
                Errno.EIO,
                mountPoint + " was not taken over: " + Printable.of(state.obstacle()));
        supervisor.adoptAndExit(state.pid());
    }

    private static RestartState ask(Path mountPoint, String question) throws IOException {
        return RestartState.parse(MountQuestions.ask(mountPoint, question));
    }

    private Mount takeOver() throws IOException {
        Runtime.getRuntime().addShutdownHook(new Thread(this::onSignal, "keelfs-stop"));
        Supervisor.Purpose purpose = supervisor.purpose();
        long diedNs;
        ReleasedSession released;
        try {
            diedNs = prepare(purpose);
            released = supervisor.readHandover().orElse(null);
        } catch (IOException | RuntimeException e) {
            // The shutdown hook would wait for the end of this phase.
            boolean _ = phase.compareAndSet(Phase.ASKING, Phase.PREPARING);
            throw e;
        }
        if (phase.updateAndGet(now -> now == Phase.CANCELLED ? now : Phase.TAKING_OVER)
                == Phase.CANCELLED) {
            throw new FsException(Errno.EINTR, "the restart was cancelled");
        }
        if (purpose == Supervisor.Purpose.ADOPTER) {
            supervisor.onMounted(Path.of(head.getMountPoint()), adapter.abortFile(), true);
        }
        supervisor.onRunning();
        supervisor.reportProgress(adapter::readsRequests);
        boolean isHopeless = record.countTakeover() > TAKEOVERS_MAX;
        if (purpose != Supervisor.Purpose.SUCCESSOR) {
            supervisor.addToHead(MountHeads.configuration(config));
        }
        adapter.takeBackRequests();
        Thread.ofPlatform().daemon().name("keelfs-takeover").start(this::exitIfUnneeded);
        try {
            Mount mount = opened instanceof Mount ready ? ready : openPatiently(isHopeless);
            synchronized (this) {
                isContinuing = true;
            }
            continueSession(mount, takeRecord(mount, released, isHopeless), released, diedNs);
            serving.complete(mount);
            return mount;
        } catch (IOException | RuntimeException e) {
            serving.completeExceptionally(e);
            throw e;
        }
    }

    /** Returns when this process may serve the mount, with the time since which no other can. */
    private long prepare(Supervisor.Purpose purpose) throws IOException {
        boolean adopts = head.getSupervisor() != supervisor.pid();
        if (adopts && purpose != Supervisor.Purpose.ADOPTER) {
            supervisor.retireAndExit(); // The previous process died while it gave the mount away.
        }
        if (adopts || purpose == Supervisor.Purpose.STANDBY) {
            MountHeads.requireSameSettings(head, config);
            opened = openStandby();
            // Loads the code that the takeover needs first, while applications still run.
            FsException.require(adapter.isConnected(), Errno.ENOTCONN, "the mount has ended");
        }
        long predecessor = SessionTakeover.latest(record.peek()).pid();
        if (adopts && !supervisor.isAlive()) {
            exitUnlessAdopted();
        }
        if (adopts && phase.compareAndSet(Phase.PREPARING, Phase.ASKING)) {
            supervisor.onRestartable();
            Thread.ofPlatform().daemon().name("keelfs-adopt").start(() -> askForMount(predecessor));
        } else if (purpose == Supervisor.Purpose.STANDBY) {
            supervisor.onStandbyReady();
        }
        while (Supervisor.isServedBy(predecessor, head.getSupervisor())) {
            if (adopts && !supervisor.isAlive()) {
                exitUnlessAdopted();
            }
            if (refusal.isDone() && supervisor.tryWithdraw()) {
                throw withdraw(refusal.join());
            }
            Poll.pause(PREDECESSOR_POLL);
        }
        // Without the supervisor, a running predecessor would look as if it had ended.
        FsException.require(adopts || supervisor.isAlive(), Errno.EIO, "the supervisor was killed");
        if (!isAdopted()) {
            throw withdraw("another process has replaced its old one first");
        }
        return System.nanoTime();
    }

    /** Runs on a thread of its own, because it is this process that answers the last query. */
    private void askForMount(long predecessor) {
        var point = Path.of(head.getMountPoint());
        try {
            RestartState state =
                    ask(point, MountInspector.RESTART_IN + ProcessHandle.current().pid());
            while (state.pid() == predecessor && !state.step().isEmpty()) {
                Poll.pause(CONNECTION_POLL);
                state = ask(point, MountInspector.RESTART_STATE);
            }
            if (state.pid() == predecessor) {
                refusal.complete(state.failure());
            }
        } catch (IOException | FsException e) {
            refusal.complete(String.valueOf(e.getMessage()));
        }
    }

    /** Leaves the mount to its present supervisor. Returns the exception that ends this process. */
    private FsException withdraw(String why) {
        supervisor.onEnding();
        return new FsException(
                Errno.EIO, head.getMountPoint() + " was not taken over: " + Printable.of(why));
    }

    private Mount open() {
        var mount =
                new Mount(config, Path.of(head.getMountPoint()), adapter, supervisor, record, true);
        if (mount.stack().volumeId() != head.getVolume()) {
            mount.stack().abandon();
            throw new FsException(
                    Errno.ENODEV,
                    "the volume '" + config.volume() + "' is not the one that was mounted");
        }
        return mount;
    }

    /** Leaves the mount to its running process while this release would wait for older servers. */
    private Mount openStandby() {
        Mount mount = open();
        String awaited = mount.stack().awaitedUpgrade();
        if (!awaited.isEmpty()) {
            mount.stack().abandon();
            throw new FsException(Errno.ETIMEDOUT, Printable.of(awaited));
        }
        return mount;
    }

    /**
     * Applications wait for unreachable servers, as they would without the crash.
     *
     * @param isLast whether the mount ends if it cannot be opened for another cause
     */
    private Mount openPatiently(boolean isLast) {
        while (true) {
            try {
                Mount mount = open();
                opened = mount;
                return mount;
            } catch (RuntimeException e) {
                if (e instanceof FsException failure && ServerReplies.isOutage(failure)) {
                    LOG.warn("Waiting for the metadata server: {}", e.getMessage());
                    Poll.pause(RETRY);
                    continue;
                }
                if (isLast) {
                    LOG.error(
                            "The mount at {} cannot be taken over: {}",
                            head.getMountPoint(),
                            e.getMessage());
                    keepUnsavedAndExit(FAILED, supervisor::onFailed);
                }
                throw e;
            }
        }
    }

    /**
     * Ends the mount if the record cannot be used, because no application may continue on a loss.
     */
    private Facts takeRecord(Mount mount, @Nullable ReleasedSession released, boolean isHopeless)
            throws IOException {
        supervisor.shareMemory();
        var facts = new Facts(List.of());
        try {
            facts = mount.stack().takeover().takeRecord(released);
            FsException.require(
                    !isHopeless, Errno.EIO, TAKEOVERS_MAX + " new processes in a row have crashed");
            return facts;
        } catch (FsException e) {
            LOG.error(
                    "The mount at {} cannot be taken over: {}",
                    head.getMountPoint(),
                    e.getMessage());
            List<InodeId> kept =
                    SpoolWriter.keepPages(mount.stack().parts(), facts, config.stateDir());
            kept.forEach(
                    file ->
                            LOG.error(
                                    "The next mount keeps the unsynced bytes of {} in lost+found",
                                    file));
            if (!kept.isEmpty()) {
                new UnsavedFiles(kept.stream().map(InodeId::toString).toList(), true)
                        .write(config.stateDir());
            }
            mount.stack().abandon();
            supervisor.onFailed();
            Runtime.getRuntime().halt(Mount.UNSAVED);
            throw e;
        }
    }

    private void continueSession(
            Mount mount, Facts facts, @Nullable ReleasedSession released, long diedNs)
            throws IOException {
        long pid = ProcessHandle.current().pid();
        mount.startLostAndFound();
        mount.stack().takeover().takeOver(pid, facts, released, supervisor::discardHandover);
        Duration paused = start(mount, released == null ? diedNs : released.getPausedNs());
        mount.stack().takeover().onServing(supervisor::onSettled);
        if (released == null) {
            LOG.warn(
                    "Process {} has taken over the mount at {} after a crash",
                    pid,
                    head.getMountPoint());
        } else {
            LOG.info(
                    "Process {} (version {}) has taken over the mount at {}; applications waited {} ms",
                    pid,
                    Release.VERSION,
                    head.getMountPoint(),
                    paused.toMillis());
        }
    }

    private Duration start(Mount mount, long pausedNs) throws IOException {
        boolean isExported = record.peek().of(Fact.Exported.class).findAny().isPresent();
        Duration paused = mount.startAgain(new InodeId(head.getTop()), isExported, pausedNs);
        DaemonProcess.ready();
        return paused;
    }

    /** Keeps this process from waiting for the servers for ever after the mount has ended. */
    private void exitIfUnneeded() {
        while (!serving.isDone() && adapter.isConnected()) {
            Poll.pause(CONNECTION_POLL);
        }
        if (awaitTakeover() == null && !serving.isDone()) {
            giveUp();
        }
    }

    /** Returns null if the takeover fails or takes too long. */
    private @Nullable Mount awaitTakeover() {
        return serving.copy()
                .orTimeout(TAKEOVER_MAX.toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(_ -> null)
                .join();
    }

    /** Unmounts before the takeover is complete. */
    private void giveUp() {
        keepUnsavedAndExit(
                Mount.CLEAN,
                () -> {
                    try {
                        adapter.detachInherited();
                    } catch (MountException e) {
                        LOG.error("The mount cannot end cleanly: {}", e.getMessage());
                    }
                    supervisor.onEnding();
                });
    }

    /**
     * Writes what the servers lack to the spool, and ends this process.
     *
     * @param savedCode the exit code if they lack nothing
     * @param end ends the mount
     */
    private synchronized void keepUnsavedAndExit(int savedCode, Runnable end) {
        // This step of a takeover does not wait for the servers.
        while (isContinuing && !hasSession() && !serving.isDone()) {
            Poll.pause(PREDECESSOR_POLL);
        }
        boolean isSaved;
        if (opened instanceof Mount mount && hasSession()) {
            ClientStack stack = mount.stack();
            isSaved = stack.unsaved().isEmpty() && stack.vfs().lostFiles().held().isEmpty();
            if (!isSaved) {
                int _ = mount.keepUnsaved();
            }
        } else {
            isSaved = keepInherited();
        }
        end.run();
        Runtime.getRuntime().halt(isSaved ? savedCode : Mount.UNSAVED);
    }

    private boolean hasSession() {
        return opened instanceof Mount mount && mount.stack().takeover().hasSession();
    }

    /** Spools the state of the previous process. Returns true if it had no unsaved changes. */
    private boolean keepInherited() {
        List<String> unsaved = List.of();
        try {
            Facts facts = record.take();
            unsaved =
                    SessionTakeover.unsaved(record, facts).stream().map(InodeId::toString).toList();
            if (!unsaved.isEmpty()) {
                UnsavedFiles.reportKept(
                        unsaved,
                        SpoolWriter.keepInherited(record, facts, config.stateDir()),
                        config.stateDir());
            }
            return unsaved.isEmpty();
        } catch (IOException | FsException e) {
            LOG.error("The spool cannot be written: {}", e.toString());
            UnsavedFiles.reportLost(unsaved, config.stateDir());
            return false;
        }
    }

    private boolean isAdopted() {
        try {
            return supervisor.isParent(supervisor.readHead().getSupervisor());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void exitUnlessAdopted() {
        try {
            if (supervisor.tryWithdraw()) {
                Runtime.getRuntime().halt(INTERRUPTED);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void onSignal() {
        long signalNs = System.nanoTime();
        if (phase.get() == Phase.ASKING) {
            exitUnlessAdopted();
        }
        while (phase.get() == Phase.ASKING) {
            Poll.pause(PREDECESSOR_POLL);
        }
        if (phase.compareAndSet(Phase.PREPARING, Phase.CANCELLED)) {
            if (opened instanceof Mount standby) {
                standby.stack().abandon();
            }
        } else if (awaitTakeover() instanceof Mount mount) {
            mount.stop(signalNs);
        } else if (!serving.isDone()) {
            giveUp();
        }
    }
}
