package org.keelfs.it.system.workload;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.WaitRank;
import org.keelfs.it.system.cluster.FaultInjector;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.it.system.workload.LockingApplication.Locking;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Runs the simulated programs that make up the workload. Each one takes random steps on its mount,
 * and checks their results. They share a budget of calls, so that the cost of a run does not depend
 * on its length in virtual time.
 */
public final class Applications {
    private final SimulatedCluster cluster;
    private final FaultInjector faults;
    private final Journal journal;
    private final SplittableRandom random;
    private final VolumeModel volume;
    private final ErrorCheck errors;
    private final SectorHistory sectors;
    private final List<LockingApplication> locking = new ArrayList<>();
    private final List<BuildingApplication> building = new ArrayList<>();
    private final List<Locking> lockKinds;
    private final FaultTrigger trigger;

    /** The enabled kinds of step. Each is repeated in proportion to its probability. */
    private final List<Operation> operations = new ArrayList<>();

    private final int programsPerMount;
    private final int descriptorsMax;
    private final long thinkNs;

    /** One in this many blocked calls is killed. The value 0 disables this. */
    private final int killsOneIn;

    /** One in this many steps also resets a connection. The value 0 disables this. */
    private final int resetsOneIn;

    /**
     * One in this many steps triggers a periodic task of the mount; 0 disables this. These tasks
     * normally run once a second, and so would hardly ever race with a call.
     */
    private final int hurryOneIn;

    /** Programs may begin steps until the journal has counted this many calls. */
    private long callsAllowed;

    private final List<Thread> idle = new ArrayList<>();
    private int runningCount;
    private boolean stopping;

    public Applications(
            SimulatedCluster cluster, FaultInjector faults, Choices choices, Journal journal) {
        this.cluster = cluster;
        this.faults = faults;
        this.journal = journal;
        this.random = choices.random("applications");
        boolean calm = choices.level() == 0;
        boolean narrow = choices.isNarrow();
        boolean mayLose = choices.level() == 2 && !faults.hasOneWriter();
        this.volume = new VolumeModel(choices, journal, cluster.user().uid(), mayLose);
        this.programsPerMount = choices.within("programs", 0, 8, 4, narrow ? 4 : 1, narrow ? 4 : 2);
        this.descriptorsMax = choices.number("descriptors", narrow ? 2 : 1, 2, 4, 4);
        int[] thinkUs =
                narrow ? new int[] {20, 200, 2_000} : new int[] {20, 2_000, 50_000, 500_000};
        this.thinkNs = choices.within("think-us", 20, 10_000_000, thinkUs) * US;
        this.killsOneIn = choices.within("kills", 0, 1_000, 0, 0, calm ? 0 : 30);
        this.resetsOneIn = choices.within("resets", 0, 1_000, 0, 0, calm ? 0 : 40);
        this.hurryOneIn = choices.number("hurry", 0, 3, 20);
        this.errors = new ErrorCheck(journal, cluster, faults, killsOneIn > 0);
        this.sectors = new SectorHistory(journal, random.split(), volume.isMostlyDirect);
        this.lockKinds = choices.subset("locks", Locking.class, List.of(Locking.values()), 100);
        this.trigger = new FaultTrigger(choices.random("trigger"));
        chooseOperations(choices, mayLose);
    }

    private void chooseOperations(Choices choices, boolean mayLose) {
        List<Operation> candidates =
                choices.isNarrow() ? Operation.CONTENDING : List.of(Operation.values());
        int percent = choices.isNarrow() ? 30 : choices.number("percent", 20, 40, 80);
        for (Operation each : choices.subset("calls", Operation.class, candidates, percent)) {
            operations.addAll(
                    Collections.nCopies(random.nextInt(1, 5) + (choices.isNarrow() ? 2 : 0), each));
        }
        operations.addAll(List.of(Operation.OPEN, Operation.WRITE, Operation.READ));
        if (choices.flag("mostly-applications", mayLose ? 40 : 0)) {
            int others = operations.size();
            if (operations.contains(Operation.BUILD)) {
                operations.addAll(Collections.nCopies(3 * others, Operation.BUILD));
            }
            operations.addAll(Collections.nCopies(4 * others, Operation.APPLICATION));
        }
        if (mayLose) {
            // The linearizability checker cannot model lost writes.
            choices.exclude("calls", operations, Operation.SECTOR::equals, "level=0 or level=1");
            // syncfs also reports the losses of other processes.
            choices.exclude("calls", operations, Operation.SYNCFS::equals, "level=0 or level=1");
        }
        if (!cluster.user().isRoot()) {
            choices.exclude("calls", operations, Operation.CHOWN::equals, "limited=0");
        }
    }

