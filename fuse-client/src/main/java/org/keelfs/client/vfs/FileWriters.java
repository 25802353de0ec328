package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;

/**
 * Tracks which jobs have written to files that are not saved yet, and when. This determines which
 * files must be stored before an unlock, and which must be discarded when a job has lost a lock or
 * a command. A file's entry is changed only under the file's lock, and is read without it.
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

    FileWriters(FileData data, FileStates states, InodeAccess access, NamespaceWriter writer) {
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
        if (call.job().equals(Job.NONE)) {
            return;
        }
        long nowNs = System.nanoTime();
        long firstNs = nowNs;
        List<Writes> next = new ArrayList<>(1);
        for (Writes earlier : isSaved(state) ? List.<Writes>of() : of(state.inode)) {
            if (earlier.job.equals(call.job())) {
                firstNs = earlier.firstNs;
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
        for (InodeId inode : byFile.keySet()) {
            try (FileState state = data.isDirty(inode) ? null : access.tryLock(inode)) {
                if (state != null && isSaved(state)) {
                    byFile.remove(inode);
                }
            }
        }
    }
}
