package org.keelfs.lock;

import org.keelfs.model.SessionId;

/**
 * Owner of a lock: a process or an open file description on one mount.
 *
 * @param number the kernel's opaque 64-bit identifier for the owner
 */
public record LockOwner(SessionId session, LockKind kind, long number) {}
