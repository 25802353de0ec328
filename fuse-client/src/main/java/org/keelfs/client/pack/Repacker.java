package org.keelfs.client.pack;

import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.keelfs.client.api.Call;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.InodeId;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;

/**
 * Packs a chunk again that this client has truncated. The old pack would keep the data that was cut
 * off, and every client that may read the file can open its packs. Thread-safe.
 */
public final class Repacker implements TruncatedChunks {
    private final ChunkIo io;
    private final VolumeKeys keys;
    private final PackCalls calls;
    private final Executor workers;

    /** Limits the memory to one chunk. */
    private final ReentrantLock turn = new ReentrantLock();

    public Repacker(ChunkIo io, VolumeKeys keys, PackCalls calls, Executor workers) {
        this.io = io;
        this.keys = keys;
        this.calls = calls;
        this.workers = workers;
    }

    @Override
    public void dropRest(Call call, InodeId inode, long index, Runnable flush) {
        if (io.known(inode, index, ChunkIo.Use.READ) instanceof ChunkIo.LookupResult known
                && known.pack() == 0) {
            return;
        }
        try (var packer = new Packer(io, keys, new UnderHeldLease(), calls, workers)) {
            if (packer.places(call, inode, index).pack() instanceof PackRow old) {
                flush.run();
                turn.lock();
                try (PackImage image = packer.newImage()) {
                    var _ = packer.pack(call, inode, index, optionsOf(old), image);
                } finally {
                    turn.unlock();
                }
            }
        }
    }

    private static PackOptions optionsOf(PackRow old) {
        PackForm form = old.form();
        boolean lz4 = form.streamSectors() < form.dataSectors() + PackForm.INDEX_SECTORS;
        return new PackOptions(form.code(), lz4, form.fingerprint().length > 0, 0, old.diskClass());
    }

    private record UnderHeldLease() implements PackedFiles {
        @Override
        public <T> T underLease(Call call, InodeId inode, Function<InodeId, T> query) {
            return query.apply(inode);
        }

        @Override
        public void onInserted(Call call, InodeId inode, long index, int sectors) {
            throw new IllegalStateException("a truncation inserts no chunk");
        }
    }
}
