package org.keelfs.wire;

import org.keelfs.register.Muteness;
import org.keelfs.wire.proto.MetadataProto.MutenessValue;

/** {@link Muteness} in a registration and in its answer. */
public final class MutenessCodec {
    private MutenessCodec() {}

    public static MutenessValue encode(Muteness mute) {
        return MutenessValue.newBuilder()
                .setBefore(mute.before())
                .setGapFrom(mute.gapFrom())
                .setGapUntil(mute.gapUntil())
                .build();
    }

    public static Muteness decode(MutenessValue mute) {
        return new Muteness(mute.getBefore(), mute.getGapFrom(), mute.getGapUntil());
    }
}
