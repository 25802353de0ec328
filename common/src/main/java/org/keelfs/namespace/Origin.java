package org.keelfs.namespace;

import org.keelfs.model.Caller;
import org.keelfs.model.SessionId;

/**
 * The context in which a command runs.
 *
 * @param session the mount's session
 * @param volume the mount's volume; inodes of other volumes do not exist for it
 * @param caller the user
 * @param timeNs the client's wall clock, nanoseconds since 1970; all times of the namespace come
 *     from here
 */
public record Origin(SessionId session, int volume, Caller caller, long timeNs) {}
