package org.keelfs.schema;

import org.keelfs.model.VolumeRole;

/**
 * A role in a volume.
 *
 * @param name the name of a user or a group
 */
public record RoleRow(String name, String volume, VolumeRole role) {}
