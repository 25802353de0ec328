package org.keelfs.metadata;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.StoreRestorer;
import org.keelfs.metadata.raft.RaftSalvage;
import org.keelfs.metadata.restore.Holds;
import org.keelfs.metadata.restore.ReplaceSecretsTransaction;
import org.keelfs.metadata.restore.RestoreTransaction;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityKeys;

/** The server's part of {@code keelfs metadata restore}. */
public final class DatabaseRestorer implements StoreRestorer {
    @Override
    public Restored restore(
            Path directory,
            @Nullable Path survivor,
            Set<String> revoked,
            boolean accept,
            byte @Nullable [] newBackupKey)
            throws IOException {
        if (!RocksStore.exists(directory)) {
            throw new IOException("it has no database");
        }
        try (RocksStore store = RocksStore.open(directory, StoreBudget.SMALL)) {
            store.verifyChecksums();
            if (survivor != null) {
                RaftSalvage.applyLog(survivor, store);
            }
            byte[] secret = store.read(Tables::secret);
            if (secret == null) {
                throw new IOException("its database is empty");
            }
            var next = ByteString.copyFrom(CapabilityKeys.renewed(secret, new SecureRandom()));
            long untilMs =
                    store.change(
                            new RestoreTransaction(
                                            revoked, next, System.currentTimeMillis(), accept)
                                    ::apply);
            LockedOut lockedOut =
                    newBackupKey == null
                            ? null
                            : store.change(
                                    new ReplaceSecretsTransaction(
                                                    ByteString.copyFrom(newBackupKey),
                                                    System.currentTimeMillis())
                                            ::apply);
            store.sync();
            return new Restored(untilMs, Holds.inexact(store.read(Holds::state)), lockedOut);
        }
    }
}
