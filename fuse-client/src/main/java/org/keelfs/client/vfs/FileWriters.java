package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Fact.LastKnown;
import org.keelfs.client.restart.Fact.UnsavedWrite;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.Receipt;
import org.keelfs.model.InodeId;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.RestartProto.SpooledFile;

/**
 * Tracks which jobs have written to files that are not saved yet, and when. This determines which
 * files must be stored before an unlock, and which must be discarded when a job has lost a lock or
 * a command. The {@link MountRecord} has the same for a successor. A file's entry is changed only
 * under the file's lock, and is read without it.
 */
final class FileWriters {
    /**
     * Maximum number of jobs tracked per file; beyond it the oldest is forgotten. Only a file that
     * is never clean gets that many.
     */
    private static final int WRITERS_MAX = 64;

    /**
     * The writes of one job to one file.
     *
     * @param thread the thread that made the last write, or 0 if the kernel wrote back a mapped
     *     page
     * @param firstNs the {@link System#nanoTime} of the first write
     * @param lastNs the time of the last write
     */
    record Writes(Job job, int thread, long firstNs, long lastNs, Cell recorded) {}

    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final NamespaceWriter writer;

    /** The lists are not changed after they are put here. The latest writer comes last. */
    private final Map<InodeId, List<Writes>> byFile = new ConcurrentHashMap<>();

    /** The {@link LastKnown} of each file in {@link #byFile}. */
    private final Map<InodeId, Cell> described = new ConcurrentHashMap<>();

    private final MetadataCache cache;
    private final MountRecord record;

    FileWriters(
            MetadataCache cache,
            FileData data,
            FileStates states,
            InodeAccess access,
            NamespaceWriter writer,
            MountRecord record) {
        this.cache = cache;
        this.record = record;
        this.data = data;
        this.states = states;
        this.access = access;
        this.writer = writer;
    }

    /**
     * Records that a call is about to change the contents or the size of a file. The call is using
     * the WRITE lease and has locked the state.
     *
     * @throws org.keelfs.base.FsException EIO if its job was stopped while the call waited
     */
    void beforeWrite(Call call, FileState state) {
        writer.awaitRemovals(call, state.inode);
        Receipt.current().add(Fact.Begun::new);
        // A caller without a job is tracked only beside others, whose times would hide its write.
        boolean hasJob = !call.job().equals(Job.NONE);
        if (!hasJob && !byFile.containsKey(state.inode)) {
            return;
        }
        if (record.isKept() && !described.containsKey(state.inode)) {
            describe(state.inode);
        }
        long nowNs = System.nanoTime();
        // The store into a page that the kernel writes back may be much older.
        long firstNs = call.pid() == 0 && hasJob ? state.pages.storedUntilNs() : nowNs;
        List<Writes> next = new ArrayList<>(1);
        boolean wasSaved = isSaved(state);
        Cell cell = null;
        for (Writes earlier : of(state.inode)) {
            if (earlier.job.equals(call.job())) {
                firstNs = !wasSaved && earlier.firstNs - firstNs < 0 ? earlier.firstNs : firstNs;
                cell = earlier.recorded;
            } else if (wasSaved) {
                earlier.recorded.clear();
            } else {
                next.add(earlier);
            }
        }
        if (next.size() == WRITERS_MAX) {
            next.removeFirst().recorded.clear();
        }
        add(
                state.inode,
                next,
                new Writes(
                        call.job(),
                        call.pid(),
                        firstNs,
                        nowNs,
                        cell == null ? record.cell() : cell));
        // Stopping a job sets the flag first and then reads this table, so at least one side sees
        // the other.
        call.job().requireRunning();
    }

    private void describe(InodeId inode) {
        var file =
                SpooledFile.newBuilder()
                        .setInode(inode.value())
                        .addAllNames(cache.namesOf(List.of(inode)));
        if (cache.inode(inode) instanceof CachedInode known) {
            file.setAttributes(AttributesCodec.encode(known.attributes()));
        }
        keep(new LastKnown(file.build()));
    }

    private void keep(LastKnown known) {
        described
                .computeIfAbsent(new InodeId(known.file().getInode()), _ -> record.cell())
                .set(known);
    }

    private void add(InodeId inode, List<Writes> others, Writes last) {
        last.recorded.set(
                new UnsavedWrite(inode, last.job.id(), last.thread, last.firstNs, last.lastNs));
        others.add(last);
        byFile.put(inode, others);
    }

    /** Takes over the writers of the previous process, before any call can write. */
    void inherit(Facts facts, IntFunction<Job> jobOf) {
        facts.of(UnsavedWrite.class)
                .forEach(
                        write ->
                                add(
                                        write.inode(),
                                        new ArrayList<>(of(write.inode())),
                                        new Writes(
                                                jobOf.apply(write.job()),
                                                write.thread(),
                                                write.firstNs(),
                                                write.lastNs(),
                                                record.cell())));
        facts.of(LastKnown.class)
                .filter(known -> byFile.containsKey(new InodeId(known.file().getInode())))
                .forEach(this::keep);
    }

    private boolean isSaved(FileState state) {
        return !hasDirtyData(state.inode) && !writer.isPending(state.inode);
    }

    /** Whether a file has dirty data, or a size that is neither at the server nor in the queue. */
    boolean hasDirtyData(InodeId inode) {
        return data.isDirty(inode)
                || (states.ifPresent(inode) instanceof FileState state
                        && state.ownedOrNull() instanceof OwnedFile file
                        && file.hasPendingSizeOrMode());
    }

    /** The writes of each job to this file, since the file was last known to be saved. */
    List<Writes> of(InodeId inode) {
        return byFile.getOrDefault(inode, List.of());
    }

    /**
     * Returns the files with writes that match the predicate. Some may have been saved within the
     * last second.
     */
    List<InodeId> filesWith(Predicate<Writes> wanted) {
        return byFile.entrySet().stream()
                .filter(file -> file.getValue().stream().anyMatch(wanted))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Forgets the files that are saved. Called about every second. Never waits. */
    void sweep() {
        byFile.keySet().forEach(this::forgetIfSaved);
    }

    /** Forgets a file if it is saved. Never waits. */
    private void forgetIfSaved(InodeId inode) {
        boolean mayBeSaved = byFile.containsKey(inode) && !data.isDirty(inode);
        try (FileState state = mayBeSaved ? access.tryLock(inode) : null) {
            if (state != null && isSaved(state)) {
                of(inode).forEach(writes -> writes.recorded.clear());
                byFile.remove(inode);
                if (described.remove(inode) instanceof Cell cell) {
                    cell.clear();
                }
            }
        }
    }
}
