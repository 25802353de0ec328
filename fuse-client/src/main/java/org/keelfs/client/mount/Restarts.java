package org.keelfs.client.mount;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Release;
import org.keelfs.client.activity.RestartState;
import org.keelfs.client.restart.Fact.ServingProcess;
import org.keelfs.fuse.FuseMount;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code keelfs mount --restart} in the running process of a mount. It asks the supervisor
 * to start a standby process, hands the session over to that process, and exits. Guarded by its own
 * monitor.
 */
final class Restarts {
    private static final Logger LOG = LoggerFactory.getLogger(Restarts.class);

    /** In a checkout, the launcher may have to build the new version first. */
    private static final Duration START_MAX = Duration.ofMinutes(3);

    private static final Duration POLL = Duration.ofMillis(20);

    private static final Pattern READY = Pattern.compile("ready ([0-9]+)");
    private static final Pattern EXITED = Pattern.compile("exited ([0-9]+)");

    private final ClientStack stack;
    private final FuseMount adapter;
    private final @Nullable Supervisor supervisor;

    /** Why this mount cannot be restarted, or empty if it can. */
    private String obstacle = "the mount is still starting";

    private String step = "";
    private String failure = "";
    private long pausedMs;

    private final SpoolRestorer spools;

    Restarts(
            ClientStack stack,
            SpoolRestorer spools,
            FuseMount adapter,
            @Nullable Supervisor supervisor) {
        this.stack = stack;
        this.spools = spools;
        this.adapter = adapter;
        this.supervisor = supervisor;
    }

    /** Sets why this mount cannot be restarted. After this returns, no restart can complete. */
    synchronized void forbid(String why) {
        obstacle = why;
    }

    /** Allows restarts of a new mount. */
    synchronized void allow() {
        obstacle = "";
    }

    /**
     * Starts to serve a mount that this process has taken over, and allows restarts. A query that
     * is already waiting in the kernel sees the result.
     *
     * @param pausedNs the {@link System#nanoTime} since which applications are waiting
     * @return how long they have waited
     */
    synchronized Duration allowAfter(Runnable start, long pausedNs) {
        start.run();
        allow();
        pausedMs = Duration.ofNanos(System.nanoTime() - pausedNs).toMillis();
        return Duration.ofMillis(pausedMs);
    }

    /**
     * Begins a restart unless one is in progress, and returns the state. Never waits.
     *
     * @param adopter the process of another supervisor that is ready to take over, or 0 to have the
     *     own supervisor start one
     */
    synchronized RestartState request(long adopter) {
        if (step.isEmpty()) {
            failure = obstacle();
            if (failure.isEmpty() && supervisor != null) {
                step = "starting the new process";
                Thread.ofPlatform()
                        .daemon()
                        .name("keelfs-restart")
                        .start(() -> restart(supervisor, adopter));
            }
        }
        return state();
    }

    private String obstacle() {
        if (spools.isContinuingSession()) {
            return "it is storing the spool of an earlier mount";
        }
        return obstacle.isEmpty() && supervisor != null && !supervisor.isAlive()
                ? "its supervisor process was killed; unmount it and mount it again"
                : obstacle;
    }

    synchronized RestartState state() {
        ServingProcess self = stack.takeover().self();
        return new RestartState(
                ProcessHandle.current().pid(),
                Release.VERSION,
                self.restarts(),
                self.crashes(),
                step,
                failure,
                pausedMs,
                obstacle());
    }

    private void restart(Supervisor parent, long adopter) {
        LOG.info("Restarting the mount in a new process");

        String why = "this process has not exited";
        try {
            ProcessHandle standby = adopter == 0 ? awaitStandby(parent) : running(adopter);
            commit(parent, standby, stack.release().describe());
        } catch (FsException e) {
            why = String.valueOf(e.getMessage());
        } catch (RuntimeException e) {
            LOG.error("Unexpected failure of the restart", e);
            why = e.toString();
        }
        if (adopter == 0) {
            LOG.warn("The restart has failed, and this process continues: {}", why);
        } else {
            LOG.info("Process {} has not taken over, and this process continues: {}", adopter, why);
        }
        parent.cancelStandby();
        synchronized (this) {
            step = "";
            failure = why;
        }
    }

    private static ProcessHandle running(long pid) {
        return ProcessHandle.of(pid)
                .orElseThrow(() -> new FsException(Errno.EIO, "the new process has exited"));
    }

    private ProcessHandle awaitStandby(Supervisor parent) {
        long beganNs = System.nanoTime();
        String token = Long.toString(beganNs);
        parent.startStandby(token);
        while (System.nanoTime() - beganNs < START_MAX.toNanos()) {
            requireNoObstacle();
            if (readyProcess(parent, token) instanceof ProcessHandle standby) {
                synchronized (this) {
                    step = "handing over";
                }
                return standby;
            }
            Poll.pause(POLL);
        }
        throw new FsException(
                Errno.ETIMEDOUT,
                "the new process is not ready after " + START_MAX.toSeconds() + " s");
    }

    /** Returns null while the standby process is starting. */
    private static @Nullable ProcessHandle readyProcess(Supervisor parent, String token) {
        List<String> lines;
        try {
            lines = parent.standbyOutput(token).stream().filter(line -> !line.isBlank()).toList();
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot read the output of the new process: " + e, e);
        }
        String last = lines.isEmpty() ? "" : lines.getLast();
        if (READY.matcher(last) instanceof Matcher ready && ready.matches()) {
            return ProcessHandle.of(Long.parseLong(ready.group(1))).orElse(null);
        }
        if (EXITED.matcher(last) instanceof Matcher exited && exited.matches()) {
            List<String> said = lines.subList(0, lines.size() - 1);
            said.forEach(line -> LOG.warn("The new process wrote: {}", line));
            String why =
                    said.reversed().stream()
                            .filter(
                                    line ->
                                            !line.startsWith("\t")
                                                    && !READY.matcher(line).matches())
                            .findFirst()
                            .map(line -> line.replaceFirst("^keelfs( mount)?: ", ""))
                            .orElse("it has exited with code " + exited.group(1));
            throw new FsException(Errno.EIO, "the new process cannot start: " + why);
        }
        return null;
    }

    private synchronized void requireNoObstacle() {
        String why = obstacle();
        FsException.require(why.isEmpty(), Errno.EBUSY, why);
    }

    private synchronized void commit(
            Supervisor parent, ProcessHandle standby, ReleasedSession released) {
        requireNoObstacle();
        FsException.require(adapter.isMounted(), Errno.EBUSY, "it has been unmounted");
        FsException.require(standby.isAlive(), Errno.EIO, "the new process has exited");
        try {
            parent.handOverAndExit(released, standby);
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot pass the session on: " + e.getMessage(), e);
        }
    }
}
