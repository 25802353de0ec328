/**
 * The cache on the client's disk (docs/design/disk-cache.md). It holds sectors as the nodes sent
 * them. Nothing on the disk is trusted: a sector is used only if its authentication tag is right
 * for the timestamp that is current under the mount's lease (R14).
 *
 * <p>{@link CachedChunks} finds these timestamps. {@link DiskCache} keeps readers from waiting for
 * a bad disk, {@link CacheDirectory} decides which files stay, and {@link CacheFile} is their
 * format.
 */
@NullMarked
package org.keelfs.client.disk;

import org.jspecify.annotations.NullMarked;
