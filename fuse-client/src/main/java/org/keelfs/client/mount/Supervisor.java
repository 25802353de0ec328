package org.keelfs.client.mount;

import com.google.protobuf.InvalidProtocolBufferException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.api.FileServer;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.fuse.kernel.KernelMount;
import org.keelfs.process.DaemonProcess;
import org.keelfs.wire.proto.RestartProto.MountHead;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mount's side of the protocol with its parent process, scripts/mount-supervisor. The
 * supervisor outlives the processes of a mount, and keeps their descriptors of /dev/fuse and a few
 * unlinked files open (docs/design/restart.md). An upgrade does not replace a running supervisor,
 * so the next release must still speak this protocol. Thread-safe.
 */
public final class Supervisor {
    private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);

    /**
     * "PURPOSE PID MESSAGES HEAD RECORD HANDOVER OUTPUT LOG DEVICE...", with descriptor numbers.
     */
    private static final String VARIABLE = "KEELFS_SUPERVISOR";

    // The positions of the numbers in the variable.
    private static final int PID = 0;
    private static final int MESSAGES = 1;
    private static final int HEAD = 2;
    private static final int RECORD = 3;
    private static final int HANDOVER = 4;
    private static final int OUTPUT = 5;
    private static final int ERRORS = 6;
    private static final int FIRST_DEVICE = 7;

    /** The supervisor kills a process that has not reported for 120 s. */
    private static final Duration ALIVE_PERIOD = Duration.ofSeconds(2);

    private static final Duration POLL = Duration.ofMillis(5);

    /** Why the supervisor has started this process. */
    public enum Purpose {
        /** To mount the file system. */
        FIRST,

        /** To prepare for a planned restart while another process serves the mount. */
        STANDBY,

        /** To take over from a process that has ended. */
        SUCCESSOR,

        /** To take over a mount that a child of another supervisor serves. */
        ADOPTER
    }

    private final Purpose purpose;
    private final long pid;
    private final Path messages;
    private final Path head;
    private final MemoryFile memory;
    private final MountRecord record;
    private final Path handover;
    private final Path output;
    private final int log;
    private final List<Integer> devices;
    private final List<Integer> numbers;

    private Supervisor(Purpose purpose, List<Integer> numbers) {
        this.purpose = purpose;
        this.numbers = numbers;
        this.pid = numbers.get(PID);
        this.messages = file(numbers.get(MESSAGES));
        this.head = file(numbers.get(HEAD));
        this.memory = new MemoryFile(file(numbers.get(RECORD)));
        this.record = new MountRecord(memory);
        this.handover = file(numbers.get(HANDOVER));
        this.output = file(numbers.get(OUTPUT));
        this.log = numbers.get(ERRORS);
        this.devices = numbers.subList(FIRST_DEVICE, numbers.size());
    }

    private static Path file(int descriptor) {
        return Path.of("/proc/self/fd/" + descriptor);
    }

    /** Returns the supervisor that has started this process, if there is one. */
    public static Optional<Supervisor> ofThisProcess() {
        return parse(System.getenv().getOrDefault(VARIABLE, ""));
    }

    private static Optional<Supervisor> parse(String variable) {
        List<String> words = List.of(variable.split(" ", -1));
        if (words.size() <= FIRST_DEVICE + 1) {
            return Optional.empty();
        }
        return Optional.of(
                new Supervisor(
                        Purpose.valueOf(words.getFirst().toUpperCase(Locale.ROOT)),
                        words.stream().skip(1).map(Integer::valueOf).toList()));
    }

    public Purpose purpose() {
        return purpose;
    }

    long pid() {
        return pid;
    }

    /**
     * Gives this supervisor the connection and the files of a running mount, and ends this process.
     * The supervisor then starts an {@link Purpose#ADOPTER}.
     *
     * @param serving the process that serves the mount
     */
    void adoptAndExit(long serving) {
        Supervisor other = of(serving);
        KernelMount.join(devices, other.pid, other.devices.getFirst());
        List<Integer> files = other.numbers;
        tell(
                "adopt %d %d %d %d"
                        .formatted(
                                other.pid,
                                files.get(HEAD),
                                files.get(RECORD),
                                files.get(HANDOVER)));
        tell("released");
        Runtime.getRuntime().halt(0);
    }

    private static Supervisor of(long process) {
        String environment;
        try {
            Path file = Path.of("/proc/" + process + "/environ");
            environment = Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException _) {
            environment = "";
        }
        return Stream.of(environment.split("\0"))
                .filter(entry -> entry.startsWith(VARIABLE + "="))
                .flatMap(entry -> parse(entry.substring(VARIABLE.length() + 1)).stream())
                .filter(found -> found.pid == parentOf(process))
                .findFirst()
                .orElseThrow(
                        () ->
                                new FsException(
                                        Errno.EPERM,
                                        "the supervisor of the running mount is not visible: both containers need the host's PID namespace and CAP_SYS_PTRACE"));
    }

    /** The descriptors of /dev/fuse that this process shares with the supervisor. */
    List<Integer> devices() {
        return devices;
    }

    /** False if the supervisor was killed. */
    boolean isAlive() {
        return parentOf(ProcessHandle.current().pid()) == pid;
    }

    /** Whether a process is this supervisor, or has become the parent after it was killed. */
    boolean isParent(long process) {
        return process == pid || process == parentOf(ProcessHandle.current().pid());
    }

    /** {@link ProcessHandle#isAlive} is true for a process that its parent has yet to reap. */
    private static boolean isZombie(long process) throws IOException {
        return Processes.status((int) process).getOrDefault("State", "").startsWith("Z");
    }

    /** Returns 0 if the process is gone. */
    private static long parentOf(long process) {
        try {
            return Long.parseLong(Processes.status((int) process).getOrDefault("PPid", "0"));
        } catch (IOException _) {
            return 0;
        }
    }

    /**
     * Whether a child of a supervisor can still read requests. A killed process lingers while one
     * of its notifications waits in the kernel, possibly for this process.
     */
    static boolean isServedBy(long process, long pid) {
        if (parentOf(process) != pid) {
            return false;
        }
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + process + "/task"))) {
            return !isZombie(process)
                    || threads.map(thread -> Integer.parseInt(thread.getFileName().toString()))
                            .map(Processes::program)
                            .anyMatch(name -> name.startsWith(KernelMount.READER_NAME));
        } catch (IOException | UncheckedIOException _) {
            return parentOf(process) == pid;
        }
    }

    // ---- messages ----

    /**
     * Reports that the file system is mounted. If this process dies from now on, the supervisor
     * either starts another one or aborts the connection.
     *
     * @param abortFile the connection's file in fusectl
     */
    void onMounted(Path mountPoint, Path abortFile, boolean isRestartable) {
        tell("mounted " + mountPoint);
        tell("abort " + abortFile);
        tell("kill-first " + FileServer.NFS_PID_FILE);
        if (isRestartable) {
            onRestartable();
        }
    }

    /** Reports that this successor has begun its takeover. Otherwise the supervisor kills it. */
    void onRunning() {
        tell("running " + ProcessHandle.current().pid());
    }

    /**
     * Tells the supervisor from now on that this process does not hang.
     *
     * @param makesProgress is asked before each report
     */
    void reportProgress(BooleanSupplier makesProgress) {
        Thread.ofPlatform()
                .daemon()
                .name("keelfs-alive")
                .start(
                        () -> {
                            while (isAlive()) {
                                if (makesProgress.getAsBoolean()) {
                                    tell("alive");
                                }
                                Poll.pause(ALIVE_PERIOD);
                            }
                        });
    }

    /**
     * Reports that this process has served the mount for a while, so that earlier crashes no longer
     * count.
     */
    void onSettled() {
        tell("settled");
    }

    /** Reports that no process can take the mount over. */
    void onFailed() {
        tell("failed");
    }

    /** Reports that this process is ending the mount. If it dies, a successor completes that. */
    void onStopping() {
        tell("stopping");
    }

    /** Reports that this process has nothing left to save, so that it needs no successor. */
    void onEnding() {
        tell("ending");
    }

    /** Has the supervisor start another process if this one dies. */
    void onRestartable() {
        tell("restartable");
    }

    /** Reports that another supervisor has the mount now, and ends this process. */
    void retireAndExit() {
        tell("retired");
        Runtime.getRuntime().halt(0);
    }

    /** Asks for a standby process. Its output will begin with the token. */
    void startStandby(String token) {
        tell("start " + token);
    }

    /** Asks the supervisor to end the standby process. */
    void cancelStandby() {
        tell("cancel");
    }

    private void tell(String message) {
        try {
            Files.writeString(messages, message + "\0", StandardOpenOption.WRITE);
        } catch (IOException e) {
            LOG.error("The supervisor of this mount cannot be reached: {}", e.toString());
        }
    }

    /** What the standby process has printed, or nothing if it has yet to be started. */
    List<String> standbyOutput(String token) throws IOException {
        List<String> lines =
                new String(Files.readAllBytes(output), StandardCharsets.UTF_8).lines().toList();
        return lines.indexOf(token) == 0 ? lines.subList(1, lines.size()) : List.of();
    }

    /**
     * Reports that this standby process can take over. From now on it writes to the mount's log.
     */
    void onStandbyReady() throws IOException {
        DaemonProcess.redirectOutput(log);
        Files.writeString(
                output,
                "\nready " + ProcessHandle.current().pid() + "\n",
                StandardOpenOption.APPEND);
    }

    // ---- files ----

    /** Reads what the processes of the mount have passed to {@link #addToHead}. */
    public synchronized MountHead readHead() throws IOException {
        return MountHead.parseFrom(Files.readAllBytes(head));
    }

    void addToHead(MountHead value) throws IOException {
        boolean _ = addToHeadIf(_ -> true, value);
    }

    /**
     * Tests and changes the head in one step, and returns the result of the test. Holds this
     * object's monitor, because closing any descriptor of a file releases its lock.
     */
    private synchronized boolean addToHeadIf(Predicate<MountHead> test, MountHead value)
            throws IOException {
        try (var file = FileChannel.open(head, StandardOpenOption.READ, StandardOpenOption.WRITE);
                var _ = file.lock()) {
            if (!test.test(MountHead.parseFrom(Channels.newInputStream(file)))) {
                return false;
            }
            Channels.newOutputStream(file).write(value.toByteArray());
            return true;
        }
    }

    /** Keeps this adopter from getting the mount. Returns false if it already has it. */
    boolean tryWithdraw() throws IOException {
        return addToHeadIf(
                now -> !isParent(now.getSupervisor()),
                MountHead.newBuilder().addWithdrawn(ProcessHandle.current().pid()).build());
    }

    /** The record that all processes of this mount share. */
    MountRecord record() {
        return record;
    }

    /**
     * Moves the record from the file that the supervisor has made into memory, which bash cannot
     * create. No other process may be serving the mount.
     */
    void shareMemory() throws IOException {
        if (memory.isInMemory()) {
            return;
        }
        long[] facts = record.copy();
        int descriptor = DaemonProcess.createMemoryFile("keelfs");
        memory.moveTo(file(descriptor));
        record.load(facts);
        long self = ProcessHandle.current().pid();
        tell(
                "adopt %d %d %d %d\0running %d"
                        .formatted(
                                self, numbers.get(HEAD), descriptor, numbers.get(HANDOVER), self));
        Path held = Path.of("/proc/%d/fd/%d".formatted(pid, numbers.get(RECORD)));
        while (isAlive() && !Files.isSameFile(held, file(descriptor))) {
            Poll.pause(POLL);
        }
    }

    /**
     * Leaves the mount to the next process, and ends this one.
     *
     * @throws IOException if the handover cannot be written; this process then continues
     */
    void handOverAndExit(ReleasedSession released, ProcessHandle next) throws IOException {
        long nextSupervisor = parentOf(next.pid());
        FsException.require(
                nextSupervisor != 0 && !isZombie(next.pid()),
                Errno.EIO,
                "the new process has exited");
        var bytes = new ByteArrayOutputStream();
        released.writeDelimitedTo(bytes);
        Files.write(handover, bytes.toByteArray());
        if (nextSupervisor != pid) {
            try {
                // This one write decides which supervisor's child continues the session.
                FsException.require(
                        addToHeadIf(
                                now -> !now.getWithdrawnList().contains(next.pid()),
                                MountHead.newBuilder().setSupervisor(nextSupervisor).build()),
                        Errno.EIO,
                        "the new process has been stopped");
            } catch (IOException | FsException e) {
                discardHandover();
                throw e;
            }
            LOG.info(
                    "Process {} takes the mount over. This command now idles, and can be stopped.",
                    next.pid());
            retireAndExit();
        }
        tell("released");
        Runtime.getRuntime().halt(0);
    }

    /** The handover that the previous process has left, unless it has crashed. */
    Optional<ReleasedSession> readHandover() throws IOException {
        try (InputStream in = new ByteArrayInputStream(Files.readAllBytes(handover))) {
            return Optional.ofNullable(ReleasedSession.parseDelimitedFrom(in));
        } catch (InvalidProtocolBufferException _) {
            return Optional.empty(); // The process did not finish writing it.
        }
    }

    void discardHandover() {
        try {
            Files.write(handover, new byte[0]);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
