package org.keelfs.client.activity;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.CallTrace;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Release;
import org.keelfs.client.activity.Activity.Done;
import org.keelfs.client.activity.Activity.Kind;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.job.StoppedJob;
import org.keelfs.metrics.Latencies;
import org.keelfs.model.Name;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.LatenciesValue;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.OperationsReport;
import org.keelfs.wire.proto.MetadataProto.PackRunCounts;
import org.keelfs.wire.proto.MetadataProto.WaitReport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the activity and the blocked operations of a mount visible, so that users can diagnose slow
 * or hung applications. There are three channels: local commands read special extended attributes
 * of the mount's root, the metadata server receives a report with each session renewal, and
 * operations that block for a long time are logged. Thread-safe.
 */
public final class MountInspector implements Inspector {
    /**
     * Extended attribute with the blocked operations, as a JSON list of {@link Wait}. The kernel
     * requests attributes in the "system." namespace without checking the directory first, so this
     * works even while the servers are unreachable.
     */
    public static final String WAITS = "system.keelfs.waits";

    /**
     * Extended attribute with the processes that used the mount, a JSON list of {@link
     * ProcessActivity}.
     */
    public static final String PROCESSES = "system.keelfs.processes";

    /**
     * An empty extended attribute. Reading it makes all changes of the mount durable, and fails as
     * syncfs(2) does.
     */
    public static final String SYNC = "system.keelfs.sync";

    /** Asks whether sync(2) or close(2) stores the changes. The answer is a phrase for people. */
    public static final String SYNC_MODE = SYNC + ".mode";

    /**
     * Prefix of extended attributes that announce a bind mount when they are read. A key, the inode
     * of its directory, its {@code AtimePolicy} and whether it is read-only follow, separated by
     * dots. Only for root and the owner of the mount.
     */
    public static final String BIND = "system.keelfs.bind.";

    /**
     * Prefix of extended attributes that save the files of a bind mount, and forget it. The key of
     * {@link #BIND} follows. Only for root and the owner of the mount.
     */
    public static final String UNBIND = SYNC + ".unbind.";

    /** Extended attribute with the fingerprint of the cluster's certificate authority, in ASCII. */
    public static final String CLUSTER = "system.keelfs.cluster";

    /**
     * Prefix of extended attributes with a {@link CallTrace.TracePage} as JSON. The cursor follows.
     * Only for root and the owner of the mount.
     */
    public static final String TRACE = "system.keelfs.trace.";

    /** Extended attribute with the stopped jobs, a JSON list of {@link StoppedJob}. */
    public static final String JOBS = "system.keelfs.jobs";

    /**
     * Prefix of extended attributes that release a stopped job when they are read. The job's ID
     * follows, or 0 for the job of the reader. The value is a JSON list with the released job.
     */
    public static final String RELEASE_JOB = JOBS + ".release.";

    /**
     * Extended attribute that begins a planned restart when it is read. Its value is a {@link
     * RestartState}. Only for root and the owner of the mount.
     */
    public static final String RESTART = "system.keelfs.restart";

    /** Like {@link #RESTART}, but reading it begins nothing. */
    public static final String RESTART_STATE = RESTART + ".state";

    /**
     * Like {@link #RESTART}, for a process of another supervisor that is ready to take over. Its
     * process ID follows.
     */
    public static final String RESTART_IN = RESTART + ".in.";

    private static final String BIND_FIELDS =
            "[0-9]{1,18}\\.[1-9][0-9]{0,17}\\.(ALL|NOT_OF_DIRECTORIES|NONE)\\.(true|false)";

    /** XATTR_SIZE_MAX of Linux. */
    private static final int ANSWER_BYTES_MAX = 64 << 10;

    /** This many calls fit into one reply if their names are short. */
    private static final int SPANS_MAX = 400;

    private static final Logger LOG = LoggerFactory.getLogger(MountInspector.class);

    /** Longer waits are logged, and again after every {@link #AGAIN_NS}. */
    private static final long NOTABLE_NS = TimeUnit.SECONDS.toNanos(5);

    private static final long AGAIN_NS = TimeUnit.SECONDS.toNanos(60);

    /** Waits longer than this are reported to the metadata server. */
    private static final long REPORTED_NS = TimeUnit.SECONDS.toNanos(2);

    /** The maximum number of list elements in a reply, which the kernel limits to 64 KiB. */
    private static final int ANSWERS_MAX = 100;

    /** The maximum length of a path or reason in a reply, in characters. */
    private static final int TEXT_MAX = 250;

    /**
     * An operation that waits.
     *
     * @param path within the volume
     */
    public record Wait(
            int pid,
            String program,
            String operation,
            String path,
            double seconds,
            String waitsFor) {
        /** Describes the operation for the log and for other hosts. */
        String what() {
            return "%s of %s by process %d (%s)".formatted(operation, path, pid, program);
        }
    }

