package org.keelfs.client.data;

import org.keelfs.client.quorum.SharedChunks;

/**
 * The SHARED epochs that this host has joined on the chunks of one file, for use with {@link
 * SharedSectors}. To leave them all, drop this object.
 *
 * @param chunks the open chunks, each with its epoch
 */
public record JoinedEpochs(SharedChunks chunks) {}
