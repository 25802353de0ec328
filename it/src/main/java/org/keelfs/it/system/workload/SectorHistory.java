package org.keelfs.it.system.workload;

import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.block.Attachment;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.it.history.ObjectChecker;
import org.keelfs.it.history.RecordedCall;
import org.keelfs.it.history.RegisterModel;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.IntervalLock;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Reads and writes a few sectors concurrently, records the calls, and checks at the end that the
 * history of each sector is linearizable. The sectors are in a file and in a shared block device.
 */
final class SectorHistory {
    static final String DEVICE = "disk";

    private static final Name FILE = Name.of("sectors");

    /** Two sectors are neighbours, and the third is in another chunk. */
    private static final List<Long> OFFSETS = List.of(0L, 4096L, (long) VolumeModel.CHUNK_BYTES);

    private final Journal journal;
    private final SplittableRandom random;
    private final boolean isMostlyDirect;
    private final Map<String, List<RecordedCall>> calls = new TreeMap<>();
    private final Map<ClientStack, Attachment> attachments = new HashMap<>();
    private final Map<ClientStack, IntervalLock> attaching = new HashMap<>();
    private long lastValue;

    SectorHistory(Journal journal, SplittableRandom random, boolean isMostlyDirect) {
        this.isMostlyDirect = isMostlyDirect;
        this.journal = journal;
        this.random = random;
    }

    void createFile(UserProcess process) {
        try (Descriptor file = process.create(InodeId.ROOT, FILE, OpenFlags.WRITE_ONLY)) {
            file.truncate(2L * VolumeModel.CHUNK_BYTES);
            file.fsync(false);
        }
    }

    void createDevice(MountHost mount, UserProcess process) {
        process.tell(
                InodeId.ROOT,
                "create-device",
                (_, call) -> {
                    call.beforeWait(WaitRank.OTHER_MOUNT);
                    mount.stack().devices(call).create(DEVICE, 2L * VolumeModel.CHUNK_BYTES, true);
                });
    }

    /** Reads or writes a sector of the file. */
    void useFile(UserProcess process) {
        int flags = OpenFlags.READ_WRITE | (random.nextBoolean() ? OpenFlags.DIRECT : 0);
        if (isMostlyDirect && random.nextInt(30) > 0) {
            flags |= OpenFlags.DIRECT | OpenFlags.DATA_SYNC;
        }
        try (Descriptor file = process.open(InodeId.ROOT, FILE, flags)) {
            use(
                    "file",
                    offset -> file.read(offset, PAGE_BYTES),
                    (offset, bytes) -> file.write(offset, bytes, false));
        }
    }

    /** Reads or writes a sector of the device, as the NBD server of this host would. */
    void useDevice(MountHost mount, UserProcess process) {
        BlockDevice device = attach(mount.stack(), process);
        use(
                "device",
                offset -> {
                    byte[] bytes = new byte[PAGE_BYTES];
                    serve(
                            process,
                            "nbd-read " + offset,
                            _ -> device.read(offset, ByteBuffer.wrap(bytes)));
                    return bytes;
                },
                (offset, bytes) ->
                        serve(
                                process,
                                "nbd-write " + offset,
                                _ -> device.write(offset, ByteBuffer.wrap(bytes))));
    }

    private BlockDevice attach(ClientStack stack, UserProcess process) {
        try (Held _ = attaching.computeIfAbsent(stack, _ -> new IntervalLock()).lock(true)) {
            if (attachments.get(stack) instanceof Attachment attached) {
                serve(process, "nbd-check", _ -> attached.check());
            } else {
                serve(
                        process,
                        "nbd-attach",
                        call -> attachments.put(stack, stack.devices(call).attach(DEVICE, false)));
            }
            return Objects.requireNonNull(attachments.get(stack)).device();
        }
    }

    /** The NBD server has no process that could be killed, and all its calls may wait. */
    private static void serve(UserProcess process, String what, Consumer<Call> body) {
        process.tell(
                InodeId.ROOT, what, (_, call) -> body.accept(new Call(call.caller(), 0, 0, true)));
    }

    /** Detaches the device from a mount. */
    void detach(MountHost mount, UserProcess process) {
        if (attachments.remove(mount.stack()) instanceof Attachment attached) {
            serve(process, "nbd-detach", _ -> attached.close());
        }
    }

    private void use(String where, LongFunction<byte[]> read, BiConsumer<Long, byte[]> write) {
        long offset = OFFSETS.get(random.nextInt(OFFSETS.size()));
        String sector = where + " at " + offset;
        if (random.nextBoolean()) {
            record(sector, "read", 0, () -> Long.toString(valueOf(sector, read.apply(offset))));
            return;
        }
        long value = ++lastValue;
        ByteBuffer bytes =
                ByteBuffer.allocate(PAGE_BYTES).putLong(0, value).putLong(PAGE_BYTES - 8, value);
        record(
                sector,
                "write",
                value,
                () -> {
                    write.accept(offset, bytes.array());
                    return "";
                });
    }

    private long valueOf(String sector, byte[] bytes) {
        long value = ByteBuffer.wrap(bytes).getLong(0);
        boolean whole = value == ByteBuffer.wrap(bytes).getLong(PAGE_BYTES - 8);
        journal.check(whole, "a sector is torn", () -> sector);
        return value;
    }

    private void record(String sector, String what, long value, Supplier<String> call) {
        long beganNs = VirtualTime.now();
        String answer = "";
        int errno = 0;
        try {
            answer = call.get();
        } catch (FailedCall e) {
            errno = Errno.EIO.number(); // For the checker, the call may or may not have happened.
            throw e;
        } finally {
            List<String> arguments = List.of(Long.toString(value));
            calls.computeIfAbsent(sector, _ -> new ArrayList<>())
                    .add(
                            new RecordedCall(
                                    1,
                                    0,
                                    what,
                                    sector,
                                    arguments,
                                    beganNs,
                                    VirtualTime.now(),
                                    errno,
                                    answer,
                                    0));
        }
    }

    void verify() {
        calls.forEach(
                (sector, history) -> {
                    String problem = ObjectChecker.check(new RegisterModel(0L), history, 1);
                    journal.check(
                            problem == null,
                            "a sector is not linearizable",
                            () -> sector + " is " + problem);
                });
    }
}
