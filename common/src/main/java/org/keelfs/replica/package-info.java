/** Register requests and seals from a server to the replicas of a chunk. */
@CheckReturnValue
@NullMarked
package org.keelfs.replica;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
