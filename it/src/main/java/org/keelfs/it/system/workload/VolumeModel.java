package org.keelfs.it.system.workload;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.IntervalLock;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.KernelModel;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * The expected state of the volume: the few directories and directory entries on which all programs
 * work, and a {@link FileModel} for each file. The results of lookups and reads, including those in
 * snapshots, are checked against it.
 */
final class VolumeModel {
    static final int CHUNK_BYTES = 1 << 20;

    /** Programs write only below this offset, so that a whole file can be compared. */
    static final int DATA_BYTES_MAX = 5 * CHUNK_BYTES;

    /**
     * A directory entry that may or may not exist. It is exact in the same sense as a {@link
     * FileModel}.
     */
    static final class Slot {
        final int index;
        final InodeId directory;
        final Name name;
        final String path;
        private final IntervalLock turns = new IntervalLock();
        boolean exact;
        @Nullable InodeId inode;

        Slot(int index, InodeId directory, String path, boolean exact) {
            this.index = index;
            this.directory = directory;
            this.name = Name.of(path.substring(path.indexOf('/') + 1));
            this.path = path;
            this.exact = exact;
        }

        Held turn(boolean exclusive) {
            return exact ? turns.lock(exclusive) : Held.NONE;
        }
    }

    /** What is known of a directory's own attributes. */
    static final class DirectoryModel {
        final IntervalLock turns = new IntervalLock();

        /** Null while the mode is unknown. */
        @Nullable Integer mode;

        /** The highest version that a completed stat(2) has shown. */
        long version;
    }

    /**
     * The state of a slot at one moment.
     *
     * @param known whether the slot was exact
     * @param content null if the entry did not exist
     */
    record Frozen(Slot slot, boolean known, @Nullable FileModel content) {}

    /**
     * A file that nobody changes, in a snapshot or restored from one.
     *
     * @param readers is locked exclusively for the file's removal
     */
    record FrozenFile(String path, Frozen state, IntervalLock readers) {}

    final List<InodeId> directories = new ArrayList<>();
    final List<Slot> slots = new ArrayList<>();
    final List<FrozenFile> frozenFiles = new ArrayList<>();

    /** The number of chunks of a file in which programs write. */
    final int chunks;

    /**
     * Whether each change is followed by an fsync. Where mounts may lose unsynced changes, a change
     * enters the model only with its fsync.
     */
    final boolean syncsEachChange;

    /**
     * Whether most files are opened with O_DIRECT and O_DSYNC, and most writes cover whole sectors,
     * so that files are leased in the mode DIRECT.
     */
    final boolean isMostlyDirect;

    /** Whether a mount may lose changes that its own programs have seen. */
    final boolean mayLose;

    private final Map<InodeId, DirectoryModel> directoryModels = new HashMap<>();
    private final Journal journal;
    private final Map<InodeId, FileModel> files = new HashMap<>();
    private final int uid;
    private final int directoryCount;
    private final int namesPerDirectory;
    private final boolean exactFiles;
    private final boolean exactNames;

    /**
     * @param uid of the programs
     * @param mayLose whether mounts may lose unsynced changes
     */
    VolumeModel(Choices choices, Journal journal, int uid, boolean mayLose) {
        this.journal = journal;
        this.uid = uid;
        this.mayLose = mayLose;
        this.isMostlyDirect = choices.flag("direct", 30);
        boolean narrow = choices.isNarrow();
        this.directoryCount =
                choices.within("directories", 1, 3, 1, narrow ? 1 : 2, narrow ? 1 : 3);
        this.namesPerDirectory = choices.within("names", 1, 6, 2, 3, narrow ? 3 : 6);
        this.chunks = choices.number("chunks", 1, 2, 3, 3);
        this.exactFiles = choices.flag("exact-files", narrow ? 50 : 70);
        this.syncsEachChange = mayLose && exactFiles;
        this.exactNames = choices.flag("exact-names", 50) && (!mayLose || syncsEachChange);
    }

    void create(UserProcess process) {
        for (int i = 0; i < directoryCount; i++) {
            directories.add(process.mkdir(InodeId.ROOT, Name.of("d" + i)));
            for (int j = 0; j < namesPerDirectory; j++) {
                slots.add(
                        new Slot(
                                slots.size(),
                                directories.getLast(),
                                "d" + i + "/f" + j,
                                exactNames));
            }
        }
    }

