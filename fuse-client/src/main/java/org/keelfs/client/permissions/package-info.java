/**
 * Applies permissions and identities in the mount, as layers around the file system. Callers are
 * mapped to the ids that the session may act as, and their calls are checked against the session's
 * permissions.
 */
@NullMarked
package org.keelfs.client.permissions;

import org.jspecify.annotations.NullMarked;
