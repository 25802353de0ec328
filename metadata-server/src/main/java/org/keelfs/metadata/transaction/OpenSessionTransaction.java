package org.keelfs.metadata.transaction;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionRights;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Opens a session. Refused with ENOENT when the volume does not exist. Synced before it is
 * answered, because timestamps contain session numbers.
 *
 * @param volume name
 * @param mountId stable identity of the mount; not to be changed
 * @param certificate SHA-256 of role and name in the client's certificate; not to be changed
 * @param leaseTermMs for the whole life of the session
 * @param rights for the whole life of the session
 */
public record OpenSessionTransaction(
        String volume, byte[] mountId, byte[] certificate, int leaseTermMs, SessionRights rights)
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
                                rights,
                                SessionRow.LastSuspension.NONE);
                tables.putSession(session);
                QuotaBound.countSessions(tables, row.id());
                return new NewSession(session, row);
            }
        }
        throw new FsException(Errno.ENOENT, "there is no volume '" + volume + "'");
    }
}
