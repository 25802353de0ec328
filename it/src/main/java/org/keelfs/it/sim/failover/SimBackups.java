package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.keelfs.metadata.restore.Holds;
import org.keelfs.metadata.restore.RestoreTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.ChunkWalk;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.BackupProto.BackupHoldReply;
import org.keelfs.wire.proto.BackupProto.BackupHoldRequest;

/**
 * Makes backups with the product's holds, and checks that a restore which says "exact" would find
 * its chunks.
 */
final class SimBackups {
    private final FailoverRun run;
    private final SimHost host;
    private final SimLeaderLink link;

    /** The chunks of the files in each checkpoint, by its hold. */
    private final TreeMap<Long, List<ChunkId>> chunks = new TreeMap<>();

    /** The holds whose confirmation was sent. */
    private final TreeSet<Long> stored = new TreeSet<>();

    /** The newest hold whose confirmation was answered, or 0. */
    private long confirmed;

    SimBackups(FailoverRun run, SimHost host, SimLeaderLink link) {
        this.run = run;
        this.host = host;
        this.link = link;
        host.every(3_000 * MS, this::step);
        host.every(200 * MS, this::check);
    }

    /** At the end all holds go, so that their chunks become garbage. */
    private void step() {
        if (run.isQuiet()) {
            confirmed = 0;
            call(BackupHoldRequest.newBuilder().setRelease(true), _ -> {});
            return;
        }
        run.checker.onSnapshotBegun();
        for (SimServer server : run.raft().servers) {
            server.host.after(
                    0,
                    () -> {
                        if (server.term() instanceof SimTerm term) {
                            term.backUp(this::onCopied);
                        }
                    });
        }
    }

    private void onCopied(BackupHold hold, SimRows copy) {
        long id = hold.getId();
        run.trace("the checkpoint of hold %d is made", id);
        copy.apply(
                run.rules.restore(
                        new RestoreTransaction(
                                Set.of(), ByteString.copyFromUtf8("secret"), 0, true)));
        Tables restored = copy.tables();
        require(
                Holds.state(restored).getRestore().getHold() == id,
                id,
                "differs from its checkpoint");
        List<ChunkId> found = new ArrayList<>();
        ChunkWalk.forEach(
                restored,
                _ -> true,
                () -> {},
                (_, at, chunk) -> {
                    if (restored.inode(at.inode()) != null
                            && chunk.equals(restored.chunkAt(at.inode(), at.index()))) {
                        found.add(chunk);
                        require(
                                restored.snapshots().shares(at.inode(), at.index()),
                                id,
                                "would be written after its restore");
                    }
                });
        chunks.put(id, found);
        if (run.scheduler.chance(70)) {
            host.after(run.scheduler.between(MS, 1_000 * MS), () -> confirm(hold));
        }
    }

    private void confirm(BackupHold hold) {
        stored.add(hold.getId());
        call(
                BackupHoldRequest.newBuilder().setConfirm(hold),
                reply -> {
                    if (reply.getInexact().isEmpty() && !run.isQuiet()) {
                        confirmed = Math.max(confirmed, hold.getId());
                    }
                });
    }

    private void check() {
        Tables tables = run.committed();
        chunks.keySet().removeIf(hold -> !run.seemsHeld(hold));
        chunks.forEach(
                (hold, held) ->
                        require(
                                held.stream().allMatch(chunk -> tables.chunk(chunk) != null),
                                hold,
                                "has lost a chunk, and the nodes do not know"));
        require(
                confirmed == 0 || stored.tailSet(confirmed).stream().anyMatch(run::seemsHeld),
                confirmed,
                "is released, and no later backup is stored");
    }

    private void require(boolean holds, long hold, String otherwise) {
        run.checker.require(
                holds, FailoverPromise.BACKUPS_ARE_EXACT, () -> "hold " + hold + " " + otherwise);
    }

    private void call(BackupHoldRequest.Builder request, Consumer<BackupHoldReply> onReply) {
        link.call(
                RpcMethod.BACKUP_HOLD,
                request.build(),
                BackupHoldReply.class,
                run.options.callTimeoutMs(),
                onReply,
                _ -> {});
    }
}
