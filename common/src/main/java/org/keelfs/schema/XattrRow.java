package org.keelfs.schema;

import org.keelfs.model.Name;

/**
 * An extended attribute.
 *
 * @param name the name including its namespace, such as "user.x"
 * @param value must not be modified
 */
public record XattrRow(Name name, byte[] value) {}
