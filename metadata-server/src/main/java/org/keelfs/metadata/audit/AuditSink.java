package org.keelfs.metadata.audit;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;

/**
 * Takes the events of the audit log that are no part of a namespace command. Thread-safe, and never
 * blocks.
 */
public interface AuditSink {
    /**
     * The server has refused a call of a session for lack of a right.
     *
     * @param action what the session wanted, for example "lookup" or "write"
     */
    void onRefused(Session session, String action, InodeId inode, Errno errno);

    /**
     * A login, or another event that no authenticated call carries.
     *
     * @param who name of the person or host; the caller may have invented it
     * @param errno null: done
     */
    void onEvent(String who, String action, String detail, @Nullable Errno errno);
}
