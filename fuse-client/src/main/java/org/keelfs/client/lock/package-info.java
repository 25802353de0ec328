/**
 * The mount's flock(2) and fcntl(2) locks. The mount grants the locks of an inode locally while it
 * holds a delegation for them, and requests them from the metadata server otherwise. {@link
 * FileLocks} is the entry point, {@link LockedInodes} keeps the state of each inode, and {@link
 * LockCalls} sends the requests to the server.
 */
@NullMarked
package org.keelfs.client.lock;

import org.jspecify.annotations.NullMarked;
