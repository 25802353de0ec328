package org.keelfs.it.system.cluster;

import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.FuseConnection;
import org.keelfs.it.system.kernel.KernelModel;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;

/**
 * A host that mounts the volume, with the real {@link ClientStack} below a {@link KernelModel}.
 *
 * <p>The host is called <i>absent</i> from the start of a fault that may cost it its session until
 * it has replied to a call again. The checks accept errors that report lost changes only if there
 * has been such an absence.
 */
public final class MountHost implements ClusterMember {
    /** Only a part of the calls that wait is killed, so this many in a row are a bug. */
    private static final int PROBES_MAX = 1_000;

    /**
     * The log lines with which a mount reports a loss. The bytes wait in the spool if a quota keeps
     * them out of lost+found.
     */
    private static final Pattern LOSS =
            Pattern.compile(
                    "Conflict at .*|Job .. is stopped.*|.*file locks are lost.*|.* lost with the session"
                            + "|\\{}: \\{}|The unsynced bytes of .. (cannot be kept|wait in).*");

    /** A mount learns of its suspension with its next renewal, which is due every 2 s. */
    private static final long NOTICE_NS = 3 * S;

    private final VirtualHost host;
    private final Path config;
    private final Journal journal;
    private final SplittableRandom random;
    private final Caller user;

    /** When an fsync first reported a loss since the last absence, by inode. */
    private final Map<InodeId, Long> reported = new HashMap<>();

    private Consumer<FailedCall> onPageLost = _ -> {};
    private @Nullable MountProcesses mounted;
    private int absences;
    private long returnedNs = -1;

    MountHost(
            VirtualHost host, Path config, Journal journal, SplittableRandom random, Caller user) {
        this.host = host;
        this.config = config;
        this.journal = journal;
        this.random = random;
        this.user = user;
    }

    MountProcesses mounted() {
        return Objects.requireNonNull(mounted, "it has never been mounted");
    }

    @Override
    public VirtualHost host() {
        return host;
    }

    @Override
    public VirtualProcess process() {
        return mounted().process();
    }

    public KernelModel kernel() {
        return mounted().kernel();
    }

    public ClientStack stack() {
        return mounted().stack();
    }

    public boolean isMounted() {
        return mounted != null && mounted.kernel().connection().isConnected();
    }

    /** Sets the listener for failed write-backs of mapped pages. */
    public void onPageLost(Consumer<FailedCall> listener) {
        onPageLost = listener;
    }

    /** Mounts the volume, as {@code org.keelfs.client.mount.Mount} does. */
    public void mount() {
        var connection = new FuseConnection(host.name(), journal, random, user);
        var kernel = new KernelModel(connection, failure -> onPageLost.accept(failure));
        mounted = new MountProcesses(host, config, journal, random, kernel);
    }

    /** Mounts the volume as soon as the servers allow it. */
    @Override
    public void start() {
        while (!isMounted()) {
            try {
                mount();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof FsException refusal)) {
                    throw e;
                }
                journal.add(host + " cannot mount: " + refusal.getMessage());
                VirtualTime.sleep(S);
            }
        }
    }

    @Override
    public void kill() {
        mounted().abort();
    }

    /** Unmounts, and checks that everything has been saved. */
    public void unmount() {
        List<String> unsaved =
                process()
                        .call(
                                () -> {
                                    List<String> left = stack().flush();
                                    stack().close();
                                    return left;
                                });
        journal.check(
                unsaved.isEmpty() || hasBeenAbsent(),
                "an unmount leaves files unsaved",
                () -> host + ": " + unsaved);
        kill();
    }

    /** Notes the start of a fault that may cost this host its session. */
    public void beginAbsence() {
        absences++;
    }

    /**
     * Records the end of the fault that began an absence, and waits until the mount has resumed.
     */
    public void endAbsence() {
        VirtualTime.sleep(NOTICE_NS);
        for (int probes = 1; !tryProbe(); probes++) {
            journal.check(probes < PROBES_MAX, "no probe of a mount is answered", host::name);
        }
        absences--;
        returnedNs = VirtualTime.now();
        reported.clear();
        journal.add(host + " is back");
    }

    /** Returns false if the probe is killed while it waits for the mount. */
    private boolean tryProbe() {
        UserProcess probe = kernel().startProcess();
        try {
            probe.statfs(InodeId.ROOT);
            probe.fsyncDirectory(InodeId.ROOT);
            return true;
        } catch (FailedCall e) {
            return e.errno() != Errno.EINTR; // It may report a loss, or meet the next fault.
        } finally {
            probe.exit();
        }
    }

    public boolean hasBeenAbsent() {
        return absences > 0 || returnedNs >= 0;
    }

    /** Whether the host has been absent at some moment since this time. */
    public boolean wasAbsentSince(long sinceNs) {
        return absences > 0 || returnedNs >= sinceNs;
    }

    /** Whether this inode may have suffered a loss that no fsync had reported by the given time. */
    public boolean mayHaveUnreportedLoss(InodeId inode, long atNs) {
        return hasBeenAbsent() && reported.getOrDefault(inode, Long.MAX_VALUE) > atNs;
    }

    /** Notes that an fsync has failed. */
    public void onLossReported(InodeId inode) {
        reported.putIfAbsent(inode, VirtualTime.now());
    }

    /**
     * Fails the run if the session ended without a recent fault. The server breaks a deadlock by
     * suspending a mount, and faults can hide such a deadlock from the time limits.
     */
    void onSessionEnded() {
        journal.check(
                journal.calls() == 0 || wasAbsentSince(VirtualTime.now() - 10 * S),
                "a mount without a fault is suspended or evicted",
                host::name);
    }

    /**
     * Whether an ERROR line is expected from this mount. A flush for a snapshot also reports a file
     * that is lost to a conflict while the flush waits.
     */
    boolean mayLogError(VirtualHost logging, String format) {
        boolean failedFlush =
                format.contains("not flushed") && wasAbsentSince(VirtualTime.now() - 10 * S);
        return logging.equals(host)
                && (failedFlush || (hasBeenAbsent() && LOSS.matcher(format).matches()));
    }

    @Override
    public String toString() {
        return host.name();
    }
}
