/**
 * The log of a group of metadata servers, on Apache Ratis (DESIGN, "Replicated log").
 *
 * <p>{@link RaftMember} runs Ratis on one server, with {@link RaftLink} and {@link RaftPort} as its
 * transport. While the server leads, commands go through a {@link RatisLog}. On every member,
 * {@link TableMachine} writes the committed entries to the {@link CommittedStore}.
 */
@NullMarked
package org.keelfs.metadata.raft;

import org.jspecify.annotations.NullMarked;
