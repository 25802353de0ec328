package org.keelfs.metadata.layout;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.crypto.Sha256;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;

/** Handles requests that list the chunks of a file instead of asking for a layout. Pure. */
final class ChunkSearch {
    /** Pages that {@code find} reads while it sees only removed chunks: some milliseconds. */
    private static final int LOOKS_MAX = 16;

    private ChunkSearch() {}

    static boolean isOne(LayoutWant want) {
        return want.getFind() != 0;
    }

    /**
     * The chunks from the requested index on. A short list means that there are no more. A full
     * list may include removed chunks, whose layouts say "absent".
     */
    static List<ChunkMapEntry> find(Tables tables, LayoutWant want) {
        InodeId inode = new InodeId(want.getInode());
        long from = want.getChunkIndex();
        int limit = Math.clamp(want.getFind(), 1, MessageLimits.FOUND_CHUNKS_MAX);
        List<ChunkMapEntry> found = List.of();
        for (int looks = 0; from >= 0 && looks < LOOKS_MAX; looks++) {
            found = tables.chunkMapFrom(inode, from, limit);
            List<ChunkMapEntry> present = tables.present(inode, found);
            if (found.size() < limit) {
                found = present;
            }
            from = present.isEmpty() && !found.isEmpty() ? found.getLast().index() + 1 : -1;
        }
        return found;
    }

    /** The pack that the first of these chunks overlays, or 0. */
    static long packBelowFirst(Tables tables, List<ChunkMapEntry> found) {
        return !found.isEmpty() && tables.chunk(found.getFirst().chunk()) instanceof ChunkRow row
                ? row.pack()
                : 0;
    }

    /** SHA-256 of the ids of these chunks. */
    static ByteString digest(List<ChunkMapEntry> found) {
        ByteBuffer ids = ByteBuffer.allocate(Long.BYTES * found.size());
        found.forEach(each -> ids.putLong(each.chunk().value()));
        return ByteString.copyFrom(Sha256.begin().digest(ids.array()));
    }

    /**
     * The reason to refuse a search, or null. A search needs a lease, so that no other session adds
     * or removes chunks.
     *
     * @param wants number of items in the request; each is assumed to be as large as this one
     */
    static @Nullable Errno refusal(LayoutWant want, int wants, LeaseState lease) {
        long asked = Integer.toUnsignedLong(want.getFind()) * wants;
        if (asked == 0 || asked > MessageLimits.FOUND_CHUNKS_MAX || want.getChunkIndex() < 0) {
            return Errno.EINVAL;
        }
        return lease.mode().covers(LeaseMode.READ) ? null : Errno.ENOLCK;
    }
}
