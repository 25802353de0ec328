package org.keelfs.client.pack;

import org.keelfs.client.api.Call;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Layout;

/** Compares the chunk maps of files. Thread-safe. */
public record SharedChunks(ChunkIo io, PackedFiles files) {
    /**
     * Whether two files, live or old, have the same chunks in the same positions. EACCES without
     * the right to read both.
     */
    public boolean areAllShared(Call call, InodeId one, InodeId other) {
        for (long first = 0; ; ) {
            Layout left = page(call, one, first);
            Layout right = page(call, other, first);
            if (!left.getFoundList().equals(right.getFoundList())
                    || !left.getFoundChunksList().equals(right.getFoundChunksList())) {
                return false;
            }
            if (left.getFoundCount() < MessageLimits.FOUND_CHUNKS_MAX) {
                return true;
            }
            first = left.getFoundList().getLast() + 1;
        }
    }

    private Layout page(Call call, InodeId inode, long first) {
        return files.underLease(
                call,
                inode,
                id -> PackParts.await(io.find(id, first, MessageLimits.FOUND_CHUNKS_MAX)));
    }
}
