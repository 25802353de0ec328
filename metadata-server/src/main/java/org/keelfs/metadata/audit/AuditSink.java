package org.keelfs.metadata.audit;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;

/**
 * Receives the audit events that are not part of a namespace command. Thread-safe, and never
 * blocks.
 */
public interface AuditSink {
    /**
     * Records that the server denied a session's call for lack of permission.
     *
     * @param action what the session requested, for example "lookup" or "write"
     */
    void onRefused(Session session, String action, InodeId inode, Errno errno);

    /**
     * Records a login, or another event that is not part of an authenticated call.
     *
     * @param who name of the user or host; the caller may have forged it
     * @param errno the error, or null on success
     */
    void onEvent(String who, String action, String detail, @Nullable Errno errno);
}
