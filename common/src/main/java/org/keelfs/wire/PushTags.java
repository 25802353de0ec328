package org.keelfs.wire;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import org.keelfs.crypto.OneTimeTag;
import org.keelfs.wire.proto.NodeProto.PushTag;

/** Makes and checks the proof that pushed bytes are those of the client. Stateless. */
public final class PushTags {
    private PushTags() {}

    /** A random id for a push. */
    public static ByteString newId() {
        return ByteString.copyFrom(OneTimeTag.newKey());
    }

    /** The tag for one replica, with a new key. Consumes the remaining bytes. */
    public static PushTag of(ByteString id, ByteBuffer bytes) {
        byte[] key = OneTimeTag.newKey();
        return PushTag.newBuilder()
                .setId(id)
                .setKey(ByteString.copyFrom(key))
                .setTag(ByteString.copyFrom(OneTimeTag.of(key, bytes)))
                .build();
    }

    /** Whether the tag is that of the remaining bytes, which it consumes. */
    public static boolean matches(PushTag tag, ByteBuffer bytes) {
        return tag.getKey().size() == OneTimeTag.BYTES
                && MessageDigest.isEqual(
                        tag.getTag().toByteArray(),
                        OneTimeTag.of(tag.getKey().toByteArray(), bytes));
    }
}
