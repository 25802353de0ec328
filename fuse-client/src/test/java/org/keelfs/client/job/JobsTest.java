package org.keelfs.client.job;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.job.ProcessTable.ProcessStatus;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;

class JobsTest {
    private static final int ALICE = 1000;
    private static final int SHELL = 100;
    private static final int CHILD = 101;
    private static final int UNDER_SUDO = 102;
    private static final int OTHER_SHELL = 200;

    private final Map<Integer, ProcessStatus> running = new TreeMap<>();
    private final Map<Integer, Integer> sessions = new TreeMap<>();

    private final Jobs jobs =
            new Jobs(
                    new ProcessTable() {
                        @Override
                        public int sessionOf(int thread) {
                            return running.containsKey(thread)
                                    ? sessions.getOrDefault(thread, 0)
                                    : 0;
                        }

                        @Override
                        public @Nullable ProcessStatus status(int thread) {
                            return running.get(thread);
                        }

                        @Override
                        public List<Integer> children(int thread) {
                            return running.values().stream()
                                    .filter(each -> each.parent() == thread)
                                    .map(ProcessStatus::pid)
                                    .toList();
                        }

                        @Override
                        public List<Integer> all() {
                            return List.copyOf(running.keySet());
                        }
                    },
                    "/mnt",
                    MountRecord.NONE);

    private void start(int pid, int parent, int session, String program) {
        running.put(pid, new ProcessStatus(pid, parent, ALICE, program));
        sessions.put(pid, session);
    }

    @BeforeEach
    void logIn() {
        start(1, 0, 1, "init");
        start(SHELL, 1, SHELL, "bash");
        start(CHILD, SHELL, SHELL, "sudo");
        start(UNDER_SUDO, CHILD, UNDER_SUDO, "mv");
        start(OTHER_SHELL, 1, OTHER_SHELL, "bash");
    }

    private Job jobOf(int pid) {
        return jobs.identify(new Call(Caller.ROOT, pid, 0, true)).job();
    }

    private boolean mayChange(int pid) {
        try {
            var _ = jobs.admit(new Call(Caller.ROOT, pid, 0, true));
            return true;
        } catch (FsException e) {
            assertEquals(Errno.EIO, e.errno());
            return false;
        }
    }

    @Test
    void aStopCoversTheSessionAndItsDescendantsButNobodyElse() {
        jobs.onCommandLost(jobOf(CHILD));
        assertFalse(mayChange(SHELL));
        assertFalse(mayChange(UNDER_SUDO));
        assertTrue(mayChange(OTHER_SHELL));
    }

    @Test
    void aStopOfInitCoversNoOtherSession() {
        jobs.onCommandLost(jobOf(1));
        assertTrue(mayChange(SHELL));
    }

    @Test
    void aLostLockConcernsTheDescendantsOfItsJobButNoGateway() {
        start(300, SHELL, SHELL, "ganesha.nfsd");
        Job job = jobOf(SHELL);
        assertEquals(
                List.of(SHELL, CHILD, UNDER_SUDO),
                running.keySet().stream().filter(pid -> jobs.includes(job, pid)).toList());
    }

    @Test
    void theReportCountsAllJobsAndNamesNoProgramOfAPrivateVolume() {
        for (int pid = 300; pid < 340; pid++) {
            start(pid, 1, pid, "service");
            jobs.onLockLost(jobOf(pid), pid);
        }
        assertEquals(40, jobs.report(false).getCount());
        assertEquals(MessageLimits.REPORTED_JOBS_MAX, jobs.report(false).getJobsCount());
        assertEquals("service", jobs.report(false).getJobs(0).getProgram());
        assertEquals("", jobs.report(true).getJobs(0).getProgram());
    }

    @Test
    void aStopForLocksEndsWithTheirLastHandle() {
        jobs.onLockLost(jobOf(SHELL), 7);
        jobs.onLockLost(jobOf(SHELL), 8);
        jobs.onClosed(7);
        assertFalse(mayChange(SHELL));
        jobs.onClosed(8);
        assertTrue(mayChange(SHELL));
    }

