/**
 * The client side of replication: reads and writes chunks at a majority of their replicas. The
 * protocol rounds are state machines; this package sends their requests, watches their deadlines
 * and hedges slow reads.
 *
 * <p>{@link ChunkIo} is the entry point. {@link ChunkOpener} gets a chunk's layout from the {@link
 * LayoutSource} and seals the chunk if necessary, which yields an {@link OpenChunk} for one epoch.
 * Each read ({@link ChunkReader}), write or seal is a round that a {@link RoundDriver} runs. {@link
 * ChunkRepair} brings lagging replicas up to date, and {@link MissedWrites} reports missed writes
 * to the metadata server.
 *
 * <p>{@link NodeConnections} keeps a {@link NodeLink} for each storage node, which batches requests
 * into frames. {@link ReadSources} chooses the replica to read from, and {@link WriteRelay} sends
 * large writes through one replica when the client's link is slow. {@link FragmentIo} serves
 * erasure-coded chunks (packs), and {@link SharedIo} serves shared block devices.
 */
@NullMarked
package org.keelfs.client.quorum;

import org.jspecify.annotations.NullMarked;
