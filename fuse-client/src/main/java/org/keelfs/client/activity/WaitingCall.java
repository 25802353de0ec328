package org.keelfs.client.activity;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * An application's call that could not complete immediately.
 *
 * @param id unique among all operations of the mount
 * @param what the operation, such as {@code read} or {@code lock}
 * @param inode the file, or the directory that contains {@code name}; the root of the volume is 1
 * @param name the entry being looked up or removed, or null for other operations
 * @param thread the application's thread ID, which equals its process ID if it has only one thread,
 *     or 0 for the kernel itself
 * @param waitedNs the time since the kernel sent the request
 */
public record WaitingCall(
        long id,
        String what,
        InodeId inode,
        @Nullable Name name,
        int thread,
        int uid,
        boolean isLock,
        long waitedNs) {}