    @Test
    void aStopOutlastsTheKilledHolderOfItsLock() {
        jobs.onLockLost(jobOf(SHELL), 7);
        jobs.beforeHolderIsKilled(jobOf(SHELL));
        jobs.onClosed(7);
        assertFalse(mayChange(CHILD));
        running.remove(SHELL);
        running.remove(CHILD);
        jobs.sweep();
        jobs.sweep();
        assertEquals(List.of(), jobs.stopped(0, OTHER_SHELL));
    }

    @Test
    void aStopForACommandOutlastsTheHandleOfALock() {
        jobs.onLockLost(jobOf(SHELL), 7);
        jobs.onCommandLost(jobOf(SHELL));
        jobs.onClosed(7);
        assertFalse(mayChange(SHELL));
    }

    @Test
    void aStopLastsUntilTheLastProcessHasEnded() {
        jobs.onCommandLost(jobOf(SHELL));
        running.remove(SHELL);
        jobs.sweep();
        jobs.sweep();
        assertFalse(mayChange(CHILD));
        running.remove(CHILD);
        jobs.sweep();
        jobs.sweep();
        assertEquals(List.of(), jobs.stopped(0, OTHER_SHELL));
    }

    @Test
    void aNewSessionWithTheNumberOfAnEndedOneIsNotStoppedForIt() {
        Job ended = jobOf(OTHER_SHELL);
        running.remove(OTHER_SHELL);
        jobs.sweep();
        jobs.sweep();
        start(OTHER_SHELL, 1, OTHER_SHELL, "cron");
        assertTrue(mayChange(OTHER_SHELL));
        jobs.onCommandLost(ended);
        assertTrue(mayChange(OTHER_SHELL));
    }

    @Test
    void onlyItsUserOrRootSeesAndReleasesAJob() {
        jobs.onCommandLost(jobOf(SHELL));
        assertEquals(List.of(), jobs.stopped(ALICE + 1, OTHER_SHELL));
        assertEquals(
                Errno.EPERM,
                assertThrows(FsException.class, () -> jobs.release(SHELL, ALICE + 1, OTHER_SHELL))
                        .errno());
        assertEquals(
                Errno.ENOENT,
                assertThrows(FsException.class, () -> jobs.release(0, ALICE, OTHER_SHELL)).errno());
        assertEquals(SHELL, jobs.release(SHELL, ALICE, OTHER_SHELL).job());
        assertTrue(mayChange(UNDER_SUDO));
    }

    @Test
    void gatewaysAndUnknownCallersAreNeverStopped() {
        running.put(300, new ProcessStatus(300, 1, 0, "smbd"));
        sessions.put(300, 300);
        for (int pid : List.of(0, 300)) {
            assertEquals(Job.GATEWAY, jobOf(pid));
            jobs.onCommandLost(jobOf(pid));
            assertTrue(mayChange(pid));
        }
    }

    @Test
    void aProgramWhoseNameOnlyResemblesAGatewayIsStopped() {
        running.put(300, new ProcessStatus(300, 1, 0, "smbdump.sh"));
        sessions.put(300, 300);
        jobs.onCommandLost(jobOf(300));
        assertFalse(mayChange(300));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lostDataOfAWriterThatHasEndedFailsOneChangeOfItsJob(boolean endsBeforeTheLoss) {
        Job job = jobOf(CHILD);
        if (endsBeforeTheLoss) {
            running.remove(CHILD);
        }
        jobs.onDataLost(job, CHILD, InodeId.ROOT, () -> true);
        running.remove(CHILD);
        jobs.sweep();
        jobs.sweep();
        assertTrue(mayChange(OTHER_SHELL));
        assertFalse(mayChange(SHELL));
        assertTrue(mayChange(SHELL));
    }

    @Test
    void lostDataFailsOneChangeOfItsWriterUnlessFsyncHasReportedIt() {
        jobs.onDataLost(jobOf(CHILD), CHILD, InodeId.ROOT, () -> true);
        assertTrue(mayChange(SHELL));
        assertFalse(mayChange(CHILD));
        assertTrue(mayChange(CHILD));

        var unreported = new AtomicBoolean(true);
        jobs.onDataLost(jobOf(CHILD), CHILD, InodeId.ROOT, unreported::get);
        unreported.set(false);
        assertTrue(mayChange(CHILD));
    }
}