    /**
     * The operations of a process since it was first seen.
     *
     * @param pid the process ID, or 0 for the total of all processes that have exited
     */
    public record ProcessActivity(
            int pid, String program, long operations, long readBytes, long writtenBytes) {}

    private final String host;
    private final String directory;
    private final String cluster;
    private final Activity activity;
    private final WaitReasons reasons;
    private final LongSupplier certificateUntilMs;
    private final boolean isPrivate;
    private final ObjectMapper json = new ObjectMapper();

    /**
     * For each blocked operation, the {@link WaitingCall#waitedNs} at which it is logged next. Used
     * by one thread.
     */
    private Map<Long, Long> logAt = new HashMap<>();

    private volatile List<WaitReport> reported = List.of();

    private volatile @Nullable Supplier<PackRunCounts> packRun;

    /**
     * @param directory where the volume is mounted
     * @param cluster the value of {@link #CLUSTER}
     * @param certificateUntilMs when the mount's certificate expires, in milliseconds since 1970
     * @param isPrivate whether the reports and the log must omit the names of files and
     *     applications
     */
    public MountInspector(
            String host,
            String directory,
            String cluster,
            Activity activity,
            WaitReasons reasons,
            LongSupplier certificateUntilMs,
            boolean isPrivate) {
        this.isPrivate = isPrivate;
        this.host = host;
        this.directory = directory;
        this.cluster = cluster;
        this.activity = activity;
        this.reasons = reasons;
        this.certificateUntilMs = certificateUntilMs;
    }

    /**
     * Returns whether this attribute is a query to the mount. Queries about other applications work
     * only on the root, so that a container that was given a subdirectory learns nothing about
     * them.
     */
    public static boolean isQuestion(Name attribute, boolean isOfRoot) {
        String text = attribute.toString();
        return text.equals(SYNC)
                || text.equals(SYNC_MODE)
                || text.equals(CLUSTER)
                || text.matches(Pattern.quote(UNBIND) + "[0-9]{1,18}")
                || (isOfRoot
                        && (text.equals(WAITS)
                                || text.equals(PROCESSES)
                                || text.startsWith(TRACE)
                                || text.equals(RESTART)
                                || text.equals(RESTART_STATE)
                                || text.matches(Pattern.quote(RESTART_IN) + "[0-9]{1,9}")
                                || text.matches(Pattern.quote(BIND) + BIND_FIELDS)
                                || text.equals(JOBS)
                                || text.startsWith(RELEASE_JOB)));
    }

    /**
     * Handles a query, waiting at most one second for the metadata server. Users other than root
     * see only their own operations and their own running processes.
     */
    @Override
    public byte[] answer(Name question, int uid, int thread) {
        if (question.toString().startsWith(TRACE)) {
            return trace(question.toString().substring(TRACE.length()));
        }
        if (question.toString().equals(CLUSTER)) {
            return cluster.getBytes(StandardCharsets.US_ASCII);
        }
        List<?> answer =
                question.toString().equals(WAITS)
                        ? waits(
                                activity.underWay().stream()
                                        .filter(each -> each.thread() != thread)
                                        .filter(each -> uid == 0 || each.uid() == uid)
                                        .toList(),
                                true)
                        : processes(uid);
        return toJson(answer);
    }

    /** Handles {@link #JOBS} or {@link #RELEASE_JOB} for this user and thread. Never blocks. */
    public byte[] answerAbout(Jobs jobs, Name question, int uid, int thread) {
        if (question.toString().equals(JOBS)) {
            return toJson(jobs.stopped(uid, thread).stream().limit(ANSWERS_MAX).toList());
        }
        String id = question.toString().substring(RELEASE_JOB.length());
        FsException.require(id.matches("[0-9]{1,9}"), Errno.ENOENT, "not the ID of a job");
        return toJson(List.of(jobs.release(Integer.parseInt(id), uid, thread)));
    }

    private byte[] trace(String cursor) {
        FsException.require(cursor.matches("-?[0-9]{1,18}"), Errno.EINVAL, "not a cursor");
        for (int count = SPANS_MAX; ; count /= 2) {
            byte[] page = toJson(CallTrace.PROCESS.read(Long.parseLong(cursor), count));
            if (page.length <= ANSWER_BYTES_MAX) {
                return page;
            }
        }
    }

    /** Encodes the reply to a query. */
    public byte[] toJson(Object answer) {
        try {
            return json.writeValueAsBytes(answer);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("records always become JSON", e);
        }
    }

