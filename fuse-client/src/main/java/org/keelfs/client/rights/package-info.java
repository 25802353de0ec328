/**
 * The rights of a session at the mount: callers get the ids that the session may speak for, and
 * their calls are checked.
 */
@NullMarked
package org.keelfs.client.rights;

import org.jspecify.annotations.NullMarked;
