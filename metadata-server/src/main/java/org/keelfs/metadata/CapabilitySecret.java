package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.security.SecureRandom;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;

/**
 * A transaction that returns the secret used to sign capabilities and log marks, and creates it if
 * necessary. The secret is stored in the database, so that every copy of the database can verify
 * the marks that nodes present.
 *
 * @param fresh the secret to store if there is none yet
 */
record CapabilitySecret(ByteString fresh) implements Transaction<byte[]> {
    /** Reads the secret. A new one is durable before it is used. */
    static CapabilityKeys loadOrCreate(MetadataLog log) {
        byte[] fresh = new byte[CapabilityKeys.KEY_BYTES];
        new SecureRandom().nextBytes(fresh);
        return new CapabilityKeys(
                log.submitSynced(new CapabilitySecret(ByteString.copyFrom(fresh))).join());
    }

    @Override
    public byte[] apply(Tables tables) {
        byte[] secret = tables.secret();
        if (secret == null) {
            secret = fresh.toByteArray();
            tables.putSecret(secret);
        }
        return secret;
    }
}
