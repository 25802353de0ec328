/**
 * The composition root of the metadata server: the process, its configuration, and the wiring of
 * its services.
 *
 * <p>{@link MetadataServer} is the entry point, and {@link RunningServer} creates the parts that
 * live as long as the process. {@link Leadership} runs the metadata log, which is local on a single
 * server and replicated by Raft in a group that {@link GroupMembership} founds or joins. Whenever
 * this server becomes the leader, a new {@link ServerTerm} builds the services from the database,
 * and discards them when leadership is lost.
 */
@NullMarked
package org.keelfs.metadata;

import org.jspecify.annotations.NullMarked;
