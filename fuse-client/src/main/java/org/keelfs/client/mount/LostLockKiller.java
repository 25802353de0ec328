package org.keelfs.client.mount;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.keelfs.base.Poll;
import org.keelfs.client.job.Jobs.LostHandle;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements the setting kill-on-lost-lock. A service that has lost its lock would live on with
 * EIO, so this kills the holders of the lock. The rest of the job stays stopped. Linux does not
 * show which descriptor has which handle, so the victims are the processes of the stopped job that
 * have the lock's file open. Confined to one thread.
 */
final class LostLockKiller {
    private static final Logger LOG = LoggerFactory.getLogger(LostLockKiller.class);

    /** The job can change nothing meanwhile, so there is no hurry. */
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    private final LinuxProcessTable processes = new LinuxProcessTable();
    private final Vfs vfs;

    /** "major:minor" of the mount. */
    private final String device;

    /** The processes that were found for each handle. */
    private final Map<LostHandle, Set<Integer>> found = new HashMap<>();

    /** Handles for which a search has found no further process. Each search reads all of /proc. */
    private final Set<LostHandle> searched = new HashSet<>();

    LostLockKiller(Vfs vfs, String device) {
        this.vfs = vfs;
        this.device = device;
    }

    /** Runs for the lifetime of the process. */
    void run() {
        while (!Thread.currentThread().isInterrupted()) {
            Poll.pause(INTERVAL);
            try {
                killDue();
            } catch (RuntimeException e) {
                LOG.warn("Cannot find the processes that have lost a lock", e);
            }
        }
    }

    private void killDue() {
        List<LostHandle> due = vfs.jobs().lostHandles();
        found.keySet().retainAll(due);
        searched.retainAll(due);
        for (LostHandle lost : due) {
            if (!searched.contains(lost)
                    && vfs.fileOf(lost.handle()) instanceof InodeId file
                    && !killHolders(lost, file)) {
                searched.add(lost);
            }
        }
    }

    /** Returns whether there was a new process, which may have forked during the search. */
    private boolean killHolders(LostHandle lost, InodeId file) {
        Set<Integer> known = found.computeIfAbsent(lost, _ -> new HashSet<>());
        int before = known.size();
        for (int process : processes.all()) {
            BooleanSupplier isHolder =
                    () ->
                            processes.hasOpen(
                                            process,
                                            device,
                                            number -> vfs.in(new InodeId(number)).equals(file))
                                    && vfs.jobs().includes(lost.job(), process)
                                    && vfs.jobs().lostHandles().contains(lost);
            if (isHolder.getAsBoolean() && known.add(process)) {
                kill(process, lost, isHolder);
            }
        }
        return known.size() > before;
    }

    private void kill(int process, LostHandle lost, BooleanSupplier isHolder) {
        vfs.jobs().beforeHolderIsKilled(lost.job());
        try {
            if (processes.killIf(process, isHolder)) {
                LOG.warn(
                        "Process {} is killed, because job {} has lost a file lock",
                        process,
                        lost.job().id());
            }
        } catch (IOException e) {
            LOG.warn("Process {} has lost a file lock, but {}", process, e.getMessage());
        }
    }
}
