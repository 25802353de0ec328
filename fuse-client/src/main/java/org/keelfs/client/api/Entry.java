package org.keelfs.client.api;

import org.keelfs.model.Attributes;

/**
 * Answer to a lookup, or to a call that creates a name.
 *
 * @param attributes the attributes of the inode; its number is the nodeid
 * @param entryValidNs how long the kernel may keep the name; 0: not at all
 * @param attributesValidNs how long the kernel may keep the attributes
 */
public record Entry(Attributes attributes, long entryValidNs, long attributesValidNs) {}
