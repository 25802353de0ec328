/**
 * The storage node's part of healing: it finds damaged sectors and fetches chunks and sectors from
 * other replicas. {@link Scrubber} reads the stored sectors in the background to find damage.
 * {@link ReplicaPuller} accepts the metadata server's requests, and runs a {@code ReplicaCopy} to
 * copy or repair a replica, or a {@code FragmentRebuild} for a fragment of an erasure-coded chunk
 * (pack). {@code CopyPace} limits their combined rate.
 */
@NullMarked
package org.keelfs.node.heal;

import org.jspecify.annotations.NullMarked;
