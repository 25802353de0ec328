package org.keelfs.namespace;

/**
 * Sums over all packs. A sector has 4,096 bytes.
 *
 * @param dataSectors sectors with data, once for each reference
 * @param replicaSectors the same times the replicas of their volumes
 * @param storedSectors sectors of all fragments
 */
public record PackTotals(long packs, long dataSectors, long replicaSectors, long storedSectors) {
    public static final PackTotals ZERO = new PackTotals(0, 0, 0, 0);

    /** The sums with a pack added (1) or taken away (-1). */
    public PackTotals plus(PackRow pack, int sign) {
        long data = (long) sign * pack.references() * pack.form().dataSectors();
        return new PackTotals(
                packs + sign,
                dataSectors + data,
                replicaSectors + data * pack.replicas(),
                storedSectors + sign * pack.form().storedSectors());
    }

    /** The sums with others added (1) or taken away (-1). */
    public PackTotals plus(PackTotals other, int sign) {
        return new PackTotals(
                packs + sign * other.packs,
                dataSectors + sign * other.dataSectors,
                replicaSectors + sign * other.replicaSectors,
                storedSectors + sign * other.storedSectors);
    }
}
