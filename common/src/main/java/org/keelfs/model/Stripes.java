package org.keelfs.model;

/**
 * Maps the sectors of an erasure-coded chunk (pack) to its fragments. The pack's data is treated as
 * one stream of sectors.
 *
 * <p>Cells of 16 sectors go to the data fragments in round-robin order. The last stripe has smaller
 * cells, and ends with padding. A <em>row</em> consists of one sector of each fragment, and forms
 * one code word. Each fragment begins with its label, so row r is its sector r + 1.
 *
 * @param streamSectors at least 1
 */
public record Stripes(ErasureCode code, int streamSectors) {
    /** Sectors of a cell: 64 KiB. */
    private static final int CELL = 16;

    /** Sectors in front of the first row. */
    public static final int LABEL_SECTORS = 1;

    /** Rows of each fragment. */
    public int rows() {
        return Math.ceilDiv(streamSectors, code.data());
    }

    /** Sectors of each fragment, with its label. */
    public int fragmentSectors() {
        return LABEL_SECTORS + rows();
    }

    private int stripeSectors() {
        return CELL * code.data();
    }

    private int cellOf(int stripe) {
        return Math.min(CELL, rows() - stripe * CELL);
    }

    /** Returns the data fragment that holds a sector of the stream. */
    public int fragmentOf(int sector) {
        return sector % stripeSectors() / cellOf(sector / stripeSectors());
    }

    /** Returns the row that holds a sector of the stream. */
    public int rowOf(int sector) {
        int stripe = sector / stripeSectors();
        return stripe * CELL + sector % stripeSectors() % cellOf(stripe);
    }

    /**
     * The sector of the stream in a row of a data fragment. From {@link #streamSectors} on it is
     * padding.
     */
    public int sectorAt(int fragment, int row) {
        int stripe = row / CELL;
        return stripe * stripeSectors() + fragment * cellOf(stripe) + row % CELL;
    }

    /** The sectors of a fragment that hold these rows. */
    public static SectorRun sectorsOf(SectorRun rows) {
        return new SectorRun(LABEL_SECTORS + rows.first(), rows.count());
    }
}
