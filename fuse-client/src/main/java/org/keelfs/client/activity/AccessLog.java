package org.keelfs.client.activity;

import com.google.protobuf.ByteString;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.wire.proto.AuditProto.AccessBatch;
import org.keelfs.wire.proto.AuditProto.AccessKind;
import org.keelfs.wire.proto.AuditProto.AccessValue;
import org.keelfs.wire.proto.MetadataProto.MountReport;

/**
 * Buffers a mount's opens and denied operations until the metadata server has received them for its
 * audit log. Identical events are merged. The buffer is bounded, so the further events of a user
 * who causes too many are only counted, which leaves space for the other users. Thread-safe.
 */
public final class AccessLog {
    /**
     * The buffer's capacity between two session renewals, in events without a name. A full batch
     * has about 130 kB.
     */
    private static final int ROOM = 7_168;

    /** Once this much of the capacity is used, the rest is reserved for users with few events. */
    private static final int COMMON_HEADROOM = 6_144;

    private static final int FEW_EVENTS = 64;

    /** This many bytes of a name take as much capacity as one event. */
    private static final int EVENT_BYTES = 16;

    /** Above this many distinct counters, further users are counted together. */
    private static final int COUNTS_MAX = 512;

    /** Two batches are allowed, because one may still be in flight when the session closes. */
    private static final int BATCHES_MAX = 2;

    /**
     * @param inode the inode number, or 0 for events that are only counted
     */
    private record Access(AccessKind kind, int uid, long inode, @Nullable Name name, int errno) {}

    private final Map<Access, Integer> listed = new LinkedHashMap<>();
    private final Map<Access, Integer> counted = new LinkedHashMap<>();
    private final Map<Integer, Integer> usedByUser = new HashMap<>();
    private final ArrayDeque<AccessBatch> unanswered = new ArrayDeque<>();
    private int used;
    private long lastNumber;

    /**
     * @param name a directory entry, in which case {@code inode} is its directory, or null
     */
    synchronized void add(AccessKind kind, int uid, InodeId inode, @Nullable Name name, int errno) {
        var access = new Access(kind, uid, inode.value(), name, errno);
        if (listed.computeIfPresent(access, (_, count) -> count + 1) != null) {
            return;
        }
        int weight = 1 + (name == null ? 0 : name.length() / EVENT_BYTES);
        if (used + weight
                <= (usedByUser.getOrDefault(uid, 0) < FEW_EVENTS ? ROOM : COMMON_HEADROOM)) {
            listed.put(access, 1);
            used += weight;
            usedByUser.merge(uid, weight, Integer::sum);
        } else {
            counted.merge(
                    new Access(
                            kind,
                            counted.size() < COUNTS_MAX ? uid : SessionPrivileges.NOBODY,
                            0,
                            null,
                            errno),
                    1,
                    Integer::sum);
        }
    }

    /** Returns the report with all events that the server has not yet acknowledged. */
    public synchronized MountReport addTo(MountReport report) {
        if (!listed.isEmpty() && unanswered.size() < BATCHES_MAX) {
            var batch = AccessBatch.newBuilder().setNumber(++lastNumber);
            listed.forEach((access, count) -> batch.addAccesses(encode(access, count)));
            counted.forEach((access, count) -> batch.addAccesses(encode(access, count)));
            unanswered.add(batch.build());
            listed.clear();
            counted.clear();
            usedByUser.clear();
            used = 0;
        }
        return report.toBuilder().addAllAccesses(unanswered).build();
    }

    private static AccessValue encode(Access access, int count) {
        Name name = access.name();
        return AccessValue.newBuilder()
                .setKind(access.kind())
                .setUid(access.uid())
                .setInode(access.inode())
                .setName(name == null ? ByteString.EMPTY : ByteString.copyFrom(name.bytes()))
                .setErrno(access.errno())
                .setRepeats(count - 1)
                .build();
    }

    /**
     * Discards the batches of a report, after the server has replied to the renewal that carried
     * it.
     */
    public synchronized void onReported(MountReport report) {
        for (AccessBatch answered : report.getAccessesList()) {
            unanswered.removeIf(batch -> batch.getNumber() == answered.getNumber());
        }
    }
}
