package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Stores the records of the audit log as raw bytes. Records have ascending numbers, and each
 * belongs to one of two chains.
 */
public interface AuditTables {
    /** A stored record. */
    record Row(long number, byte[] value) {}

    /** Returns the named state row that is stored alongside the records, or null. */
    byte @Nullable [] state(String name);

    void putState(String name, byte[] value);

    byte @Nullable [] row(int chain, long number);

    /**
     * Returns the first rows of a chain after this number. The row that reaches one of the limits
     * is the last one returned.
     */
    List<Row> rowsAfter(int chain, long number, int countMax, long bytesMax);

    void putRow(int chain, long number, byte[] value);

    void deleteRow(int chain, long number);
}
