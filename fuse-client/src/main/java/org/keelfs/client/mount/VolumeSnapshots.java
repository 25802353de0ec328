package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.changes.InodeChange;
import org.keelfs.client.changes.PathDecoder;
import org.keelfs.client.changes.VolumeEvent;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.ChangeProto.DiffReply;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.WatchReply;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * Creates and lists the snapshots of a client's volume. Calls wait, and throw {@link FsException}.
 * Thread-safe.
 */
public final class VolumeSnapshots {
    private final MetadataSession session;
    private final PlainNames names;

    VolumeSnapshots(MetadataSession session, PlainNames names) {
        this.session = session;
        this.names = names;
    }

    /**
     * Creates a snapshot. Fails with EPERM without the permission, and with EBUSY if a writing
     * mount is unresponsive.
     *
     * @param name the snapshot's name, or empty to use the time in UTC
     * @return the snapshot, and perhaps a warning
     */
    public SnapshotReply create(String name) {
        return change(creation(name));
    }

    /**
     * Builds the request for a new snapshot, without its volume. It carries a random value by which
     * a retry finds the snapshot of the first attempt.
     */
    public static SnapshotRequest.Builder creation(String name) {
        var call = new byte[16];
        ThreadLocalRandom.current().nextBytes(call);
        return SnapshotRequest.newBuilder()
                .setCreate(
                        SnapshotRequest.Create.newBuilder()
                                .setName(name)
                                .setCall(ByteString.copyFrom(call)));
    }

    /** Deletes a listed snapshot. Its space is reclaimed later. */
    public void delete(SnapshotValue snapshot) {
        var _ = change(deletion(snapshot));
    }

    /**
     * Builds the request that deletes a snapshot, without its volume. It includes the snapshot's
     * number, so that a retry cannot delete a new snapshot of the same name.
     */
    public static SnapshotRequest.Builder deletion(SnapshotValue snapshot) {
        return SnapshotRequest.newBuilder()
                .setDelete(
                        SnapshotRequest.Delete.newBuilder()
                                .setName(snapshot.getName())
                                .setNumber(snapshot.getNumber()));
    }

    private SnapshotReply change(SnapshotRequest.Builder request) {
        return callOrThrow(Rpcs.SNAPSHOT, request.setVolume(session.volume().getName()).build());
    }

    /**
     * Lists the snapshots of the volume.
     *
     * @param space whether to count the space that each one holds
     */
    public ListSnapshotsReply list(boolean space) {
        var request =
                ListSnapshotsRequest.newBuilder()
                        .setVolume(session.volume().getName())
                        .setSpace(space)
                        .build();
        return callOrThrow(Rpcs.LIST_SNAPSHOTS, request);
    }

    /**
     * Visits each inode that differs between two snapshots, in ascending order. Fails with EPERM
     * without the permission, and with ESTALE if one of the snapshots is deleted in the meantime.
     *
     * @param to the number of a newer snapshot, or 0 for the live volume, which may change between
     *     two pages
     */
    public void diff(int from, int to, Consumer<InodeChange> each) {
        long after = 0;
        do {
            var request =
                    DiffRequest.newBuilder()
                            .setVolume(session.volume().getName())
                            .setFrom(from)
                            .setTo(to)
                            .setAfter(after)
                            .build();
            DiffReply page = callOrThrow(Rpcs.DIFF, request);
            PathDecoder decoder = names.decoder();
            page.getChangesList().forEach(change -> each.accept(decoder.decode(change)));
            after = page.getNext();
        } while (after != 0);
    }

    /**
     * Starts watching the volume. Fails with EPERM without the permission.
     *
     * @return a supplier that returns the next events, possibly none, at each call. A failed call
     *     can be retried. Not thread-safe
     */
    public Supplier<List<VolumeEvent>> watch() {
        var place = WatchRequest.newBuilder().setVolume(session.volume().getName());
        var _ = poll(place);
        return () -> poll(place);
    }

    private List<VolumeEvent> poll(WatchRequest.Builder place) {
        WatchReply reply = callOrThrow(Rpcs.WATCH, place.build());
        place.setRing(reply.getRing()).setNext(reply.getNext());
        PathDecoder decoder = names.decoder();
        return reply.getEventsList().stream().map(decoder::decode).toList();
    }

    /** The snapshot of this name in a list. ENOENT if there is none. */
    public static SnapshotValue named(ListSnapshotsReply list, String name) {
        return list.getSnapshotsList().stream()
                .filter(each -> !each.getDeleting() && each.getName().equals(name))
                .findAny()
                .orElseThrow(
                        () ->
                                new FsException(
                                        Errno.ENOENT,
                                        "there is no snapshot '"
                                                + name
                                                + "' (see keelfs snapshot list)"));
    }

    private <Q extends Message, R extends Message> R callOrThrow(Rpc<Q, R> rpc, Q request) {
        return rpc.orThrow(session.call(rpc, _ -> request));
    }
}
