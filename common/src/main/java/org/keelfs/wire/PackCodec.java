package org.keelfs.wire;

import com.google.protobuf.ByteString;
import java.util.List;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.register.Digest;
import org.keelfs.register.PackName;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.proto.MetadataProto.PackNameValue;
import org.keelfs.wire.proto.PackProto.FragmentValue;
import org.keelfs.wire.proto.PackProto.PackFormValue;
import org.keelfs.wire.proto.PackProto.PackValue;

/**
 * Converts erasure-coded chunks (packs) to and from the messages of packs.proto. A message with
 * impossible values causes EINVAL.
 */
public final class PackCodec {
    private PackCodec() {}

    public static PackFormValue encode(PackForm form) {
        return PackFormValue.newBuilder()
                .setData(form.code().data())
                .setParity(form.code().parity())
                .setStreamSectors(form.streamSectors())
                .setDataSectors(form.dataSectors())
                .setWrappedKey(ByteString.copyFrom(form.wrappedKey()))
                .setFingerprint(ByteString.copyFrom(form.fingerprint()))
                .build();
    }

    public static PackForm decode(PackFormValue in) {
        return new PackForm(
                new ErasureCode(in.getData(), in.getParity()),
                in.getStreamSectors(),
                in.getDataSectors(),
                in.getWrappedKey().toByteArray(),
                in.getFingerprint().toByteArray());
    }

    public static PackValue encode(PackRow row) {
        var out =
                PackValue.newBuilder()
                        .setId(row.id())
                        .setVolume(row.volume())
                        .setEpoch(row.epoch())
                        .setReplicas(row.replicas())
                        .setForm(encode(row.form()))
                        .setReferences(row.references())
                        .setDiskClass(row.diskClass().field());
        for (Fragment each : row.fragments()) {
            out.addFragments(
                    FragmentValue.newBuilder()
                            .setId(each.id().value())
                            .setNode(each.node().value())
                            .setEpoch(each.epoch())
                            .setSha256(ByteString.copyFrom(each.sha256())));
        }
        return out.build();
    }

    public static PackRow decode(PackValue in) {
        List<Fragment> fragments =
                in.getFragmentsList().stream()
                        .map(
                                each ->
                                        new Fragment(
                                                new ChunkId(each.getId()),
                                                new NodeId(each.getNode()),
                                                each.getEpoch(),
                                                each.getSha256().toByteArray()))
                        .toList();
        return new PackRow(
                in.getId(),
                in.getVolume(),
                in.getEpoch(),
                in.getReplicas(),
                decode(in.getForm()),
                fragments,
                in.getReferences(),
                DiskClass.parse(in.getDiskClass()));
    }

    public static PackNameValue encode(PackName name) {
        return PackNameValue.newBuilder()
                .setPack(name.pack())
                .setLabelHigh(name.label().high())
                .setLabelLow(name.label().low())
                .build();
    }

    public static PackName decode(PackNameValue in) {
        return new PackName(in.getPack(), new Digest(in.getLabelHigh(), in.getLabelLow()));
    }
}
