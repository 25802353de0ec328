package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.cache.MetadataCache.LastSeen;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.restart.Fact.UnsavedWrite;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.InodeId;

/**
 * Tracks which jobs have written to files that are not saved yet, and when. This determines which
 * files must be stored before an unlock, and which must be discarded when a job has lost a lock or
 * a command. The {@link MountRecord} gets each writing thread, so that a successor can tell it of a
 * loss. A file's entry is changed only under the file's lock, and is read without it.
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
    record Writes(Job job, int thread, long firstNs, long lastNs) {}

    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final NamespaceWriter writer;

    /** The lists are not changed after they are put here. The latest writer comes last. */
    private final Map<InodeId, List<Writes>> byFile = new ConcurrentHashMap<>();

    private final MetadataCache cache;
    private final MountRecord record;

    /** What the {@link #record} has of each file. */
    private final Map<InodeId, List<UnsavedWrite>> recorded = new ConcurrentHashMap<>();

    FileWriters(
            FileData data,
            FileStates states,
            InodeAccess access,
            NamespaceWriter writer,
            MetadataCache cache,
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
        // A caller without a job is tracked only beside others, whose times would hide its write.
        boolean hasJob = !call.job().equals(Job.NONE);
        if (!hasJob && !byFile.containsKey(state.inode)) {
            return;
        }
        long nowNs = System.nanoTime();
        // The store into a page that the kernel writes back may be much older.
        long firstNs = call.pid() == 0 && hasJob ? state.pages.storedUntilNs() : nowNs;
        List<Writes> next = new ArrayList<>(1);
        boolean wasSaved = isSaved(state);
        if (hasJob && record.isKept()) {
            addToRecord(call, state.inode, wasSaved);
        }
        for (Writes earlier : wasSaved ? List.<Writes>of() : of(state.inode)) {
            if (earlier.job.equals(call.job())) {
                firstNs = earlier.firstNs - firstNs < 0 ? earlier.firstNs : firstNs;
            } else {
                next.add(earlier);
            }
        }
        if (next.size() == WRITERS_MAX) {
            next.removeFirst();
        }
        next.add(new Writes(call.job(), call.pid(), firstNs, nowNs));
        byFile.put(state.inode, next);
        // Stopping a job sets the flag first and then reads this table, so at least one side sees
        // the other.
        call.job().requireRunning();
    }

    private void addToRecord(Call call, InodeId inode, boolean wasSaved) {
        List<UnsavedWrite> writes = recorded.computeIfAbsent(inode, _ -> new ArrayList<>(1));
        if (wasSaved) {
            writes.forEach(record::remove);
            writes.clear();
        }
        for (UnsavedWrite write : writes) {
            if (write.thread() == call.pid()) {
                return;
            }
        }
        long parent = cache.lastSeen(inode) instanceof LastSeen seen ? seen.parent().value() : 0;
        writes.add(new UnsavedWrite(inode, parent, call.job().id(), call.pid()));
        record.add(writes.getLast());
        if (writes.size() > WRITERS_MAX) {
            record.remove(writes.removeFirst());
        }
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

    /** Forgets a file if it is saved, so that a crash reports no loss of it. Never waits. */
    void forgetIfSaved(InodeId inode) {
        boolean mayBeSaved = byFile.containsKey(inode) && !data.isDirty(inode);
        try (FileState state = mayBeSaved ? access.tryLock(inode) : null) {
            if (state != null && isSaved(state)) {
                byFile.remove(inode);
                if (recorded.remove(inode) instanceof List<UnsavedWrite> writes) {
                    writes.forEach(record::remove);
                }
            }
        }
    }
}
