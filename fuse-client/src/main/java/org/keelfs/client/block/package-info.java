/**
 * Block devices, which are stored as files in a volume (DESIGN, "Block devices"). {@link
 * BlockDevices} creates, changes and attaches them. A device used by one host is a {@code
 * SingleDevice}, which goes through the file system and its cache. A device used by many hosts is a
 * {@code SharedDevice}, which reads and writes the storage nodes without a cache. In both cases a
 * {@code DeviceLock} marks the device as in use.
 */
@NullMarked
package org.keelfs.client.block;

import org.jspecify.annotations.NullMarked;
