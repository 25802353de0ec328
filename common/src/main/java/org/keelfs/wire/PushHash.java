package org.keelfs.wire;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import org.keelfs.crypto.Sha256;

/** The name of pushed bytes in a WRITE of a 0.1.0 mount: their SHA-256. */
public final class PushHash {
    private PushHash() {}

    /** The hash of the remaining bytes, which it consumes. */
    public static ByteString of(ByteBuffer bytes) {
        MessageDigest digest = Sha256.begin();
        digest.update(bytes);
        return ByteString.copyFrom(digest.digest());
    }
}
