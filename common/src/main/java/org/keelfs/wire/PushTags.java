package org.keelfs.wire;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import org.keelfs.crypto.OneTimeTag;
import org.keelfs.wire.proto.NodeProto.PushTag;

/**
 * Creates and verifies the authentication tags that prove to a replica that pushed data is what the
 * client sent, even if another node relayed it. Stateless.
 */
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