    VolumeModel volume() {
        return volume;
    }

    ErrorCheck errors() {
        return errors;
    }

    public boolean usesDevice() {
        return operations.contains(Operation.DEVICE);
    }

    /** Creates the directories and files with which the programs begin. */
    public void prepare() {
        MountHost mount = cluster.mounts().getFirst();
        UserProcess process = mount.kernel().startProcess();
        volume.create(process);
        for (int i = 0;
                operations.contains(Operation.APPLICATION) && !lockKinds.isEmpty() && i < 2;
                i++) {
            locking.add(
                    new LockingApplication(
                            journal,
                            faults,
                            trigger,
                            random.split(),
                            lockKinds,
                            volume.isMostlyDirect,
                            process,
                            "app" + i));
        }
        if (operations.contains(Operation.BUILD)) {
            building.add(new BuildingApplication(journal, trigger, random.split(), process));
        }
        if (operations.contains(Operation.SECTOR)) {
            sectors.createFile(process);
        }
        if (usesDevice()) {
            sectors.createDevice(mount, process);
        }
        volume.directories.forEach(process::fsyncDirectory);
        process.fsyncDirectory(InodeId.ROOT);
        process.exit();
    }

    /** Starts the programs. They wait until {@link #allow} gives them a budget. */
    public void start() {
        for (MountHost mount : cluster.mounts()) {
            mount.onPageLost(
                    failure -> {
                        volume.file(failure.inode()).exact = false;
                        errors.onPageLost(mount, failure);
                    });
            for (int i = 0; i < programsPerMount; i++) {
                runningCount++;
                Thread.ofVirtual().name("program").start(new Program(mount, random.split()));
            }
        }
    }

    /** Adds calls to the budget. */
    public void allow(int calls) {
        callsAllowed = Math.max(callsAllowed, journal.calls()) + calls;
        wakeIdle();
    }

    private void wakeIdle() {
        idle.forEach(LockSupport::unpark);
        idle.clear();
    }

    /** Waits until at most this many calls are left in the budget. Returns false on timeout. */
    public boolean awaitBudget(int callsLeft, long limitNs) {
        return VirtualTime.await(
                limitNs, () -> runningCount == 0 || callsAllowed - journal.calls() <= callsLeft);
    }

    /**
     * Waits until a locking application is at a moment at which the loss of a host endangers an
     * update, and returns that host. Returns null if that does not happen within the limit.
     */
    public @Nullable MountHost awaitCriticalMoment(long limitNs) {
        return locking.isEmpty() && building.isEmpty() ? null : trigger.await(limitNs);
    }

    /** Returns false when the program is to end. */
    private boolean awaitTurn() {
        while (!stopping && journal.calls() >= callsAllowed) {
            idle.add(Thread.currentThread());
            LockSupport.park();
        }
        return !stopping;
    }

    /** Lets the programs finish their steps and close their files, and waits for that. */
    public void stop() {
        stopping = true;
        wakeIdle();
        VirtualTime.await(Long.MAX_VALUE, () -> runningCount == 0);
        for (MountHost mount : cluster.mounts()) {
            if (mount.isMounted()) {
                mount.kernel().connection().killWaitingProcesses(0);
                UserProcess process = mount.kernel().startProcess();
                errors.attempt(mount, process, () -> sectors.detach(mount, process));
                process.exit();
            }
        }
        sectors.verify();
    }

    /** Reads everything that the models know, after the programs have stopped. */
    public void verify(UserProcess process) {
        for (VolumeModel.Slot slot : volume.slots) {
            if (volume.lookup(process, slot) instanceof InodeId inode) {
                volume.readAll(process, inode, volume.file(inode));
            }
        }
        volume.frozenFiles.forEach(file -> volume.readFrozen(process, file));
        locking.forEach(application -> application.verify(process));
        building.forEach(application -> application.verify(process));
    }

    /** A program that starts again, as a new job, whenever its process has to exit. */
    private final class Program implements Runnable {
        private final MountHost mount;
        private final SplittableRandom own;
        private UserProcess process;

        Program(MountHost mount, SplittableRandom own) {
            this.mount = mount;
            this.own = own;
            this.process = mount.kernel().startProcess();
        }

