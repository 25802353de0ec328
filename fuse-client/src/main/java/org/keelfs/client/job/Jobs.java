package org.keelfs.client.job;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileServer;
import org.keelfs.client.api.Job;
import org.keelfs.client.job.JobTable.LiveJob;
import org.keelfs.client.job.ProcessTable.ProcessStatus;
import org.keelfs.client.restart.Fact.JobStop;
import org.keelfs.client.restart.Fact.LostData;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.StoppedJobsValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which callers may modify the file system, so that a job (the processes of one POSIX
 * session) does not carry on after it has lost a change or a lock (rule 3 of
 * docs/design/suspension.md). The changes of a stopped job fail with EIO.
 *
 * <p>A job that has lost a command is stopped until it has no process left, or until it is
 * released. A job that has lost a lock is stopped until the lock's handle, which a descendant may
 * have inherited, is closed. A process that has only lost dirty data gets a single error, or its
 * job does if it has exited. Thread-safe; no method waits for a server.
 */
public final class Jobs {
    private static final Logger LOG = LoggerFactory.getLogger(Jobs.class);

    /** The numbers of handles are positive. */
    private static final long LOST_COMMAND = 0;

    /** The holder of a lost lock was killed, so the other processes must not go on. */
    private static final long KILLED_HOLDER = -1;

    /** The reasons for which one job is stopped. Guarded by the {@link Jobs}. */
    private static final class Stop {
        /**
         * The open handles through which the job held the locks that it has lost, and the causes
         * that last until the job ends: {@link #LOST_COMMAND} and {@link #KILLED_HOLDER}.
         */
        final Set<Long> causes = new LinkedHashSet<>();

        List<Long> lockHandles() {
            return causes.stream().filter(cause -> cause > 0).toList();
        }

        String reason() {
            return causes.contains(LOST_COMMAND)
                    ? "it has lost a change of names or attributes"
                    : "it has lost a file lock";
        }
    }

    /** A process has lost dirty data, and does not know that while {@code isUnreported} is true. */
    private record Loss(LostData fact, BooleanSupplier isUnreported) {}

    /** A handle whose locks a job has lost. */
    public record LostHandle(Job job, long handle) {}

    private final ProcessTable processes;
    private final JobTable table;
    private final String mountPoint;
    private final MountRecord record;

    /** Changed only under this object's lock. */
    private final Map<Job, Stop> stops = new ConcurrentHashMap<>();

    private final Map<Job, Set<Loss>> lostData = new ConcurrentHashMap<>();

    /** For each job, whether the loss of a file that it has closed is still unreported. */
    private final Map<Job, BooleanSupplier> lostFiles = new ConcurrentHashMap<>();

    private volatile Consumer<Job> beforeStopEnds = _ -> {};
    private volatile Consumer<Call> beforeChange = _ -> {};

    /**
     * Creates the job registry of a mount.
     *
     * @param mountPoint the directory to show in the logged command for releasing a job
     * @param record keeps the jobs and their stops for a successor
     */
    public Jobs(ProcessTable processes, String mountPoint, MountRecord record) {
        this.processes = processes;
        this.record = record;
        this.table = new JobTable(processes, record);
        this.mountPoint = mountPoint;
    }

    /** For a client that serves no other processes. All of its calls belong to {@link Job#NONE}. */
    public static Jobs none() {
        return new Jobs(ProcessTable.NONE, "", MountRecord.NONE);
    }

    /**
     * Takes over the jobs of the previous process of this mount, with their stops and the losses of
     * which they have yet to learn.
     *
     * @param isUnreported gives the test of whether a file has an error that no fsync(2) has
     *     reported
     * @return the job for each ID in these facts
     */
    public IntFunction<Job> inherit(
            MountRecord.Facts facts, Function<InodeId, BooleanSupplier> isUnreported) {
        IntFunction<Job> jobOf = table.inherit(facts);
        facts.of(JobStop.class).forEach(stop -> stop(jobOf.apply(stop.job()), stop.handle()));
        facts.of(LostData.class)
                .forEach(
                        lost ->
                                add(
                                        jobOf.apply(lost.job()),
                                        new Loss(lost, isUnreported.apply(lost.inode()))));
        return jobOf;
    }

    /** Returns the call with its job. */
    public Call identify(Call call) {
        return processes.equals(ProcessTable.NONE) ? call : call.in(table.of(call.pid()));
    }

    /**
     * Begins a call that changes something, and returns it with its job.
     *
     * @throws FsException EIO if the job is stopped, or has yet to learn of lost data
     */
    public Call admit(Call call) {
        Call identified = identify(call);
        beforeChange.accept(identified);
        reportLostData(identified);
        identified.job().requireRunning();
        identified.job().onChange(System.nanoTime());
        return identified;
    }

    /** Sets a further check for {@link #admit}, which gets the call with its job, and may throw. */
    public void beforeChange(Consumer<Call> check) {
        beforeChange = check;
    }

