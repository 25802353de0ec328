package org.keelfs.client.changes;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.ChangeProto.ChangedInode;
import org.keelfs.wire.proto.ChangeProto.StoredPath;
import org.keelfs.wire.proto.ChangeProto.WatchEvent;

/**
 * Decrypts the stored paths in one reply from the metadata server. Each name is decrypted only
 * once. Not thread-safe.
 */
public final class PathDecoder {
    private final BiFunction<InodeId, Name, Name> plain;
    private final Map<StoredPath.Step, Name> known = new HashMap<>();

    /**
     * @param plain gives the plain form of a name in a directory
     */
    public PathDecoder(BiFunction<InodeId, Name, Name> plain) {
        this.plain = plain;
    }

    public InodeChange decode(ChangedInode change) {
        List<List<Name>> before = change.getBeforeList().stream().map(this::decode).toList();
        InodeId inode =
                before.contains(List.<Name>of()) ? InodeId.ROOT : new InodeId(change.getInode());
        return new InodeChange(
                inode,
                FileType.ofMode(change.getType()),
                before,
                change.getAfterList().stream().map(this::decode).toList(),
                change.getAttributes(),
                change.getContents(),
                change.getMoved());
    }

    public VolumeEvent decode(WatchEvent event) {
        return new VolumeEvent(
                event.getAction(),
                decode(event.getPath()),
                decode(event.getTarget()),
                event.getDirectory(),
                event.getTimeMs(),
                event.getUid(),
                event.getClient());
    }

    private List<Name> decode(StoredPath path) {
        return path.getStepsList().stream()
                .map(
                        step ->
                                known.computeIfAbsent(
                                        step,
                                        _ ->
                                                plain.apply(
                                                        new InodeId(step.getDirectory()).live(),
                                                        Name.of(step.getName().toByteArray()))))
                .toList();
    }
}
