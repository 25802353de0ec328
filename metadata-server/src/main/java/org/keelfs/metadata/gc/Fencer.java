package org.keelfs.metadata.gc;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.model.NodeId;
import org.keelfs.register.FenceOutcome;
import org.keelfs.register.FenceRound;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.RoundEffects;
import org.keelfs.register.RoundTimes;
import org.keelfs.schema.ChunkRow;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;

/**
 * Fences chunks that an evicted session could still reach, so that it can no longer write to them
 * (rule R11). It drives one {@link FenceRound} for each chunk. Confined to the service's executor.
 */
public final class Fencer {
    private static final RoundTimes ONE_ATTEMPT = new RoundTimes(1, Long.MAX_VALUE);

    private final MetadataLog log;
    private final Executor executor;
    private final NodeLinks nodes;
    private final CapabilityIssuer issuer;

    public Fencer(MetadataLog log, Executor executor, NodeLinks nodes, CapabilityIssuer issuer) {
        this.log = log;
        this.executor = executor;
        this.nodes = nodes;
        this.issuer = issuer;
    }

    /**
     * Completes with the changes to record once a majority has promised the current epoch of each
     * chunk. Fails with EIO if a chunk cannot be fenced.
     */
    public CompletableFuture<List<ChunkChange>> fence(List<Optional<ChunkRow>> rows) {
        List<CompletableFuture<ChunkChange>> fences =
                rows.stream().flatMap(Optional::stream).map(this::fence).toList();
        return CompletableFuture.allOf(fences.toArray(CompletableFuture<?>[]::new))
                .thenApply(_ -> fences.stream().map(CompletableFuture::join).toList());
    }

    private CompletableFuture<ChunkChange> fence(ChunkRow row) {
        // Include the origin, because the file may keep the chunk. A replica of a copy that
        // promised an epoch before it had the origin's contents would never get them.
        ChunkRow origin = log.read(tables -> Copies.originOf(tables, row));
        var driver =
                new Driver(
                        new FenceRound(row.id(), row.epoch(), row.replicas(), ONE_ATTEMPT),
                        issuer.describe(
                                row, origin, 0, nodes.subject(), null, CapabilityPermissions.SEAL));
        driver.round.start(0, driver);
        return driver.done.thenApply(
                outcome -> {
                    if (outcome instanceof FenceOutcome.Fenced) {
                        return new ChunkChange.Fenced(row.id(), row.epoch());
                    }
                    throw new FsException(Errno.EIO, row.id() + " is not fenced: " + outcome);
                });
    }

    /** Runs one round. Every call completes or fails on its own, so the round needs no ticks. */
    private final class Driver implements RoundEffects<FenceOutcome> {
        final CompletableFuture<FenceOutcome> done = new CompletableFuture<>();
        private final FenceRound round;
        private final ByteString capability;

        Driver(FenceRound round, ByteString capability) {
            this.round = round;
            this.capability = capability;
        }

        @Override
        public void send(NodeId to, RegisterRequest request) {
            var operation = new RegisterCodec.Operation(0, request);
            var _ =
                    nodes.ask(to, List.of(issuer.sign(to, capability)), List.of(operation))
                            .thenAcceptAsync(answers -> onAnswers(to, request, answers), executor);
        }

        private void onAnswers(NodeId from, RegisterRequest request, List<SectorOutcome> answers) {
            if (!answers.isEmpty()
                    && answers.getFirst() instanceof SectorOutcome.Replied(var reply)) {
                round.onReply(from, request, reply, 0, this);
            } else {
                round.onFailure(from, request, 0, this);
            }
        }

        @Override
        public void finish(FenceOutcome outcome) {
            done.complete(outcome);
        }
    }
}
