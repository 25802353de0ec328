package org.keelfs.client.vfs;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.namespace.Constructions;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a name from becoming visible before the files that were closed ahead of it (rule 8 of
 * docs/design/suspension.md). A closed file with unsaved changes is either <em>protected</em> by
 * the mark of a directory under construction, which then stays until the file is stored, or
 * <em>exposed</em>. The write-back of an exposed file begins at once, and later changes of names
 * wait for it. They wait in their own calls, so that the command queue never waits for a storage
 * node. Thread-safe.
 */
final class ClosedFiles {
    private static final Logger LOG = LoggerFactory.getLogger(ClosedFiles.class);

    /** A file that is not stored within this time delays only its own job. */
    private static final long STALLED_MS = 1_000;

    /** Files that are closed within this time after a write-back share the next one. */
    private static final long GATHER_MS = 100;

    /** Maximum number of small files whose layouts are requested in one call. */
    private static final int TOGETHER_MAX = 512;

    /** One close(2) of a file, until its data is stored and its size is queued. */
    private static final class Closed {
        final FileState state;
        final int errorsBefore;
        final long closedNs = System.nanoTime();

        /** The jobs that rely on the file, and have not been told that it cannot be stored. */
        final Set<Job> jobs = new CopyOnWriteArraySet<>();

        /** The latest attempt to store it, with its failure. Guarded by this object. */
        @Nullable CompletableFuture<Optional<FsException>> attempt;

        Closed(FileState state, int errorsBefore) {
            this.state = state;
            this.errorsBefore = errorsBefore;
        }

        boolean isOf(Job job) {
            return jobs.stream().anyMatch(job::isRelatedTo);
        }

        long patienceNs() {
            return closedNs + STALLED_MS * 1_000_000 - System.nanoTime();
        }

        synchronized boolean isNew() {
            return attempt == null;
        }

        /** Returns false if an attempt is under way. */
        synchronized boolean beginAttempt() {
            boolean begins = attempt == null || attempt.isDone();
            attempt = begins ? new CompletableFuture<>() : attempt;
            return begins;
        }

        synchronized CompletableFuture<Optional<FsException>> attempt() {
            return Objects.requireNonNull(attempt);
        }
    }

    private final NamespaceWriter writer;
    private final Deadlines deadlines;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final Jobs jobs;
    private final Executor waiters;
    private final WriteBacks writeBacks;
    private final Constructions constructions;
    private final Map<InodeId, Closed> unsaved = new ConcurrentHashMap<>();

    /** The part of {@link #unsaved} that no mark protects. */
    private final Map<InodeId, Closed> exposed = new ConcurrentHashMap<>();

    /**
     * The constructions of the previous process. It is not known which files belong to which, so
     * each waits for all {@link #inheritedFiles}.
     */
    private final Set<InodeId> inheritedSites = ConcurrentHashMap.newKeySet();

    private final Set<InodeId> inheritedFiles = ConcurrentHashMap.newKeySet();

    /**
     * The calls of {@link #storeSoon} that are pending, or were served within {@link #GATHER_MS}.
     */
    private final AtomicInteger requests = new AtomicInteger();

    /**
     * @param waiters runs each task on a thread that may wait
     */
    ClosedFiles(
            NamespaceWriter writer,
            Deadlines deadlines,
            MetadataCache cache,
            FileData data,
            FileStates states,
            WriteBacks writeBacks,
            Jobs jobs,
            Executor waiters) {
        this.jobs = jobs;
        this.writer = writer;
        this.deadlines = deadlines;
        this.cache = cache;
        this.data = data;
        this.states = states;
        this.waiters = waiters;
        this.writeBacks = writeBacks;
        this.constructions = writer.constructions();
    }

    /**
     * Notes that a job has closed a file that it could write. Never waits.
     *
     * @param hasFailed whether the job has been told that the file is incomplete
     */
    void onClose(Job job, FileState state, boolean hasFailed) {
        InodeId inode = state.inode;
        boolean isUnnamed =
                cache.inode(inode) instanceof CachedInode known
                        && known.attributes().linkCount() == 0;
        if (job.equals(Job.NONE) || isUnnamed || !isUnsaved(state)) {
            return;
        }
        Closed earlier = unsaved.get(inode);
        var closed =
                new Closed(state, earlier == null ? state.errors.count() : earlier.errorsBefore);
        closed.jobs.addAll(earlier == null ? Set.of() : earlier.jobs);
        boolean _ = hasFailed ? closed.jobs.remove(job) : closed.jobs.add(job);
        // A construction stops before it looks for its files, so one side sees the other.
        unsaved.put(inode, closed);
        if (!constructions.protects(inode)) {
            exposed.put(inode, closed);
            storeSoon();
        }
    }

    /** Ends the constructions of the previous process, as soon as these closed files are stored. */
    void inherit(Map<FileState, List<Job>> files) {
        files.forEach((state, writers) -> writers.forEach(job -> onClose(job, state, false)));
        files.keySet().forEach(state -> inheritedFiles.add(state.inode));
        inheritedSites.addAll(constructions.stopDue(true));
    }

