/**
 * The metadata log, through which every change of the tables goes. A service submits a {@link
 * Transaction} to the {@link MetadataLog}, and syncs its position if the change must be durable.
 * {@link LocalLog} is the implementation for a single server.
 */
@NullMarked
package org.keelfs.metadata.log;

import org.jspecify.annotations.NullMarked;
