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
     * Makes a snapshot. EPERM without the right, EBUSY if a writing mount is silent.
     *
     * @param name empty: the time in UTC
     * @return the snapshot, and perhaps a warning
     */
    public SnapshotReply create(String name) {
        return change(creation(name));
    }

    /**
     * The request for a new snapshot, without its volume. A repetition finds the snapshot of the
     * first attempt by a random value.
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

    /** Deletes a snapshot of the list. Its space comes back later. */
    public void delete(SnapshotValue snapshot) {
        var _ = change(deletion(snapshot));
    }

    /**
     * The request that deletes a snapshot, without its volume. The number keeps a repetition from
     * deleting a new snapshot of that name.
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
     * Visits each inode that differs between two snapshots, in ascending order. EPERM without the
     * right, ESTALE if one of them is deleted meanwhile.
     *
     * @param to the number of a younger snapshot; 0: the live volume, which may change between two
     *     pages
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
     * Begins to watch the volume. EPERM without the right.
     *
     * @return gives the next events, or none, at each call. A failed call can be repeated. Not
     *     thread-safe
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
