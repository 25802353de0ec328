package org.keelfs.backup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The part of a restore that needs access to the metadata database. The command line finds the
 * implementation by {@link java.util.ServiceLoader}, so it does not need the server's module at
 * compile time.
 */
public interface StoreRestorer {
    /**
     * The working directory, under the server's data-dir, of a restore that replaces the CA. If the
     * command is killed, the directory remains and prevents the server from starting.
     */
    String NEW_AUTHORITY_DIRECTORY = "new-authority-in-progress";

    /**
     * Checks a copy of a database, and converts it into the database of a single server. All
     * counters are advanced, all sessions are terminated, and the server will delete nothing until
     * a repair has run. The changes are durable on return. If the copy is unusable, the exception
     * explains why in one line.
     *
     * @param store the copy, which no process may be using
     * @param survivor the data directory from which the copy was made, or null if it comes from a
     *     backup
     * @param revoked names of the former servers
     * @param accept whether the server accepts an exact restore automatically
     * @param newBackupKey null, unless the copy's secrets may be compromised. In that case this
     *     text replaces the backup key, and all invitations, metrics tokens and user passwords
     *     become invalid
     */
    Restored restore(
            Path store,
            @Nullable Path survivor,
            Set<String> revoked,
            boolean accept,
            byte @Nullable [] newBackupKey)
            throws IOException;

    /**
     * @param revokedUntilMs the time until which the former servers are revoked, in milliseconds
     *     since 1970
     * @param inexact why the restore cannot be exact; if empty, the storage nodes will show whether
     *     it is
     * @param lockedOut null unless the secrets were replaced
     */
    record Restored(long revokedUntilMs, String inexact, @Nullable LockedOut lockedOut) {}

    /**
     * The users who cannot log in after the secrets were replaced.
     *
     * @param privateVolumes the owner of each private volume, by volume name
     */
    record LockedOut(List<String> users, Map<String, String> privateVolumes) {}
}