    DirectoryModel directory(InodeId inode) {
        return directoryModels.computeIfAbsent(inode, _ -> new DirectoryModel());
    }

    FileModel file(InodeId inode) {
        return files.computeIfAbsent(inode, _ -> new FileModel(exactFiles, uid));
    }

    /** Fails the run if a result is wrong, provided that the model knows the correct one. */
    void check(boolean known, boolean right, String what, Supplier<String> detail) {
        if (known) {
            journal.check(right, "wrong " + what, detail);
        }
    }

    /** Looks up a slot, and checks the result. The caller must hold the slot's lock (its turn). */
    @Nullable InodeId lookup(UserProcess process, Slot slot) {
        InodeId found = process.lookup(slot.directory, slot.name);
        check(
                slot.exact,
                Objects.equals(found, slot.inode),
                "name",
                () -> slot.path + " is " + found + ", not " + slot.inode);
        slot.inode = found;
        return found;
    }

    /** Whether a slot has this inode, as far as the programs know. */
    boolean isNamed(InodeId inode) {
        return slots.stream().anyMatch(slot -> inode.equals(slot.inode));
    }

    /** Reads a range, and checks and returns the result. */
    byte[] read(Descriptor descriptor, FileModel file, long from, int wanted) {
        int page = descriptor.isCached() ? KernelModel.PAGE_BYTES : 1;
        long offset = from & -page;
        int length = (wanted + page - 1) & -page;
        try (Held _ = file.turn(offset, offset + length, false)) {
            byte[] found = descriptor.read(offset, length);
            compare(descriptor.inode(), file, offset, length, found);
            return found;
        }
    }

    void compare(InodeId inode, FileModel file, long offset, int length, byte[] found) {
        byte[] right = file.read(offset, length);
        int at = Arrays.mismatch(found, right);
        check(
                file.exact,
                at < 0,
                found.length == right.length ? "bytes" : "length of a read",
                () ->
                        found.length == right.length
                                ? "%s has %d at %d, not %d"
                                        .formatted(inode, found[at], offset + at, right[at])
                                : "%s has %d bytes from %d on, not %d"
                                        .formatted(inode, found.length, offset, right.length));
    }

    /** Reads a whole file that nobody changes, and checks its contents and its count of blocks. */
    void readAll(UserProcess process, InodeId inode, FileModel file) {
        long shown = process.stat(inode).allocatedSectors();
        long used = 0;
        try (Descriptor descriptor = process.open(inode, OpenFlags.READ_ONLY)) {
            for (int at = 0; at <= DATA_BYTES_MAX; at += CHUNK_BYTES) {
                byte[] found = read(descriptor, file, at, CHUNK_BYTES);
                used += FileModel.sectorsWithData(found);
                if (found.length < CHUNK_BYTES) {
                    break;
                }
            }
        }
        checkBlocks(true, inode, shown, used);
    }

    /** A file may show too many blocks, but never too few. */
    void checkBlocks(boolean known, InodeId inode, long shown, long used) {
        check(
                known,
                shown >= used,
                "count of blocks",
                () -> inode + " shows " + shown + " sectors, but " + used + " hold data");
    }

    /** Runs a step that freezes the volume, while nobody changes the slot or its file. */
    @Nullable Frozen freeze(Slot slot, Supplier<Boolean> succeeds) {
        try (Held _ = slot.turn(false)) {
            FileModel file = slot.exact && slot.inode != null ? file(slot.inode) : null;
            try (Held _ = file == null ? Held.NONE : file.turn(false)) {
                return succeeds.get()
                        ? new Frozen(slot, slot.exact, file == null ? null : file.copy())
                        : null;
            }
        }
    }

    /** Checks that the file at a path is what a slot had when it was frozen. */
    void readFrozen(UserProcess process, String path, Frozen state) {
        InodeId found = process.resolve(path);
        check(
                state.known,
                (found == null) == (state.content == null),
                "frozen name",
                () -> path + " is " + found);
        if (found != null) {
            readAll(
                    process,
                    found,
                    Objects.requireNonNullElse(state.content, new FileModel(false, 0)));
        }
    }

    /** Checks a frozen file, unless it has been removed in the meantime. */
    void readFrozen(UserProcess process, FrozenFile file) {
        try (Held _ = file.readers.lock(false)) {
            if (frozenFiles.contains(file)) {
                readFrozen(process, file.path, file.state);
            }
        }
    }
}