    private boolean isUnsaved(FileState state) {
        return data.isDirty(state.inode) || state.hasPendingModification();
    }

    private void forget(Closed closed) {
        unsaved.remove(closed.state.inode, closed);
        exposed.remove(closed.state.inode, closed);
    }

    /** A file has lost its last name, so no other name depends on its data. */
    void onUnnamed(InodeId file) {
        unsaved.remove(file);
        exposed.remove(file);
    }

    // ---- changes of names ----

    /**
     * Waits for the files that must be stored before a change of a name is queued.
     *
     * @param replaced the inode that loses a name in this change, or null
     * @throws FsException once for each job, if one of its own files cannot be stored
     */
    void beforeQueueing(Call call, @Nullable Attributes replaced) {
        await(call, exposed.values(), replaced);
    }

    /**
     * Like {@link #beforeQueueing}, for a change that the server decides. It also waits for the
     * job's protected files, because it outlasts an eviction, which their marks do not.
     */
    void beforeCommit(Call call, @Nullable Attributes replaced) {
        await(call, unsaved.values(), replaced);
    }

    /** Makes {@link #beforeCommit} wait for a file that is about to lose its mark in a move. */
    void beforeMove(Call call, InodeId file) {
        if (constructions.release(file) && unsaved.get(file) instanceof Closed closed) {
            closed.jobs.add(call.job());
            exposed.putIfAbsent(file, closed);
        }
    }

    private void await(Call call, Collection<Closed> candidates, @Nullable Attributes replaced) {
        Job job = call.job();
        if (job.equals(Job.NONE)) {
            return;
        }
        InodeId doomed = replaced != null && replaced.linkCount() == 1 ? replaced.inode() : null;
        List<Closed> due =
                candidates.isEmpty()
                        ? List.of()
                        : candidates.stream()
                                .filter(closed -> !closed.state.inode.equals(doomed))
                                .filter(
                                        closed ->
                                                closed.isOf(job)
                                                        || (closed.patienceNs() > 0
                                                                && exposed.containsKey(
                                                                        closed.state.inode)))
                                .toList();
        FsException failure = null;
        for (Closed closed : awaitAttempts(call, due)) {
            if (closed.attempt().getNow(Optional.empty()).orElse(null) instanceof FsException own
                    && closed.jobs.removeIf(job::isRelatedTo)) {
                failure = own;
            }
        }
        // A gateway's next caller may be another user, whom the error does not concern.
        if (failure != null && job.canBeStopped()) {
            throw new FsException(
                    failure.errno(),
                    "a file that this job has closed is not stored: " + failure.getMessage());
        }
        jobs.reportLostFile(job);
    }

    /** Tries to store files, and waits for those of other jobs only until they have stalled. */
    private List<Closed> awaitAttempts(Call call, List<Closed> files) {
        if (files.isEmpty()) {
            return files;
        }
        call.beforeWait(WaitRank.FILE);
        List<Closed> begun = files.stream().filter(Closed::beginAttempt).toList();
        waiters.execute(() -> store(begun));
        long patientUntilNs = System.nanoTime() + STALLED_MS * 1_000_000;
        for (Closed closed : files) {
            Future<?> attempt =
                    closed.isOf(call.job())
                            ? closed.attempt()
                            : closed.attempt()
                                    .copy()
                                    .completeOnTimeout(
                                            Optional.empty(),
                                            patientUntilNs - System.nanoTime(),
                                            TimeUnit.NANOSECONDS);
            deadlines.awaitEnd(attempt, "the write-back of a closed file");
        }
        return files;
    }

    // ---- the end of constructions ----

    /**
     * Ends the construction of a directory, or of the one that holds a file, so that other hosts
     * can use what fsync(2) has stored. The caller then sends the queue.
     */
    void onSync(Call call, InodeId inode) {
        if (unsaved.get(inode) instanceof Closed closed && !isUnsaved(closed.state)) {
            forget(closed);
        }
        if (constructions.isEmpty()) {
            return;
        }
        InodeId parent = constructions.directoryOf(inode);
        if (parent == null
                && states.ifPresent(inode) instanceof FileState state
                && state.ownedOrNull() != null
                && cache.lastSeen(inode) instanceof MetadataCache.LastSeen seen) {
            parent = seen.parent();
        }
        List<InodeId> ending =
                Stream.concat(Stream.of(inode), Stream.ofNullable(parent))
                        .filter(constructions::stop)
                        .toList();
        var _ = awaitAttempts(call, unsavedIn(ending));
        clearMarks(ending);
    }

