package org.keelfs.backup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The part of a restore that knows the database. The command line finds the implementation by
 * {@link java.util.ServiceLoader}, so it does not need the server's module at compile time.
 */
public interface StoreRestorer {
    /**
     * The working directory of a restore that replaces the certificate authority, below the
     * server's data-dir. If the command is killed, it stays, and keeps the server from starting.
     */
    String NEW_AUTHORITY_DIRECTORY = "new-authority-in-progress";

    /**
     * Checks a copy of a database, and makes it that of a single server. All counters jump, all
     * sessions end, and the server will delete nothing before a repair. The changes are durable on
     * return. An exception says in one line why the copy is of no use.
     *
     * @param store the copy, which no process uses
     * @param survivor the data directory from which the copy was made; null: a backup
     * @param revoked names of the former servers
     * @param accept whether the server accepts an exact restore itself
     * @param newBackupKey null, unless the copy's secrets may be known to a thief. Then the backup
     *     key is replaced by this text, and no invitation, metrics token or password of a user
     *     stays valid
     */
    Restored restore(
            Path store,
            @Nullable Path survivor,
            Set<String> revoked,
            boolean accept,
            byte @Nullable [] newBackupKey)
            throws IOException;

    /**
     * @param revokedUntilMs the time up to which the former servers are revoked, since 1970
     * @param inexact why the restore cannot be exact; empty: the nodes will tell
     * @param lockedOut null unless the secrets were replaced
     */
    record Restored(long revokedUntilMs, String inexact, @Nullable LockedOut lockedOut) {}

    /**
     * Who cannot log in after the secrets were replaced.
     *
     * @param privateVolumes the owner of each private volume, by its name
     */
    record LockedOut(List<String> users, Map<String, String> privateVolumes) {}
}
