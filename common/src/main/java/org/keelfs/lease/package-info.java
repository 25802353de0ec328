/**
 * The client's half of the lease protocol as a state machine, and the types that it shares with the
 * server.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.lease;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
