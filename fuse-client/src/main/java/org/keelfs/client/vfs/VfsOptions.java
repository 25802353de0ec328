package org.keelfs.client.vfs;

import org.keelfs.client.api.AccessRule;

/**
 * The options of a mount that its core obeys.
 *
 * @param syncClose whether close(2) stores a written file
 */
public record VfsOptions(AccessRule accessRule, boolean syncClose) {}