    /**
     * Ends all constructions whose files can be stored, and waits for those of the chosen
     * directories. The caller then sends the queue.
     */
    void endConstructions(Predicate<InodeId> isChosen) {
        List<InodeId> ending = constructions.stopDue(true).stream().filter(isChosen).toList();
        List<Closed> files = unsavedIn(ending);
        store(files.stream().filter(Closed::beginAttempt).toList());
        files.forEach(
                closed -> deadlines.awaitEnd(closed.attempt(), "the write-back of a closed file"));
        clearMarks(ending);
    }

    /** Another mount wants this inode. If it is under construction, that ends. Never waits. */
    void onRecalled(InodeId inode) {
        if (constructions.stop(inode)) {
            storeSoon();
        }
    }

    /**
     * Ends the constructions that are due, and forgets the files that have been written back.
     * Called about every second. Never waits.
     */
    void tick() {
        constructions.forgetFiles(file -> !isOpen(file) && !unsaved.containsKey(file));
        if (!unsaved.isEmpty() || !constructions.isEmpty()) {
            waiters.execute(
                    () ->
                            storeDue(
                                    unsaved.values().stream()
                                            .filter(closed -> !data.isDirty(closed.state.inode))));
        }
    }

    private boolean isOpen(InodeId file) {
        return states.ifPresent(file) instanceof FileState state && state.handles.isOpen();
    }

    /**
     * Stores these files, and those of the constructions that are ending. Leaves the files whose
     * write-back is failing to the retries of the data path.
     */
    private void storeDue(Stream<Closed> files) {
        List<InodeId> ending = constructions.stopDue(false);
        store(
                Stream.concat(files, unsavedIn(ending).stream())
                        .filter(closed -> data.failure(closed.state.inode) == null)
                        .filter(Closed::beginAttempt)
                        .toList());
        clearMarks(ending);
    }

    private List<Closed> unsavedIn(List<InodeId> directories) {
        boolean hasInherited = directories.stream().anyMatch(inheritedSites::contains);
        return Stream.concat(
                        hasInherited ? inheritedFiles.stream() : Stream.empty(),
                        directories.stream()
                                .flatMap(directory -> constructions.filesOf(directory).stream()))
                .map(unsaved::get)
                .filter(Objects::nonNull)
                .toList();
    }

    private void clearMarks(List<InodeId> ending) {
        inheritedFiles.removeIf(file -> !unsaved.containsKey(file));
        for (InodeId directory : ending) {
            if (inheritedSites.contains(directory)
                    ? inheritedFiles.isEmpty()
                    : unsavedIn(List.of(directory)).isEmpty()) {
                writer.endConstruction(directory);
                inheritedSites.remove(directory);
            }
        }
    }

    // ---- storing ----

    /** Begins a write-back, or joins the next one if the last has only just begun. */
    private void storeSoon() {
        if (requests.getAndIncrement() == 0) {
            waiters.execute(this::storeRequested);
        }
    }

    private void storeRequested() {
        int served = requests.get();
        CompletableFuture.delayedExecutor(GATHER_MS, TimeUnit.MILLISECONDS, waiters)
                .execute(
                        () -> {
                            if (requests.addAndGet(-served) > 0) {
                                storeRequested();
                            }
                        });
        storeDue(exposed.values().stream().filter(Closed::isNew));
    }

    /**
     * Runs the attempts that the caller has begun. Each file has a thread of its own, so that the
     * unreachable nodes of one do not delay the others.
     */
    private void store(List<Closed> files) {
        for (List<Closed> some :
                files.stream().gather(Gatherers.windowFixed(TOGETHER_MAX)).toList()) {
            try {
                if (some.size() > 1) {
                    List<InodeId> inodes = some.stream().map(closed -> closed.state.inode).toList();
                    writer.awaitTruncations(inodes);
                    writer.awaitPermissions(Set.copyOf(inodes));
                    var _ = data.flushTogether(inodes);
                }
            } catch (FsException e) {
                LOG.debug("Closed files are stored one by one: {}", e.getMessage());
            }
            var _ =
                    Futures.all(some.stream().map(this::storeLater).toList())
                            .orTimeout(STALLED_MS, TimeUnit.MILLISECONDS)
                            .exceptionally(_ -> null)
                            .join();
        }
    }

    private CompletableFuture<Optional<FsException>> storeLater(Closed closed) {
        CompletableFuture<Optional<FsException>> attempt = closed.attempt();
        return attempt.completeAsync(() -> store(closed), waiters);
    }

    private Optional<FsException> store(Closed closed) {
        FileState state = closed.state;
        FsException failure = null;
        try {
            writer.awaitPermissions(Set.of(state.inode));
            writeBacks.store(state.inode);
            writeBacks.send(state.inode);
        } catch (FsException e) {
            failure = e.errno() == Errno.ESTALE ? null : e; // Nothing depends on a removed file.
        }
        if (state.errors.after(closed.errorsBefore) != null) {
            closed.jobs.forEach(job -> jobs.onClosedFileLost(job, state.errors::hasUnreported));
        }
        if (failure == null) {
            forget(closed);
        }
        return Optional.ofNullable(failure);
    }
}
