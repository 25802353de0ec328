package org.keelfs.metadata.fsck;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;

/**
 * Requests repairs of bad replicas from the healer, and verifies the result. Confined to one
 * thread.
 */
final class ReplicaHealer {
    /** Chunks that are healed at a time. */
    private static final int HEALED_MAX = 8;

    /** Number of consecutive rounds without improvement after which the repair is abandoned. */
    private static final int IDLE_ROUNDS_MAX = 3;

    private final Fsck.Parts parts;
    private final ReplicaCheck check;
    private final ReplicaRepair repair;
    private final TableCheck.Steps steps;

    /** The result of the last attempt to heal each chunk. */
    private final Map<ChunkId, String> notes = new HashMap<>();

    ReplicaHealer(
            Fsck.Parts parts, ReplicaCheck check, ReplicaRepair repair, TableCheck.Steps steps) {
        this.parts = parts;
        this.check = check;
        this.repair = repair;
        this.steps = steps;
    }

    /**
     * Repairs the chunks, and returns the verdicts that remain. The background healer may repair
     * the same chunks concurrently.
     */
    List<Verdict> heal(List<Verdict> found) throws InterruptedException {
        List<Verdict> left = found;
        int idle = 0;
        while (idle < IDLE_ROUNDS_MAX && left.stream().anyMatch(repair::isPossible)) {
            steps.begin("repair of replicas", left.size());
            for (int at = 0; at < left.size(); at += HEALED_MAX) {
                List<Verdict> next = left.subList(at, Math.min(at + HEALED_MAX, left.size()));
                healAtOnce(next.stream().filter(repair::isPossible).toList());
                steps.onRows(next.size());
            }
            List<Verdict> now = check.confirm(left);
            idle = now.size() < left.size() ? 0 : idle + 1;
            left = now;
        }
        return left;
    }

    /** The result of the repair, or empty. */
    String note(Verdict verdict) {
        return notes.getOrDefault(verdict.row().id(), "");
    }

    private void healAtOnce(List<Verdict> verdicts) {
        List<CompletableFuture<Long>> repairs = verdicts.stream().map(this::heal).toList();
        for (int i = 0; i < repairs.size(); i++) {
            Verdict verdict = verdicts.get(i);
            String note = "";
            if (verdict.kind() == Kind.UNUSABLE) {
                note =
                        verdict.isProven()
                                ? "opened from a replica that is current"
                                : "opened from what was left: the file may be older";
            }
            try {
                CheckWaits.await(repairs.get(i));
            } catch (CompletionException e) {
                note = "not repaired: " + Futures.cause(e).getMessage();
            }
            notes.put(verdict.row().id(), note);
        }
    }

    private CompletableFuture<Long> heal(Verdict verdict) {
        NodeTable nodes = parts.nodes();
        var lagging = ReplicaRepair.lagging(verdict, !notes.containsKey(verdict.row().id()));
        return CompletableFuture.supplyAsync(
                        () -> {
                            long nowNs = parts.clock().nanoTime();
                            return ReplicaRepair.plan(
                                    verdict,
                                    nodes.placement().allNodes(nowNs),
                                    nodes.placement().candidates(nowNs));
                        },
                        parts.executor())
                .thenComposeAsync(
                        reseal -> parts.healer().heal(verdict.row(), reseal, lagging),
                        parts.executor());
    }
}
