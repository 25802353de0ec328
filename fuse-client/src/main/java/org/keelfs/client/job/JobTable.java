package org.keelfs.client.job;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.FileServer;
import org.keelfs.client.api.Job;
import org.keelfs.client.job.ProcessTable.ProcessStatus;
import org.keelfs.client.restart.Fact.KnownJob;
import org.keelfs.client.restart.Fact.StartedBy;
import org.keelfs.client.restart.MountRecord;

/**
 * Maps a process to its job, that is, its POSIX session. A job and its ancestors are looked up at
 * the job's first call, because a short-lived program such as mkdir(1) has exited by the time its
 * change turns out to be lost. A job is forgotten soon after its last process exits, since Linux
 * reuses session IDs. Thread-safe.
 */
final class JobTable {
    /** Bounds the walk up the process tree, which may change while it is being read. */
    private static final int ANCESTORS_MAX = 256;

    private static final int INIT = 1;

    /** A job that has processes. */
    static final class LiveJob {
        final Job job;

        /** The session leader, or the first process seen if the leader had already exited. */
        final @Nullable ProcessStatus leader;

        /** A process of the job. As long as it runs, the process table need not be searched. */
        private volatile int member;

        /** Whether the last search found no process. A search can miss a job that forks. */
        private volatile boolean missed;

        LiveJob(Job job, @Nullable ProcessStatus leader, int member) {
            this.job = job;
            this.leader = leader;
            this.member = member;
        }
    }

    private final ProcessTable processes;
    private final Map<Integer, LiveJob> bySession = new ConcurrentHashMap<>();

    /** The job that has started a process, by process ID; see {@link #noteChildren}. */
    private final Map<Integer, Job> startedBy = new ConcurrentHashMap<>();

    private final MountRecord record;

    JobTable(ProcessTable processes, MountRecord record) {
        this.processes = processes;
        this.record = record;
    }

    /**
     * Takes over the jobs of the previous process, whose ancestry the process table may no longer
     * show.
     *
     * @return the job for each ID in these facts
     */
    IntFunction<Job> inherit(MountRecord.Facts facts) {
        Map<Integer, Integer> parents = new HashMap<>();
        facts.of(KnownJob.class).forEach(known -> parents.put(known.job(), known.parent()));
        Map<Integer, Job> jobs = new HashMap<>(Map.of(0, Job.GATEWAY));
        IntFunction<Job> jobOf = id -> inherited(id, parents, jobs);
        facts.of(KnownJob.class)
                .map(KnownJob::job)
                .forEach(id -> add(id, new LiveJob(jobOf.apply(id), processes.status(id), id)));
        facts.of(StartedBy.class)
                .forEach(each -> noteStart(each.process(), jobOf.apply(each.job())));
        return jobOf;
    }

    /** Removes each parent as it goes, because reused session IDs could form a cycle. */
    private static Job inherited(int id, Map<Integer, Integer> parents, Map<Integer, Job> jobs) {
        if (jobs.get(id) instanceof Job known) {
            return known;
        }
        Job parent =
                parents.remove(id) instanceof Integer parentId && parentId != 0
                        ? inherited(parentId, parents, jobs)
                        : null;
        return jobs.computeIfAbsent(id, _ -> new Job(id, parent));
    }

    @CanIgnoreReturnValue
    private LiveJob add(int session, LiveJob found) {
        return bySession.computeIfAbsent(
                session,
                _ -> {
                    if (found.job.canBeStopped()) {
                        record.add(fact(found.job));
                    }
                    return found;
                });
    }

    private static KnownJob fact(Job job) {
        return new KnownJob(job.id(), job.parentId());
    }

    private void noteStart(int process, Job job) {
        startedBy.compute(
                process,
                (_, old) -> {
                    record.replace(
                            old == null ? null : new StartedBy(process, old.id()),
                            new StartedBy(process, job.id()));
                    return job;
                });
    }

    /** The job of a process or thread. */
    Job of(int thread) {
        return of(thread, ANCESTORS_MAX);
    }

    private Job of(int thread, int ancestorsLeft) {
        int session = processes.sessionOf(thread);
        if (session == 0) {
            return Job.GATEWAY;
        }
        LiveJob known = bySession.get(session);
        if (known == null) {
            known = add(session, inspect(session, thread, ancestorsLeft));
        }
        known.missed = false;
        return known.job;
    }

    /** Remembers the children of a thread, so that they stay descendants of its job if it exits. */
    void noteChildren(int thread) {
        Job job = of(thread);
        if (job.canBeStopped()) {
            processes.children(thread).forEach(child -> noteStart(child, job));
        }
    }

    private LiveJob inspect(int session, int thread, int ancestorsLeft) {
        int member = processes.status(session) != null ? session : thread;
        ProcessStatus leader = processes.status(member);
        if (leader != null && leader.uid() == 0 && FileServer.named(leader.program()) != null) {
            return new LiveJob(Job.GATEWAY, leader, member);
        }
        return new LiveJob(
                new Job(session, parentOf(session, leader, ancestorsLeft)), leader, member);
    }

    /**
     * The job of the nearest ancestor in another session. init adopts orphans, and starts no job.
     */
    private @Nullable Job parentOf(int session, @Nullable ProcessStatus member, int ancestorsLeft) {
        ProcessStatus at = member;
        for (int left = ancestorsLeft; at != null && left > 0; left--) {
            if (startedBy.get(at.pid()) instanceof Job starter && starter.id() != session) {
                return starter;
            }
            if (at.parent() <= INIT) {
                break;
            }
            if (processes.sessionOf(at.parent()) != session) {
                Job parent = of(at.parent(), left - 1);
                return parent.canBeStopped() ? parent : null;
            }
            at = processes.status(at.parent());
        }
        return null;
    }

    /** The entry of a job, or null if the job has ended or can never be stopped. */
    @Nullable LiveJob live(Job job) {
        LiveJob known = bySession.get(job.id());
        return known != null && known.job.equals(job) ? known : null;
    }

    /** Forgets the jobs in which neither this sweep nor the previous one found a process. */
    void sweep() {
        startedBy.forEach(
                (process, job) -> {
                    if (processes.sessionOf(process) == 0 && startedBy.remove(process, job)) {
                        record.remove(new StartedBy(process, job.id()));
                    }
                });
        List<Integer> unsure = new ArrayList<>();
        bySession.forEach(
                (session, live) -> {
                    if (!isMember(live.member, session, live)) {
                        unsure.add(session);
                    }
                });
        List<Integer> all = unsure.isEmpty() ? List.of() : processes.all();
        Map<Integer, List<Integer>> members =
                all.stream().collect(Collectors.groupingBy(processes::sessionOf));
        for (int session : unsure) {
            bySession.computeIfPresent(
                    session,
                    (_, live) ->
                            keepIfAlive(session, live, members.getOrDefault(session, List.of())));
        }
    }

    private @Nullable LiveJob keepIfAlive(int session, LiveJob live, List<Integer> candidates) {
        for (int process : candidates) {
            if (isMember(process, session, live)) {
                live.member = process;
                live.missed = false;
                return live;
            }
        }
        boolean missedBefore = live.missed;
        live.missed = true;
        if (missedBefore) {
            record.remove(fact(live.job));
        }
        return missedBefore ? null : live;
    }

    /**
     * Returns whether a process belongs to the job. A zombie keeps its session ID reserved, but
     * should not keep a stopped job listed.
     */
    private boolean isMember(int process, int session, LiveJob live) {
        return processes.sessionOf(process) == session
                && (!live.job.isStopped()
                        || live.leader == null
                        || processes.status(process) != null);
    }
}
