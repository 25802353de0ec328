package org.keelfs.it.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.metadata.layout.rules.RequestedChunk;
import org.keelfs.metadata.layout.rules.RequestedChunk.Use;
import org.keelfs.model.NodeId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.Membership;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/**
 * Holds a {@link SimClient}'s view of its chunk. It opens the chunk as client.quorum does, by
 * requesting the layout and sealing the chunk if it is not OPEN yet.
 */
final class SimOpener {
    private static final long ASK_AGAIN_NS = 8_000;

    private final SimClient client;
    private final SimCluster cluster;
    private @Nullable SimLayout layout;

    /** The layout that came with the current lease grant and has not been used yet. */
    private @Nullable SimLayout granted;

    private @Nullable ChunkSession chunk;
    private boolean absent;
    private boolean opening;
    private long yieldsBefore;

    /** No epoch that this client knows is greater. */
    private long seenEpoch;

    /** Continues a clone operation once the chunk is OPEN for it. */
    private @Nullable Runnable cloning;

    /** Position of the chunk. Only a snapshot asks for another one than the first. */
    private int index;

    SimOpener(SimClient client) {
        this.client = client;
        this.cluster = client.cluster;
    }

    @Nullable ChunkSession chunk() {
        return chunk;
    }

    /** The erasure-coded chunk (pack) that holds this chunk or underlies it, or 0. */
    long pack() {
        return layout == null ? 0 : layout.pack();
    }

    /** Freezes the chunk and starts a packer, unless the chunk has no replicas. */
    void startPacker(Runnable then) {
        freeze(
                0,
                () -> {
                    if (layout != null && chunk != null) {
                        new SimPacker(client, layout, chunk).start();
                    }
                    forget();
                    then.run();
                });
    }

    boolean isAbsent() {
        return absent;
    }

    /** Whether other files have the chunk too. A writer of this file gets another one. */
    boolean isFrozen() {
        return layout != null && layout.chunk() != null && layout.chunk().isFrozen();
    }

    boolean isOpening() {
        return opening;
    }

    long seenEpoch() {
        return seenEpoch;
    }

    void onEpoch(long epoch) {
        seenEpoch = Math.max(seenEpoch, epoch);
    }

    void onGranted(@Nullable SimLayout withGrant) {
        granted = cluster.rules.layoutOfGrant(granted, withGrant);
    }

    /** The chunk's session is over; the next operation asks for the layout. */
    void forget() {
        chunk = null;
        layout = null;
        absent = false;
        index = 0;
    }

    /** The client has a new session. */
    void restart() {
        forget();
        opening = false;
        cloning = null;
    }

    /** The membership in the capability for a round of this session. */
    Membership membership(@Nullable ChunkSession of) {
        return layout == null
                ? new Membership(true, 0, 0, null)
                : layout.membership(of, of == null || of.equals(chunk));
    }

    /** Whether the chunk must be opened before this operation. */
    boolean isNeeded(SimOperation operation) {
        if (!operation.kind.isExclusive()
                && chunk != null
                && chunk.grant().mode() == Mode.WRITE
                && client.hasYielded(yieldsBefore)) {
            return true;
        }
        if (operation.kind.stores()) {
            return chunk == null || chunk.grant().mode() == Mode.READ;
        }
        return operation.kind == SimOperation.Kind.READ && chunk == null && !absent;
    }

    /** Opens the chunk for the waiting operations. */
    void open() {
        ask(false, client.wantsToStore() ? Use.CHANGE : Use.READ);
    }

    /** Opens the chunk in a fresh epoch. */
    void openAnew() {
        // A packer relies on FREEZE. The server refuses a clone without it.
        boolean freezes = cloning != null && cluster.options.packPercent > 0;
        ask(true, freezes ? Use.FREEZE : client.wantsToStore() ? Use.CHANGE : Use.READ);
    }

    /** Seals a chunk in an epoch without a writer, so that it can be cloned. */
    void freeze(int position, Runnable then) {
        cloning = then;
        forget();
        index = position;
        ask(false, Use.FREEZE);
    }

