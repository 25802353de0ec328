package org.keelfs.metadata.log.replicated;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Invariant;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.proto.Rows.LogEntry;
import org.keelfs.schema.proto.Rows.RowChange;

/**
 * Turns the committed entries of the replicated log into writes to the tables, on every server. A
 * layer (a batch of changed rows) may be split over several entries, whose parts are collected and
 * written atomically. Entries that the tables already contain are skipped, so a restarted server
 * may begin at any earlier layer. Confined to its driver.
 */
public final class Applier {
    /** The committed tables of a server. */
    public interface Target {
        /** Position of the last record that the tables have. */
        long position();

        /** Writes the rows and the position atomically. */
        void write(List<RowChange> rows, long position);
    }

    private final Target tables;
    private final List<RowChange> gathered = new ArrayList<>();
    private int nextPart;

    public Applier(Target tables) {
        this.tables = tables;
    }

    /**
     * Applies the next committed entry.
     *
     * @param term the Raft term in which the entry was appended
     * @return false if the entry is ignored because its rows were computed in another term
     * @throws org.keelfs.base.InvariantViolation if the tables lack records before the entry
     */
    public boolean apply(long term, LogEntry entry) {
        if (entry.getTerm() != term) {
            return false;
        }
        if (entry.getPart() == 0) {
            // Any parts collected so far are from a leader that stopped before its last part.
            gathered.clear();
            nextPart = 0;
        }
        long position = tables.position();
        // Parts that their leader never finished may name a higher position than later layers.
        boolean unfinished = entry.getMore() && entry.getPrevious() < position;
        if (entry.getPosition() <= position || unfinished) {
            return true;
        }
        Invariant.check(
                entry.getPrevious() == position && entry.getPart() == nextPart,
                "the database is at record %d, but the log continues after record %d",
                position,
                entry.getPrevious());
        // A later release marks rows that this one would misread with a higher format.
        Invariant.check(
                entry.getUnknownFields().asMap().isEmpty()
                        && entry.getFormat() <= MetadataFormat.NEWEST,
                "record %d of the log needs a newer release of Keelfs: upgrade this host",
                entry.getPosition());
        gathered.addAll(entry.getRowsList());
        nextPart++;
        if (!entry.getMore()) {
            tables.write(gathered, entry.getPosition());
            gathered.clear();
            nextPart = 0;
        }
        return true;
    }

    /**
     * Whether some parts of a layer are still waiting for the last one. A snapshot taken now would
     * lack them.
     */
    public boolean isWithinLayer() {
        return nextPart > 0;
    }
}
