package org.keelfs.client.inode;

import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Gatherers;
import org.keelfs.client.api.Call;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;

/**
 * Pins open files at the metadata server, so that they survive when another host removes their last
 * link. Normally the recall of the file's lease triggers the pin just in time. A suspended host
 * receives no recalls, so files that stay open are also pinned in advance. Thread-safe; takes no
 * file lock.
 */
public final class OpenFilePins {
    /** Most files are closed sooner, and so cost neither a pin nor an unpin. */
    private static final long PIN_AFTER_NS = 5_000_000_000L;

    private final NamespaceWriter writer;
    private final FileStates states;
    private final Handles handles;
    private final UnlinkGrace kept;
    private final ReentrantLock pinning = new ReentrantLock();

    public OpenFilePins(
            NamespaceWriter writer, FileStates states, Handles handles, UnlinkGrace kept) {
        this.writer = writer;
        this.states = states;
        this.handles = handles;
        this.kept = kept;
    }

    /**
     * Pins the files that have been open for 5 s. Called about every second. Waits for the server,
     * unless an earlier call is still waiting.
     */
    public void pinDue() {
        if (!pinning.tryLock()) {
            return;
        }
        try {
            handles.awaitingPin(System.nanoTime() - PIN_AFTER_NS).stream()
                    .gather(Gatherers.windowFixed(UnlinkGrace.BATCH_MAX))
                    .forEach(this::pinBatch);
        } finally {
            pinning.unlock();
        }
    }

    /**
     * Pins a file before its first lock. The server needs the file's row and the pin to return the
     * lock after a failover or a suspension. The pin lasts while a job relies on a lock, also on a
     * released one, and at least for a grace period, so that a loop of open, lock and close does
     * not wait each time.
     */
    public void pinForLock(Call call, InodeId inode) {
        if (kept.keepForLock(call, inode)) {
            pinIfOpen(List.of(inode));
        }
    }

    private void pinBatch(List<FileHandle> batch) {
        pinIfOpen(batch.stream().map(handle -> handle.inode).distinct().toList());
        batch.forEach(handles::onPinAnswered);
    }

    /** Pins those of the inodes that are open and may have no pin yet. Waits for the server. */
    public void pinIfOpen(List<InodeId> inodes) {
        List<FileState> open =
                inodes.stream()
                        .filter(inode -> !inode.isInSnapshot())
                        .map(states::ifPresent)
                        .filter(state -> state != null && state.handles.pinIfOpen())
                        .toList();
        if (open.isEmpty()) {
            return;
        }
        try {
            List<CommandOutcome> outcomes =
                    writer.submit(
                            open.stream().map(file -> writer.issuePin(file.inode, true)).toList());
            for (int i = 0; i < open.size(); i++) {
                if (outcomes.get(i).errno() == null) {
                    open.get(i).handles.pinAcknowledged();
                }
            }
        } finally {
            open.forEach(file -> kept.onPinSent(file.inode));
        }
    }
}
