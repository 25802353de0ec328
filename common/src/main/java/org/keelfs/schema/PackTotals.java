package org.keelfs.schema;

/**
 * Totals over all erasure-coded chunks (packs). A sector has 4,096 bytes.
 *
 * @param dataSectors sectors with data, counted once for each reference
 * @param replicaSectors the data sectors multiplied by the replica counts of their volumes
 * @param storedSectors sectors of all fragments
 * @param dedupSectors the part of the replica sectors that is due to additional references to a
 *     pack
 * @param lz4Sectors the part of the remaining replica sectors that compression removes
 */
public record PackTotals(
        long packs,
        long dataSectors,
        long replicaSectors,
        long storedSectors,
        long dedupSectors,
        long lz4Sectors) {
    public static final PackTotals ZERO = new PackTotals(0, 0, 0, 0, 0, 0);

    /** The sums with a pack added (1) or taken away (-1). */
    public PackTotals plus(PackRow pack, int sign) {
        long data = (long) sign * pack.references() * pack.form().dataSectors();
        long once = (long) sign * pack.form().dataSectors();
        long compressed = (long) sign * (pack.form().streamSectors() - PackForm.INDEX_SECTORS);
        return new PackTotals(
                packs + sign,
                dataSectors + data,
                replicaSectors + data * pack.replicas(),
                storedSectors + sign * pack.form().storedSectors(),
                dedupSectors + (data - once) * pack.replicas(),
                lz4Sectors + (once - compressed) * pack.replicas());
    }

    /** The sums with others added (1) or taken away (-1). */
    public PackTotals plus(PackTotals other, int sign) {
        return new PackTotals(
                packs + sign * other.packs,
                dataSectors + sign * other.dataSectors,
                replicaSectors + sign * other.replicaSectors,
                storedSectors + sign * other.storedSectors,
                dedupSectors + sign * other.dedupSectors,
                lz4Sectors + sign * other.lz4Sectors);
    }
}
