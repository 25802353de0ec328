/**
 * Registration and state of the storage nodes, and counts of their replicas.
 *
 * <p>{@link NodeAdmission} decides whether a store may register, and {@link NodeTable} holds what
 * is known about each node from heartbeats and {@link NodeProbes}. {@link MissedWriteTracker} tells
 * that table which replicas may have missed writes. {@link ReplicaCensus} counts how the chunks are
 * spread over the nodes, and {@link NodeLinks} holds the server's connections to them.
 */
@NullMarked
package org.keelfs.metadata.nodes;

import org.jspecify.annotations.NullMarked;
