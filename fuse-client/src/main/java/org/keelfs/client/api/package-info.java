/**
 * The interface between the client's file system and the adapters that expose it, such as the FUSE
 * adapter. {@link FileSystem} defines the POSIX operations, and each takes a {@link Call} that
 * identifies the caller and says whether the thread may block. Features are layered as decorators
 * that extend {@link ForwardingFileSystem}. {@link BlockDevice} is the corresponding interface for
 * the NBD server.
 */
@NullMarked
package org.keelfs.client.api;

import org.jspecify.annotations.NullMarked;
