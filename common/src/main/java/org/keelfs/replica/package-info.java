/**
 * Lets a server send register requests to the replicas of a chunk, and seal it. {@link
 * ReplicaClient} owns the connections and runs seals through {@code RoundCaller}, {@link
 * ReplicaCalls} addresses the replicas of one chunk, and {@link PeerFrames} batches the requests to
 * one node.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.replica;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