    private List<Wait> waits(List<WaitingCall> operations, boolean named) {
        List<WaitingCall> longest =
                operations.stream()
                        .sorted(Comparator.comparingLong(WaitingCall::waitedNs).reversed())
                        .limit(ANSWERS_MAX)
                        .toList();
        List<String> why = reasons.explain(longest, named);
        var waits = new ArrayList<Wait>();
        for (int i = 0; i < longest.size(); i++) {
            WaitingCall operation = longest.get(i);
            int process = Processes.ofThread(operation.thread());
            waits.add(
                    new Wait(
                            process,
                            WaitReasons.program(process, named),
                            operation.what(),
                            shortened(reasons.path(operation, named)),
                            operation.waitedNs() / 1_000_000 / 1e3,
                            shortened(why.get(i))));
        }
        return waits;
    }

    private static String shortened(String text) {
        return text.length() <= TEXT_MAX ? text : "..." + text.substring(text.length() - TEXT_MAX);
    }

    private List<ProcessActivity> processes(int uid) {
        var byProcess = new TreeMap<Integer, ProcessActivity>();
        activity.threads()
                .filter(thread -> uid == 0 || Processes.belongsTo(thread.thread(), uid))
                .sorted(Comparator.comparingLong(Done::operations).reversed())
                .limit(10L * ANSWERS_MAX)
                .forEach(
                        thread -> {
                            int process = Processes.ofThread(thread.thread());
                            String program = Processes.program(process);
                            boolean ended = program.isEmpty();
                            var use =
                                    new ProcessActivity(
                                            ended ? 0 : process,
                                            ended ? "(ended)" : program,
                                            thread.operations(),
                                            thread.readBytes(),
                                            thread.writtenBytes());
                            byProcess.merge(use.pid, use, MountInspector::together);
                        });
        return byProcess.values().stream()
                .sorted(Comparator.comparingLong(ProcessActivity::operations).reversed())
                .limit(ANSWERS_MAX)
                .toList();
    }

    private static ProcessActivity together(ProcessActivity one, ProcessActivity other) {
        return new ProcessActivity(
                one.pid,
                one.program,
                one.operations + other.operations,
                one.readBytes + other.readBytes,
                one.writtenBytes + other.writtenBytes);
    }

    /**
     * Checks for operations that have been blocked for a long time, logs them, and notes them for
     * the next report. Call it once a second, on one thread. May block.
     */
    public void watch() {
        List<WaitingCall> old =
                activity.underWay().stream()
                        .filter(each -> each.waitedNs() >= REPORTED_NS)
                        .sorted(Comparator.comparingLong(WaitingCall::waitedNs).reversed())
                        .limit(ANSWERS_MAX)
                        .toList();
        var next = new HashMap<Long, Long>();
        List<Wait> waits = waits(old, !isPrivate);
        for (int i = 0; i < waits.size(); i++) {
            WaitingCall operation = old.get(i);
            long dueNs = logAt.getOrDefault(operation.id(), NOTABLE_NS);
            if (operation.waitedNs() >= dueNs) {
                // An application may wait for a lock indefinitely, so log that only once.
                dueNs = operation.isLock() ? Long.MAX_VALUE : operation.waitedNs() + AGAIN_NS;
                Wait wait = waits.get(i);
                LOG.warn("{} waits {} s for {}", wait.what(), wait.seconds, wait.waitsFor);
            }
            next.put(operation.id(), dueNs);
        }
        logAt = next;
        reported =
                waits.stream()
                        .limit(MessageLimits.REPORTED_WAITS_MAX)
                        .map(
                                wait ->
                                        WaitReport.newBuilder()
                                                .setOperation(wait.what())
                                                .setWaitedMs((long) (wait.seconds * 1e3))
                                                .setWaitsFor(wait.waitsFor)
                                                .build())
                        .toList();
    }

    /**
     * Includes the progress of an erasure coding run in all further reports. The supplier must not
     * block.
     */
    public void reportPackRun(Supplier<PackRunCounts> counts) {
        packRun = counts;
    }

    /** The report for the metadata server. Never waits. */
    public MountReport report() {
        var report =
                MountReport.newBuilder()
                        .setHost(host)
                        .setDirectory(shortened(directory))
                        .setVersion(Release.VERSION)
                        .addAllWaits(reported)
                        .setTimeMs(System.currentTimeMillis())
                        .setCertificateUntilMs(certificateUntilMs.getAsLong());
        for (Kind kind : Kind.values()) {
            Latencies latencies = activity.latencies(kind);
            report.addOperations(
                    OperationsReport.newBuilder()
                            .setBytes(activity.bytes(kind))
                            .setLatencies(
                                    LatenciesValue.newBuilder()
                                            .addAllCounts(latencies.counts())
                                            .setSumNs(latencies.sumNs())));
        }
        Supplier<PackRunCounts> run = packRun;
        if (run != null) {
            report.setPackRun(run.get());
        }
        return report.build();
    }
}