    /** The IDs of all processes, beginning with those of a job. */
    public Stream<Integer> processesFrom(Job job) {
        return processes.all().stream()
                .collect(Collectors.partitioningBy(each -> processes.sessionOf(each) != job.id()))
                .values()
                .stream()
                .flatMap(List::stream);
    }

    private void reportLostData(Call call) {
        if (lostData.get(call.job()) instanceof Set<Loss> losses
                && processes.status(call.pid()) instanceof ProcessStatus caller
                && forget(
                        losses,
                        loss ->
                                concerns(loss.fact, caller.pid())
                                        && loss.isUnreported.getAsBoolean())) {
            lostFiles.remove(call.job());
            throw new FsException(Errno.EIO, "an earlier write of this process was lost");
        }
    }

    private boolean concerns(LostData loss, int process) {
        return loss.process() == process
                || loss.process() == 0
                || processes.sessionOf(loss.process()) != loss.job();
    }

    /** Returns whether any loss was forgotten. */
    @CanIgnoreReturnValue
    private boolean forget(Set<Loss> losses, Predicate<Loss> isOver) {
        List<Loss> over = losses.stream().filter(isOver).filter(losses::remove).toList();
        over.forEach(loss -> record.remove(loss.fact));
        return !over.isEmpty();
    }

    /**
     * Data that this thread has written to a file is lost. The next change by its process fails, or
     * by its job if the thread has ended, unless fsync(2) has reported the loss by then.
     */
    public void onDataLost(Job job, int thread, InodeId inode, BooleanSupplier isUnreported) {
        if (job.canBeStopped()) {
            int process =
                    processes.sessionOf(thread) == job.id()
                                    && processes.status(thread) instanceof ProcessStatus writer
                            ? writer.pid()
                            : 0;
            add(job, new Loss(new LostData(job.id(), process, inode), isUnreported));
        }
    }

    /** A file that a job has closed is lost. The process that wrote it may have exited. */
    public void onClosedFileLost(Job job, BooleanSupplier isUnreported) {
        if (job.canBeStopped()) {
            lostFiles.put(job, isUnreported);
        }
    }

    /**
     * Begins a change of a name, which could declare a lost file complete.
     *
     * @throws FsException EIO once, if this job or a related one has closed such a file
     */
    public void reportLostFile(Job job) {
        boolean isLost = false;
        for (Job loser : lostFiles.keySet()) {
            isLost |=
                    loser.isRelatedTo(job)
                            && lostFiles.remove(loser) instanceof BooleanSupplier isUnreported
                            && isUnreported.getAsBoolean();
        }
        FsException.require(!isLost, Errno.EIO, "an earlier write of this job was lost");
    }

    private void add(Job job, Loss loss) {
        lostData.compute(
                job,
                (_, known) -> {
                    Set<Loss> losses = known == null ? ConcurrentHashMap.newKeySet() : known;
                    record.add(loss.fact);
                    losses.add(loss);
                    return losses;
                });
    }

    /** Stops a job whose command was cancelled after the job had got a successful reply. */
    public void onCommandLost(Job job) {
        if (table.live(job) != null) {
            stop(job, LOST_COMMAND);
        }
    }

    /** Stops a job that has lost the locks of this handle, until {@link #onClosed}. */
    public void onLockLost(Job job, long handle) {
        if (job.canBeStopped()) {
            stop(job, handle);
        }
    }

    /**
     * Keeps a job stopped until it ends, before the holder of its lost lock is killed. A worker of
     * that process would otherwise go on without the lock.
     */
    public synchronized void beforeHolderIsKilled(Job job) {
        if (stops.containsKey(job)) {
            stop(job, KILLED_HOLDER);
        }
    }

    /**
     * @param handle the handle whose locks the job has lost, {@link #LOST_COMMAND} or {@link
     *     #KILLED_HOLDER}
     */
    private synchronized void stop(Job job, long handle) {
        boolean isNew = !stops.containsKey(job);
        Stop stop = stops.computeIfAbsent(job, _ -> new Stop());
        record.add(new JobStop(job.id(), handle));
        stop.causes.add(handle);
        job.setStopped(true);
        if (isNew) {
            LOG.error(
                    "Job {} is stopped, because {}. Its changes fail with EIO. To let it continue, run: keelfs job release {} {}",
                    job.id(),
                    stop.reason(),
                    mountPoint,
                    job.id());
        }
    }

    /**
     * Called when a process closes its descriptor but the handle keeps its lock, which means that
     * another process has inherited the handle. This happens when a program takes a lock,
     * daemonizes, and its first process exits. The daemon is about to lose its parent, but must
     * still be stopped together with the lock's job.
     */
    public void onLockInherited(Call call) {
        table.noteChildren(call.pid());
    }

    /** Whether any job is stopped. */
    public boolean isAnyStopped() {
        return !stops.isEmpty();
    }

    /** Sets the listener that gets each job just before its stop ends. It must not wait. */
    public void beforeStopEnds(Consumer<Job> listener) {
        beforeStopEnds = listener;
    }

