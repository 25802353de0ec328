package org.keelfs.client.vfs;

import org.keelfs.client.api.AccessRule;
import org.keelfs.client.job.Jobs;

/**
 * The options of a mount that its core obeys.
 *
 * @param syncClose whether close(2) stores a written file
 * @param jobs tells the job of each caller, and whether it is stopped
 */
public record VfsOptions(AccessRule accessRule, boolean syncClose, Jobs jobs) {}
