/**
 * The metadata server's in-memory state about sessions, each of which stands for one mount. {@link
 * Sessions} tracks the open sessions and their connections, and {@link CallBudgets} keeps one
 * client from monopolizing the server. {@link MountActivity} and {@link PackRuns} keep what mounts
 * report, for the status.
 */
@NullMarked
package org.keelfs.metadata.session;

import org.jspecify.annotations.NullMarked;