    /** A handle is closed, so its job no longer relies on the locks that it had. */
    public void onClosed(long handle) {
        if (stops.isEmpty()) {
            return;
        }
        synchronized (this) {
            stops.forEach(
                    (job, stop) -> {
                        record.remove(new JobStop(job.id(), handle));
                        if (stop.causes.remove(handle) && stop.causes.isEmpty()) {
                            end(job, "it has closed the file of its lost lock");
                        }
                    });
        }
    }

    /**
     * Releases a stopped job on request. Root may release any job, and other users may release the
     * jobs that they lead or belong to.
     *
     * @param id the session ID, or 0 for the job of the requesting thread
     * @param uid the requesting user
     * @return the job that was released
     * @throws FsException ENOENT if no such job is stopped, EPERM if it is another user's
     */
    public synchronized StoppedJob release(int id, int uid, int thread) {
        Job own = table.of(thread);
        Job job =
                stops.keySet().stream()
                        .filter(each -> id == 0 ? own.isWithin(each) : each.id() == id)
                        .findFirst()
                        .orElseThrow(() -> new FsException(Errno.ENOENT, "no such job is stopped"));
        StoppedJob released = describe(job);
        FsException.require(belongsTo(job, uid, own), Errno.EPERM, "the job is another user's");
        lostData.forEach((each, losses) -> forget(losses, _ -> each.isWithin(job)));
        lostFiles.keySet().removeIf(each -> each.isWithin(job));
        end(job, "user " + Integer.toUnsignedString(uid) + " has released it");
        return released;
    }

    /**
     * Returns the stopped jobs that this user may release, and those that cause the requesting
     * thread to be stopped.
     */
    public synchronized List<StoppedJob> stopped(int uid, int thread) {
        Job own = table.of(thread);
        return stops.keySet().stream()
                .filter(job -> belongsTo(job, uid, own) || own.isWithin(job))
                .map(this::describe)
                .sorted(Comparator.comparingInt(StoppedJob::job))
                .toList();
    }

    /**
     * Describes the stopped jobs for the metadata server.
     *
     * @param isPrivate whether the server must not learn the names of programs
     */
    public synchronized StoppedJobsValue report(boolean isPrivate) {
        var report = StoppedJobsValue.newBuilder().setCount(stops.size());
        stops.keySet().stream()
                .sorted(Comparator.comparingInt(Job::id))
                .limit(MessageLimits.REPORTED_JOBS_MAX)
                .map(this::describe)
                .forEach(
                        job ->
                                report.addJobsBuilder()
                                        .setJob(job.job())
                                        .setUid(job.uid())
                                        .setProgram(isPrivate ? "" : job.program())
                                        .setReason(job.reason()));
        return report.build();
    }

    /** The open handles through which stopped jobs have lost locks. */
    public synchronized List<LostHandle> lostHandles() {
        return stops.entrySet().stream()
                .flatMap(
                        stop ->
                                stop.getValue().lockHandles().stream()
                                        .map(handle -> new LostHandle(stop.getKey(), handle)))
                .toList();
    }

    /** Whether a process belongs to this job or to a descendant, and is no gateway. */
    public boolean includes(Job job, int process) {
        return table.of(process).isWithin(job)
                && processes.status(process) instanceof ProcessStatus status
                && FileServer.named(status.program()) == null;
    }

    private boolean belongsTo(Job job, int uid, Job own) {
        return uid == 0 || job.equals(own) || describe(job).uid() == uid;
    }

    private StoppedJob describe(Job job) {
        String reason = Objects.requireNonNull(stops.get(job)).reason();
        return table.live(job) instanceof LiveJob live && live.leader != null
                ? new StoppedJob(job.id(), live.leader.uid(), live.leader.program(), reason)
                : new StoppedJob(job.id(), -1, "", reason);
    }

    private void end(Job job, String why) {
        beforeStopEnds.accept(job);
        job.setStopped(false);
        Objects.requireNonNull(stops.remove(job))
                .causes
                .forEach(cause -> record.remove(new JobStop(job.id(), cause)));
        LOG.info("Job {} is no longer stopped: {}", job.id(), why);
    }

    /** Forgets the jobs and processes that have ended. Called about every second, by one thread. */
    public void sweep() {
        table.sweep();
        lostFiles
                .entrySet()
                .removeIf(
                        lost ->
                                !lost.getValue().getAsBoolean()
                                        || (table.live(lost.getKey()) == null
                                                && lost.getKey().parentId() == 0));
        for (Job job : lostData.keySet()) {
            lostData.computeIfPresent(
                    job,
                    (_, losses) -> {
                        forget(
                                losses,
                                loss ->
                                        !loss.isUnreported.getAsBoolean()
                                                || table.live(job) == null);
                        return losses.isEmpty() ? null : losses;
                    });
        }
        synchronized (this) {
            stops.forEach(
                    (job, stop) -> {
                        if (stop.lockHandles().isEmpty() && table.live(job) == null) {
                            end(job, "it has ended");
                        }
                    });
        }
    }
}
