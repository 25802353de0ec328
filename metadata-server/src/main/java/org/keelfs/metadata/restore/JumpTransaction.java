package org.keelfs.metadata.restore;

import java.util.List;
import java.util.stream.IntStream;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.LogMark;

/**
 * Prepares a database that turned out to be an older copy. It raises all counters above what the
 * lost part of the log may have allocated, so that no id is reused, and begins the search for the
 * replicas of all chunks.
 *
 * @param mark a log mark from the lost part
 */
public record JumpTransaction(LogMark mark) implements Transaction<Boolean> {
    /**
     * @param margin far more than the server allocates between two heartbeats
     */
    private record Jump(Counter counter, long margin) {}

    /** Inode numbers jump less, because old applications cannot handle more than 32 bits. */
    private static final List<Jump> JUMPS =
            List.of(
                    new Jump(Counter.EPOCH, 1L << 32),
                    new Jump(Counter.CHUNK, 1L << 32),
                    new Jump(Counter.INODE, 1L << 27),
                    new Jump(Counter.SESSION, 1L << 16),
                    new Jump(Counter.NODE, 64),
                    new Jump(Counter.VOLUME, 64));

    /**
     * File handles of NFS and exports contain the numbers of snapshots, which no mark has. This
     * covers three weeks of two snapshots a minute.
     */
    private static final int SNAPSHOTS_MARGIN = 65_536;

    /** The margin in an older format, whose numbers end with the slots. */
    private static final int SLOTS_MARGIN = 1_024;

    /** A jump from the present counters. No start of a server has the id 0. */
    static JumpTransaction withoutMark(Tables tables) {
        return new JumpTransaction(LogMark.newBuilder().addAllCounters(counters(tables)).build());
    }

    /** The counters for a mark. */
    static List<Long> counters(Tables tables) {
        return JUMPS.stream().map(jump -> tables.counter(jump.counter)).toList();
    }

    /** Whether the log has come as far as the mark, or has jumped over it. */
    public static boolean isKnown(Tables tables, LogMark mark) {
        return mark.getPosition() <= tables.markedPosition(mark.getStart())
                && IntStream.range(0, JUMPS.size())
                        .allMatch(i -> mark.getCounters(i) <= tables.counter(JUMPS.get(i).counter));
    }

    /** Whether all counters are above the mark by half of their margins. */
    public static boolean isFarBelow(Tables tables, LogMark mark) {
        return IntStream.range(0, JUMPS.size())
                .allMatch(
                        i ->
                                mark.getCounters(i) + JUMPS.get(i).margin / 2
                                        <= tables.counter(JUMPS.get(i).counter));
    }

    @Override
    public Boolean apply(Tables tables) {
        tables.addTo(Counter.RESTORE, 1);
        tables.putCounter(Counter.SEARCHED_CHUNK, 0);
        tables.putCounter(Counter.RESTORED_CHUNK, tables.counter(Counter.CHUNK));
        for (int i = 0; i < JUMPS.size(); i++) {
            Jump jump = JUMPS.get(i);
            long used = Math.max(tables.counter(jump.counter), mark.getCounters(i));
            tables.putCounter(jump.counter, used + jump.margin);
        }
        tables.putMarkedPosition(mark.getStart(), Long.MAX_VALUE);
        int snapshots = MetadataFormat.isNewest(tables) ? SNAPSHOTS_MARGIN : SLOTS_MARGIN;
        for (VolumeRow volume : tables.volumes()) {
            int _ = tables.snapshots().drawNumbers(volume.id(), snapshots);
        }
        // The lost part may have used these invitations.
        tables.authority().invitations().forEach(tables.authority()::deleteInvitation);
        return true;
    }
}
