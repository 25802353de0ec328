/**
 * The server's checks of rights and quotas for the commands of a session. They have no I/O, clock
 * or thread.
 */
@NullMarked
package org.keelfs.metadata.access;

import org.jspecify.annotations.NullMarked;
