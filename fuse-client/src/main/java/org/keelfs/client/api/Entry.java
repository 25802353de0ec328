package org.keelfs.client.api;

import org.keelfs.model.Attributes;

/**
 * The reply to a lookup, or to a call that creates a directory entry.
 *
 * @param attributes the attributes of the inode; its number is the nodeid
 * @param entryValidNs how long the kernel may cache the directory entry; 0 disables caching
 * @param attributesValidNs how long the kernel may cache the attributes
 */
public record Entry(Attributes attributes, long entryValidNs, long attributesValidNs) {}
