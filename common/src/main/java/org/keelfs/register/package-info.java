/**
 * The replication protocol for chunk data: quorum registers, written as pure state machines
 * (DESIGN, "Registers" and "Rules"). A chunk is used in numbered epochs. A seal settles its
 * contents at the start of an epoch, and the chunk is OPEN once a majority of its replicas is
 * sealed. Each client operation is a round of requests to the replicas, and {@link
 * org.keelfs.register.ReplicaRegister} is the storage node's side. The state machines perform no
 * I/O; a driver does that for them.
 *
 * <p><b>How a driver runs a {@link org.keelfs.register.Round}.</b> One lock or thread per chunk
 * owns the chunk's {@link org.keelfs.register.ChunkSession} and all its rounds. Call {@code start},
 * send the requests that it produces, and remember each request with its call. Deliver a reply with
 * {@code onReply(from, request, reply, now, out)}, and a lost connection or an expired RPC deadline
 * with {@code onFailure}. Call {@code onTick} at {@code nextDeadlineNs()}. The round calls {@code
 * finish} once. Effects only enqueue work, so send after the call has returned and the lock is
 * free. Late replies may still be passed to a finished round. A finished {@link
 * org.keelfs.register.WriteRound} should get them, because they tell the session which replicas
 * have the run of sectors.
 *
 * <p><b>Getting a chunk OPEN.</b> Build a {@link org.keelfs.register.ChunkGrant} from the metadata
 * server's layout reply. Then:
 *
 * <ul>
 *   <li>If the epoch is the chunk's creation epoch, under WRITE, use {@code ChunkSession.created}.
 *   <li>If the layout says OPEN, under READ or SHARED, use {@code ChunkSession.joined}.
 *   <li>Otherwise run one {@link org.keelfs.register.SealRound} with the layout's hint. On {@code
 *       Sealed}, report SEALED to the metadata server, and continue with {@code
 *       ChunkSession.opened} when it accepts. On {@code StaleEpoch}, {@code SealedByAnother} or a
 *       crash of the round, ask for a fresh epoch; never seal twice in one epoch. On {@code
 *       QuorumLost}, fail with EIO or ask for a fresh epoch.
 * </ul>
 *
 * <p>A session under WRITE lives as long as its epoch. If it must be discarded, ask for a fresh
 * epoch. One {@link org.keelfs.register.CounterSource} serves the whole mount.
 *
 * <p><b>Writing</b> under WRITE. Call {@code session.nextTimestamp()}, encrypt with that timestamp,
 * and run {@code new WriteRound(session, run, timestamp, payload, times)}. Writes to overlapping
 * runs must go one after another. {@code Stored} means success. {@code StaleEpoch} means that the
 * outcome is unknown and the epoch is over: fail with EIO, unless the mount still holds the same
 * lease (R6). After {@code QuorumLost} or {@code NoSpace} the write is in doubt, and {@code resume}
 * sends it again. Until it is stored, reads of the run return {@code Settle} or {@code InDoubt},
 * and no hint is given.
 *
 * <p><b>Reading</b> under READ or WRITE. Call {@code session.readPlan(run)}, and run one {@link
 * org.keelfs.register.ReadRound} for each {@code RunPart}, with the part's sources ordered nearest
 * first. On {@code Answered}, check the tags and decrypt; a bad tag requires another round without
 * that source. Nodes listed in {@code damaged} get the values again by a {@code WRITE} with the
 * original timestamps. On {@code InDoubt} or {@code Settle}, resume the write and then plan again.
 * If the round returns {@code NoSource}, plan again. If the plan is {@code NoSource}, run a {@code
 * CatchUp} first, or ask for a fresh epoch when the session {@code needsFreshEpoch}. SHARED mode
 * uses {@link org.keelfs.register.SharedReadRound} and {@link org.keelfs.register.SharedWriteRound}
 * instead of all this.
 *
 * <p><b>In the background</b>, run a {@code replicaset.CatchUp} from time to time for each node in
 * {@code session.behind()}. <b>When giving up</b> WRITE, with nothing in flight, include {@code
 * session.handOver()} and {@code session.inDoubt()} in the return of the lease.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.register;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
