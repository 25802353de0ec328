package org.keelfs.metadata.snapshot;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.Futures;
import org.keelfs.metadata.gc.Fencer;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.DeviceNames;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fences the shared block devices of a volume, by ending the SHARED epochs in which suspended or
 * evicted sessions may still write (R8). Writes in such an epoch need no lease, and these sessions
 * do not respond to YIELD, so nothing else would stop them. Confined to the service's executor.
 */
public record DeviceFences(ServiceContext context, Epochs epochs, Fencer fencer) {
    private static final Logger LOG = LoggerFactory.getLogger(DeviceFences.class);

    /** Number of chunks fenced per log record. */
    private static final int PAGE = 256;

    /** Limit on the devices listed, because other requests wait while the directory is read. */
    private static final int DEVICES_MAX = 10_000;

    /**
     * Makes sure in the background that each write of a session so far takes effect at the next
     * seal of its chunk, or never.
     */
    public void fenceAfter(Session session) {
        if (session.mayShareEpochs()) {
            var _ =
                    fence(session.volume(), epochs.last() + 1)
                            .exceptionally(
                                    failure -> {
                                        LOG.info(
                                                "Shared block devices are not fenced after session {}: {}",
                                                session.id(),
                                                Futures.cause(failure).getMessage());
                                        return null;
                                    });
        }
    }

    /**
     * Fences all shared devices of the volume. Completes on the executor, and fails with EIO if a
     * chunk has no majority.
     *
     * @param suspendedAt SHARED epochs below this one end; 0 fences nothing
     */
    CompletableFuture<Void> fence(int volume, long suspendedAt) {
        CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
        if (suspendedAt != 0) {
            for (InodeId device : context.log().read(tables -> sharedDevices(tables, volume))) {
                done =
                        done.thenComposeAsync(
                                _ -> fenceFrom(device, 0, suspendedAt), context.executor());
            }
        }
        return done;
    }

    private static List<InodeId> sharedDevices(Tables tables, int volume) {
        EntryRow directory =
                tables.volume(volume) instanceof VolumeRow row
                        ? tables.entry(row.root(), Name.of(DeviceNames.DIRECTORY))
                        : null;
        return directory == null
                ? List.of()
                : tables.entriesAfter(directory.inode(), 0, DEVICES_MAX).stream()
                        .map(EntryRow::inode)
                        .filter(
                                id ->
                                        tables.inode(id) instanceof InodeRow file
                                                && file.attributes().isSharedDevice())
                        .toList();
    }

    private CompletableFuture<Void> fenceFrom(InodeId device, long index, long suspendedAt) {
        MetadataLog log = context.log();
        List<ChunkMapEntry> page = log.read(tables -> tables.chunkMapFrom(device, index, PAGE));
        if (page.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        List<ChunkChange> fences = new ArrayList<>();
        for (ChunkMapEntry entry : page) {
            // A later epoch stops the old one only when a majority has promised it.
            if (log.read(tables -> tables.chunk(entry.chunk())) instanceof ChunkRow chunk
                    && log.read(tables -> Restores.refusal(tables, chunk.id()) == null)
                    && (chunk.exposed() || (chunk.isShared() && chunk.epoch() < suspendedAt))) {
                fences.add(new ChunkChange.Fence(chunk.id(), epochs.draw()));
            }
        }
        return log.submitSynced(new ChunkTransaction(fences))
                .thenComposeAsync(fencer::fence, context.executor())
                .thenCompose(fenced -> log.submit(new ChunkTransaction(fenced)))
                .thenComposeAsync(
                        _ -> fenceFrom(device, page.getLast().index() + 1, suspendedAt),
                        context.executor());
    }
}
