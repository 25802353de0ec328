package org.keelfs.schema;

import org.keelfs.model.Name;

/**
 * An extended attribute.
 *
 * @param name the name with its namespace, "user.x"
 * @param value not to be changed
 */
public record XattrRow(Name name, byte[] value) {}
