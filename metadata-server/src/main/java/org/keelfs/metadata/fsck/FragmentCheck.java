package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.Pages;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.PackRow;

/**
 * Compares the fragments on the nodes with the rows of their erasure-coded chunks (packs), and has
 * bad ones rebuilt. A fragment never changes, so a single check is enough. Confined to the check's
 * thread.
 */
final class FragmentCheck {
    /** Attempts for a pack that the healer is already rebuilding. They last a minute in total. */
    private static final int ATTEMPTS = 120;

    private static final long PAUSE_MS = 500;

    /** Packs that are hashed between two reports of the progress. */
    private static final int HASHED_PACKS_MAX = 8;

    private final Fsck.Parts parts;
    private final TableCheck.Steps steps;
    private final FragmentQuery query;
    private final FragmentQuery.Depth depth;

    /**
     * @param deep whether the nodes read and hash each fragment
     */
    FragmentCheck(Fsck.Parts parts, TableCheck.Steps steps, boolean deep) {
        this.parts = parts;
        this.steps = steps;
        this.query = new FragmentQuery(parts, steps, new TreeSet<>());
        this.depth = deep ? FragmentQuery.Depth.HASHES : FragmentQuery.Depth.INDEX;
    }

    /** Returns the packs with bad fragments. The healer and the status learn of these fragments. */
    ListedFindings<PackVerdict> run() throws InterruptedException {
        steps.begin(
                "fragments",
                parts.log().<Long>readCommitted(tables -> tables.packs().totals().packs()));
        var found = new ListedFindings<PackVerdict>(PackVerdict::isRepairable);
        int page =
                depth == FragmentQuery.Depth.HASHES ? HASHED_PACKS_MAX : FragmentQuery.CHUNKS_MAX;
        for (List<PackRow> packs :
                Pages.of(
                        0L,
                        last ->
                                parts.log()
                                        .readCommitted(
                                                tables -> tables.packs().packsAfter(last, page)),
                        PackRow::id)) {
            look(packs).forEach(found::add);
            steps.onRows(packs.size());
        }
        return found;
    }

    /**
     * Checks packs and returns the bad ones. A pack whose fragments moved during the check is
     * checked again, and a deleted pack is not reported.
     */
    private List<PackVerdict> look(List<PackRow> packs) throws InterruptedException {
        var facts = query.inspect(PackVerdict.fragmentsOf(packs), depth);
        List<PackVerdict> bad = new ArrayList<>();
        for (PackRow pack : packs) {
            PackVerdict verdict = PackVerdict.of(pack, facts);
            PackRow now = verdict.isGood() ? null : row(pack.id());
            if (now != null && haveSameFragments(now, pack)) {
                bad.add(verdict);
                markBad(verdict);
            } else if (now != null) {
                bad.addAll(look(List.of(now)));
            }
        }
        return bad;
    }

    private static boolean haveSameFragments(PackRow one, PackRow other) {
        return PackVerdict.fragmentsOf(List.of(one))
                .equals(PackVerdict.fragmentsOf(List.of(other)));
    }

    private @Nullable PackRow row(long id) {
        var _ = CheckWaits.await(parts.log().syncRead());
        return parts.log().readCommitted(tables -> tables.packs().pack(id));
    }

    /**
     * Reports bad fragments to the healer, except during a restore, because a restored row may
     * refer to a fragment's old location.
     */
    private void markBad(PackVerdict verdict) {
        if (!parts.log().readCommitted(Restores::isPending)) {
            parts.executor()
                    .execute(
                            () ->
                                    verdict.bad()
                                            .forEach(
                                                    i ->
                                                            parts.healer()
                                                                    .packs()
                                                                    .markBad(
                                                                            verdict.pack()
                                                                                    .fragments()
                                                                                    .get(i)
                                                                                    .id())));
        }
    }

    /** Rebuilds the bad fragments of a pack. Returns why one is still bad, or an empty text. */
    String repair(PackVerdict verdict) throws InterruptedException {
        String note = "";
        for (int index : verdict.bad()) {
            String failure = rebuild(verdict.pack(), index);
            note = failure.isEmpty() ? note : "not repaired: " + failure;
        }
        return note;
    }

    private String rebuild(PackRow pack, int index) throws InterruptedException {
        ChunkId bad = pack.fragments().get(index).id();
        for (int attempt = 1; ; attempt++) {
            steps.onRows(0);
            try {
                var _ =
                        CheckWaits.await(
                                CompletableFuture.completedFuture(bad)
                                        .thenComposeAsync(
                                                id ->
                                                        parts.log()
                                                                                .read(
                                                                                        tables ->
                                                                                                tables.packs()
                                                                                                        .packOf(
                                                                                                                id))
                                                                        == null
                                                                ? parts.log().syncRead()
                                                                : parts.healer()
                                                                        .packs()
                                                                        .rebuild(pack.id(), index),
                                                parts.executor()));
                return "";
            } catch (CompletionException e) {
                Throwable cause = Futures.cause(e);
                if (attempt == ATTEMPTS
                        || !(cause instanceof FsException refused
                                && refused.errno() == Errno.EAGAIN)) {
                    return String.valueOf(cause.getMessage());
                }
            }
            CheckWaits.pause(Duration.ofMillis(PAUSE_MS));
        }
    }
}