    private void ask(boolean newEpoch, Use use) {
        opening = true;
        var known = newEpoch && layout != null ? layout.chunk() : null;
        var want =
                new RequestedChunk(
                        cluster.metadata.file(),
                        index,
                        use == Use.CHANGE,
                        String.valueOf(cluster.newValue()).getBytes(US_ASCII),
                        known == null ? 0 : known.epoch(),
                        known != null,
                        use);
        var session = client.session();
        long yieldsAsked = client.yields();
        SimLayout ready = granted;
        granted = null;
        if (ready != null && use == Use.READ && index == 0 && !newEpoch) {
            client.later(
                    1,
                    () -> {
                        if (session.equals(client.session())) {
                            onLayout(want, ready, yieldsAsked);
                        }
                    });
            granted = cluster.rules.layoutOfGrant(ready, null);
            return;
        }
        client.<SimLayout>ask(
                reply -> cluster.metadata.layout(session, want, reply),
                answer ->
                        onLayout(
                                want,
                                answer,
                                cluster.rules.yieldsBefore(yieldsAsked, client.yields())));
    }

    private void onLayout(RequestedChunk want, SimLayout answer, long yields) {
        if (answer.refusal() == Errno.EAGAIN) {
            var session = client.session();
            client.later(
                    ASK_AGAIN_NS,
                    () -> {
                        if (session.equals(client.session())) {
                            ask(false, want.use());
                        }
                    });
            return;
        }
        var row = answer.chunk();
        layout = answer;
        yieldsBefore = yields;
        chunk = null;
        absent = row == null && answer.refusal() == null;
        if (row == null) {
            if (answer.refusal() != null) {
                client.loseLease();
            }
            opened();
            return;
        }
        onEpoch(row.epoch());
        var held = grant(row);
        // The key is this request's own.
        boolean created = Arrays.equals(row.wrappedKey(), want.wrappedKey());
        if (!row.opened()) {
            seal(answer, row);
        } else if (held.mode() == Mode.WRITE && !created && answer.before() == null) {
            ask(true, want.use()); // this client lost what it knew of its epoch
        } else {
            use(held, created, row.replicas().nodes(), answer.before());
            opened();
        }
    }

    private ChunkGrant grant(ChunkRow row) {
        var writes = row.lastWriter() == client.session().value() ? Mode.WRITE : Mode.READ;
        return new ChunkGrant(
                row.id(), row.epoch(), row.replicas(), cluster.whole(), writes, client.session());
    }

    private void use(
            ChunkGrant held, boolean created, List<NodeId> sealed, @Nullable WholeChunk before) {
        chunk =
                cluster.rules.session(
                        new SimRules.SessionParts(
                                held,
                                client.counters(),
                                cluster.options.missedRunsMax,
                                created,
                                sealed,
                                before));
    }

    private void seal(SimLayout of, ChunkRow row) {
        var held = grant(row);
        boolean copy = row.origin() != null;
        var plan = new SealPlan(held, held.set(), of.hint(), cluster.times());
        var session = client.session();
        var _ =
                client.run(
                        copy ? cluster.rules.sealCopy(plan) : cluster.rules.seal(plan),
                        null,
                        outcome -> {
                            if (!session.equals(client.session())) {
                                return;
                            }
                            if (outcome instanceof SealOutcome.Sealed opened) {
                                cluster.metadata.device().onOpened(row.id(), opened.epoch());
                                use(held, false, opened.sealed(), null);
                                report(held);
                            } else {
                                openAnew();
                            }
                        });
    }

    /** The server has to know that the chunk is OPEN before it clones it. */
    private void report(ChunkGrant of) {
        boolean waits = cloning != null;
        client.<Boolean>ask(
                reply -> cluster.metadata.sealed(of.session(), of.chunk(), of.epoch(), reply),
                _ -> {
                    if (waits) {
                        opened();
                    }
                });
        if (!waits) {
            opened();
        }
    }

    private void opened() {
        opening = false;
        var clone = cloning;
        cloning = null;
        if (clone != null) {
            clone.run();
        }
        client.serve();
    }
}
