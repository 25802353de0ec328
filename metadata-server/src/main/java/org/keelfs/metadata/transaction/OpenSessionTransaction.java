package org.keelfs.metadata.transaction;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Opens a session. Fails with ENOENT if the volume does not exist. The record must be synced before
 * the reply is sent, because sector timestamps contain session numbers.
 *
 * @param volume the volume's name
 * @param mountId stable identity of the mount; the array must not be modified
 * @param certificate SHA-256 of the role and name in the client's certificate; the array must not
 *     be modified
 * @param leaseTermMs the lease term, fixed for the life of the session
 * @param privileges the permissions, fixed for the life of the session
 */
public record OpenSessionTransaction(
        String volume,
        byte[] mountId,
        byte[] certificate,
        int leaseTermMs,
        SessionPrivileges privileges)
        implements Transaction<OpenSessionTransaction.NewSession> {
    /** The session and its volume. */
    public record NewSession(SessionRow session, VolumeRow volume) {}

    @Override
    public NewSession apply(Tables tables) {
        for (VolumeRow row : tables.volumes()) {
            if (row.name().equals(volume)) {
                SessionRow session =
                        new SessionRow(
                                new SessionId(tables.draw(Counter.SESSION)),
                                mountId,
                                row.id(),
                                SessionRow.State.OPEN,
                                certificate,
                                0,
                                0,
                                InodePool.EMPTY.refilled(tables).refilled(tables),
                                leaseTermMs,
                                privileges,
                                SessionRow.LastSuspension.NONE,
                                SessionRow.MountSite.UNKNOWN);
                tables.putSession(session);
                QuotaBound.countSessions(tables, row.id());
                return new NewSession(session, row);
            }
        }
        throw new FsException(Errno.ENOENT, "there is no volume '" + volume + "'");
    }
}