        @Override
        public void run() {
            while (awaitTurn()) {
                VirtualTime.sleep(VirtualTime.between(own, 10 * US, thinkNs));
                disturb();
                boolean goesOn = errors.attempt(mount, process, () -> step(any(operations)));
                // Any EIO is tolerated from a process that has lived through an absence of its
                // mount, so such a process must not live forever.
                if (!goesOn || (mount.wasAbsentSince(process.startedNs()) && oneIn(20))) {
                    exit();
                    VirtualTime.await(Long.MAX_VALUE, () -> stopping || mount.isMounted());
                    process = mount.kernel().startProcess();
                }
            }
            exit();
            runningCount--;
        }

        private void exit() {
            for (Descriptor descriptor : List.copyOf(process.descriptors())) {
                errors.attempt(mount, process, descriptor::close);
            }
            process.exit();
        }

        private boolean oneIn(int count) {
            return count > 0 && own.nextInt(count) == 0;
        }

        private <T> T any(List<T> list) {
            return list.get(own.nextInt(list.size()));
        }

        private void disturb() {
            mount.kernel().connection().killWaitingProcesses(killsOneIn);
            if (oneIn(hurryOneIn)) {
                var vfs = mount.stack().vfs();
                mount.process().spawn("hurried", oneIn(8) ? vfs::sweep : vfs::sendSettled);
            }
            if (oneIn(resetsOneIn)) {
                faults.resetSoon(mount.host(), 5 * MS);
            }
        }

        private void step(Operation operation) {
            var names = new NameSteps(volume, own, process);
            if (faults.hasOneWriter() && !mount.equals(cluster.mounts().getFirst())) {
                names.scan();
                return;
            }
            switch (operation) {
                case OPEN -> open(names);
                case RENAME -> names.rename();
                case LINK -> names.link();
                case UNLINK -> names.unlink();
                case LIST -> names.list();
                case DIRECTORY -> names.directory();
                case TREE -> names.tree();
                case TMPFILE -> names.tmpfile();
                case SAVE -> names.save();
                case SCRATCH -> names.scratch(Name.of(mount.toString()));
                case STATFS -> process.statfs(any(volume.directories));
                case SYNCFS -> syncFileSystem();
                case SECTOR -> sectors.useFile(process);
                case DEVICE -> sectors.useDevice(mount, process);
                case APPLICATION -> {
                    if (!locking.isEmpty()) {
                        any(locking).update(mount, process);
                    }
                }
                case BUILD -> any(building).step(mount, process);
                case READ_FROZEN -> {
                    if (!volume.frozenFiles.isEmpty()) {
                        volume.readFrozen(process, any(volume.frozenFiles));
                    }
                }
                default -> {
                    if (process.descriptors().size() < Math.min(2, descriptorsMax)) {
                        open(names);
                    } else {
                        stepOnFile(operation, any(process.descriptors()));
                    }
                }
            }
        }

        private void syncFileSystem() {
            process.tell(
                    InodeId.ROOT,
                    "syncfs",
                    (_, call) -> {
                        call.beforeWait(WaitRank.OTHER_MOUNT);
                        mount.stack().vfs().finalFlush().syncAndReport(false);
                    });
        }

        private void open(NameSteps names) {
            if (process.descriptors().size() >= descriptorsMax) {
                any(process.descriptors()).close();
            }
            names.open(operations.contains(Operation.TRUNCATE));
        }

        private void stepOnFile(Operation operation, Descriptor descriptor) {
            if (!volume.isNamed(descriptor.inode()) && oneIn(3)) {
                descriptor.close(); // Otherwise all programs would soon work on removed files.
                return;
            }
            var file = new FileSteps(volume, own, process, descriptor);
            switch (operation) {
                case CLOSE -> descriptor.close();
                case FSYNC -> file.fsync();
                case STAT -> file.stat();
                case SEEK -> file.seek();
                case CHOWN -> file.chown();
                case CHMOD -> file.chmod();
                case XATTR -> file.xattr();
                default -> {
                    if (operation != Operation.READ && descriptor.mayWrite()) {
                        changeFile(operation, file);
                    } else if (descriptor.mayRead()) {
                        file.read();
                    }
                }
            }
        }

        private void changeFile(Operation operation, FileSteps file) {
            switch (operation) {
                case WRITE -> file.write();
                case APPEND -> file.append();
                case TRUNCATE, GROW -> file.truncate(operation == Operation.GROW);
                case FALLOCATE -> file.fallocate();
                case COPY -> file.copyFrom(any(process.descriptors()));
                case CLONE -> file.cloneFrom(any(process.descriptors()));
                case STORE -> file.store();
                case LOCK ->
                        file.lock(
                                () ->
                                        cluster.mounts().stream()
                                                .noneMatch(MountHost::hasBeenAbsent));
                default -> throw new IllegalArgumentException(operation.toString());
            }
        }
    }
}
