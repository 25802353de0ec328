/**
 * Handles the calls that a storage node receives, connecting the network to the replica state
 * machine and the store. {@link SectorService} checks the capabilities of a batch of sector
 * operations and runs them, and a {@code SectorFrame} sends the reply once the log is durable.
 * {@link PushService} receives write data ahead of its WRITE and relays it to other replicas, while
 * {@link ParkedBytes} holds it. {@link CopyOnWrite} initializes copies of frozen chunks, {@link
 * DropService} deletes chunks, and {@link InspectService} serves fsck.
 */
@NullMarked
package org.keelfs.node.service;

import org.jspecify.annotations.NullMarked;
