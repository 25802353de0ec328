package org.keelfs.client.data;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.model.SectorRun;

/**
 * Converts between byte offsets, sectors and chunks, and splits ranges into runs of consecutive
 * sectors within one chunk. A file is a sequence of sectors, divided into chunks. A <i>sector
 * index</i> is the number of a sector within its file. Immutable.
 */
final class RunSplitter {
    static final int SECTOR = SectorRun.SECTOR_BYTES;
    static final int SECTOR_SHIFT = 12;

    /**
     * The maximum number of sectors in one WRITE or READ that carries data: 1 MiB, the most that
     * fits into a network frame.
     */
    static final int RUN_SECTORS_MAX = 256;

    private final int chunkSectors;

    /** A run and the index of its chunk in the file. */
    record ChunkRun(long chunkIndex, SectorRun run) {}

    RunSplitter(int chunkBytes) {
        this.chunkSectors = chunkBytes >> SECTOR_SHIFT;
    }

    int chunkSectors() {
        return chunkSectors;
    }

    /** The sector that holds this byte. */
    static long sectorOf(long offset) {
        return offset >>> SECTOR_SHIFT;
    }

    /** Returns the exclusive end, as a sector index, of a byte range that ends at {@code end}. */
    static long sectorEnd(long end) {
        return (end + SECTOR - 1) >>> SECTOR_SHIFT;
    }

    long chunkIndex(long sectorIndex) {
        return sectorIndex / chunkSectors;
    }

    int sectorInChunk(long sectorIndex) {
        return (int) (sectorIndex % chunkSectors);
    }

    long sectorIn(long chunkIndex, int sector) {
        return chunkIndex * chunkSectors + sector;
    }

    /**
     * Cuts the sector indexes {@code [from, end)} into runs, each within one chunk and of at most
     * {@code sectorsMax}.
     */
    List<ChunkRun> split(long from, long end, int sectorsMax) {
        var runs = new ArrayList<ChunkRun>();
        for (long at = from; at < end; ) {
            int sector = sectorInChunk(at);
            int count = (int) Math.min(end - at, Math.min(sectorsMax, chunkSectors - sector));
            runs.add(new ChunkRun(chunkIndex(at), new SectorRun(sector, count)));
            at += count;
        }
        return runs;
    }

    /**
     * Returns the number of bytes from this offset to the end of a maximum-length run that starts
     * in the offset's sector.
     */
    static int pieceAt(long offset) {
        return RUN_SECTORS_MAX * SECTOR - (int) (offset & (SECTOR - 1));
    }
}
