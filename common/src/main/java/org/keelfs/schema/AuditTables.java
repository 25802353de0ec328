package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rows of the audit log, as bytes. Records have ascending numbers, and lie in one of two
 * chains.
 */
public interface AuditTables {
    /** A stored record. */
    record Row(long number, byte[] value) {}

    /** The row of this name beside the records, or null. */
    byte @Nullable [] state(String name);

    void putState(String name, byte[] value);

    byte @Nullable [] row(int chain, long number);

    /**
     * The first rows of a chain behind this number. The row that reaches one of the limits is the
     * last one.
     */
    List<Row> rowsAfter(int chain, long number, int countMax, long bytesMax);

    void putRow(int chain, long number, byte[] value);

    void deleteRow(int chain, long number);
}
