package org.keelfs.metadata.restore;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.BackupProto.BackupHold;

/**
 * Creates a backup hold by adding a hidden snapshot to each volume, and returns the hold.
 *
 * @param id higher than that of every earlier hold
 * @param yielded the volumes whose writers have all yielded
 */
record CreateHoldTransaction(long id, Set<Integer> yielded, long nowMs)
        implements Transaction<BackupHold> {
    /** Maximum number of volumes named in a message. */
    private static final int NAMED_MAX = 3;

    @Override
    public BackupHold apply(Tables tables) {
        var hold = BackupHold.newBuilder().setId(id).setCreatedMs(nowMs);
        List<String> written = new ArrayList<>();
        for (VolumeRow volume : tables.volumes()) {
            int number = tables.snapshots().drawNumbers(volume.id(), 1);
            if (number <= SnapshotRow.numberMax(tables)) {
                tables.snapshots()
                        .add(
                                new SnapshotRow(
                                        volume.id(),
                                        number,
                                        "",
                                        nowMs,
                                        false,
                                        false,
                                        new byte[0],
                                        List.of(id)));
            } else {
                hold.setInexact("volume " + volume.name() + " has used all numbers of snapshots");
            }
            if (!yielded.contains(volume.id())) {
                written.add(volume.name());
            }
        }
        if (hold.getInexact().isEmpty() && !written.isEmpty()) {
            hold.setInexact(
                    "a client did not respond during the backup, so its open files may have later bytes, in volume "
                            + String.join(", ", written.stream().limit(NAMED_MAX).toList())
                            + (written.size() > NAMED_MAX ? " and others" : ""));
        }
        boolean _ = Holds.change(tables, state -> state.addHolds(hold).setLastHold(id));
        return hold.build();
    }
}
