package org.keelfs.cli.mirror;

import java.io.IOException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.pack.PackRuleSet;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.report.MirrorReport;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.MirrorProto.MirrorPolicy;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorSettings;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The work of a mirror process in one direction and one turn: rounds, a planned switch, and
 * verification. Its sessions stay open between the rounds. Used by one thread at a time, except for
 * {@link #activity}, {@link #endVerification} and {@link #cancel}.
 */
final class MirrorRounds implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MirrorRounds.class);

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd-HHmmss.SSS", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    /**
     * New sessions begin after so many bytes, because each sync and snapshot costs time for every
     * inode that a session has cached.
     */
    private static final long FRESH_BYTES = 8 << 20;

    /** A site, and the turn that this process has there. */
    record SiteTurn(MirrorSite site, long turn) {
        MirrorRequest.InTurn.Builder inTurn() {
            return MirrorRequest.InTurn.newBuilder().setTurn(turn);
        }
    }

    private final SiteTurn from;
    private final SiteTurn to;
    private final MirrorStream stream = new MirrorStream();
    private volatile @Nullable VolumeSession source;
    private volatile @Nullable VolumeSession copy;
    private volatile boolean isSending;

    private volatile @Nullable MirrorVerification verification;

    /** Why the last round has not made the copy younger, or empty. */
    private volatile String unsynced = "";

    /** What the open sessions have carried. */
    private long sentBytes;

    private String lastFailure = "";

    /** A stream has failed twice in the same way, so the cause may be in its snapshot. */
    private boolean isStuck;

    MirrorRounds(SiteTurn from, SiteTurn to) {
        this.from = from;
        this.to = to;
    }

    boolean isFor(SiteTurn sender, SiteTurn receiver) {
        return from.equals(sender) && to.equals(receiver);
    }

    /** What is being done, for the status. Empty if it is nothing of interest. */
    String activity() {
        return isSending
                ? "sending, " + Units.bytes(stream.sentBytes()) + " so far"
                : held().isEmpty() ? unsynced : "verifying";
    }

    boolean isStalled() {
        return isSending && stream.isStalled();
    }

    private VolumeSession source() throws IOException {
        VolumeSession open = source == null ? from.site.open(0) : source;
        source = open;
        return Objects.requireNonNull(open);
    }

    private VolumeSession copy() throws IOException {
        VolumeSession open = copy == null ? to.site.open(to.turn) : copy;
        copy = open;
        return Objects.requireNonNull(open);
    }

    /**
     * Brings the copy up to date.
     *
     * @param always sends a stream even if the source has not changed, which also resets the live
     *     tree of the copy
     */
    void round(boolean always) throws IOException {
        VolumeSnapshots snapshots = source().snapshots();
        ListSnapshotsReply all = snapshots.list(false);
        // The turn is checked after the listing, so no listed snapshot can still become the base.
        var begin = MirrorRequest.Begin.newBuilder().setTurn(to.turn).setHeld(held());
        MirrorState state = to.site.ask(request -> request.setBegin(begin));
        String base = state.getBase();
        var step =
                MirrorRequest.Base.newBuilder()
                        .setName(base)
                        .setCurrentMs(state.getCurrentMs())
                        .setLacks(state.getLacks());
        if (!base.isEmpty()) {
            FsException.require(
                    all.getSnapshotsList().stream().anyMatch(each -> each.getName().equals(base)),
                    Errno.ENOENT,
                    "the source lacks the snapshot "
                            + base
                            + ", so it may be older than the copy, which stays as it is");
            settle(step);
        }
        String begun = base.isEmpty() && !isStuck ? findBegun(all) : null;
        deleteOthers(all, Objects.requireNonNullElse(begun, base));
        long nowMs = System.currentTimeMillis();
        String name =
                Objects.requireNonNullElse(
                        begun,
                        MirrorReport.SNAPSHOT_PREFIX + TIME.format(Instant.ofEpochMilli(nowMs)));
        boolean sends = always || base.isEmpty() || hasChanges(source(), base);
        String warning = sends && begun == null ? snapshots.create(name).getMessage() : "";
        if (sends) {
            send(name, base, state.getSettings());
            var _ = copy().snapshots().create(name);
            step.setName(name);
            sentBytes += stream.sentBytes();
            LOG.info(
                    "{} has {}: {} sent in {} ms",
                    to.site.name(),
                    name,
                    Units.bytes(stream.sentBytes()),
                    System.currentTimeMillis() - nowMs);
        }
        MirrorReply original =
                MirrorSite.ask(
                        from.site.connection(),
                        request ->
                                request.setReadPolicy(MirrorRequest.Nothing.getDefaultInstance()));
        unsynced = original.getMessage().isEmpty() ? warning : original.getMessage();
        // Nobody knows any more whether all mounts had stored their changes for a begun snapshot.
        if (unsynced.isEmpty() && begun == null) {
            step.setCurrentMs(nowMs);
        }
        commit(step, original.getPolicy());
        deleteOthers(all, step.getName());
        if (sends) {
            MirrorStream.importInto(copy(), _ -> {}).forget();
        }
        if (sentBytes > FRESH_BYTES && held().isEmpty()) {
            close();
        }
    }

    private void commit(MirrorRequest.Base.Builder step, MirrorPolicy policy) {
        MirrorState committed =
                to.site.ask(
                        request ->
                                request.setCommit(
                                        step.setTurn(to.turn).setPolicy(policy).setHeld(held())));
        settle(step.clearPolicy().setLacks(committed.getLacks()));
    }

    private @Nullable String findBegun(ListSnapshotsReply all) throws IOException {
        for (SnapshotValue each : own(all)) {
            if (MirrorStream.hasBegun(source(), copy(), each.getName())) {
                return each.getName();
            }
        }
        return null;
    }

    private static List<SnapshotValue> own(ListSnapshotsReply all) {
        return all.getSnapshotsList().stream()
                .filter(
                        each ->
                                each.getName().startsWith(MirrorReport.SNAPSHOT_PREFIX)
                                        && !each.getDeleting())
                .toList();
    }

    private void send(String name, String base, MirrorSettings settings) throws IOException {
        isSending = true;
        try {
            stream.send(source(), copy(), name, base, settings);
            PackRuleSet rules = PackRuleSet.read(source());
            if (!rules.equals(PackRuleSet.read(copy()))) {
                rules.write(copy());
            }
        } catch (RuntimeException e) {
            isStuck = MirrorAgent.describe(e).equals(lastFailure);
            lastFailure = MirrorAgent.describe(e);
            throw e;
        } finally {
            isSending = false;
        }
    }

    private void settle(MirrorRequest.Base.Builder base) {
        from.site.ask(request -> request.setSettle(base.setTurn(from.turn)));
    }

    private void deleteOthers(ListSnapshotsReply all, String base) throws IOException {
        for (SnapshotValue each : own(all)) {
            if (!each.getName().equals(base) && !each.getName().equals(held())) {
                source().snapshots().delete(each);
            }
        }
    }

    /**
     * Whether the live tree differs from a snapshot, after all mounts have stored their changes.
     */
    static boolean hasChanges(VolumeSession session, String snapshot) {
        int number = VolumeSnapshots.named(session.snapshots().list(false), snapshot).getNumber();
        try {
            session.snapshots()
                    .diff(
                            number,
                            0,
                            _ -> {
                                throw new CancellationException();
                            });
            return false;
        } catch (CancellationException _) {
            return true;
        }
    }

    /** Makes the copy the source. The first round keeps the time short in which both only read. */
    void handOver() throws IOException {
        round(false);
        from.site.ask(request -> request.setFreeze(from.inTurn().setCopyTurn(to.turn)));
        round(true);
        close();
        to.site.ask(request -> request.setPromote(to.inTurn()));
    }

    /**
     * Begins to compare the base at both sites, beside the next rounds. Does nothing while an
     * earlier comparison runs.
     *
     * @param onEnd receives the first difference or failure, or an empty string
     */
    void beginVerification(Consumer<String> onEnd) throws IOException {
        if (held().isEmpty()) {
            MirrorState state = MirrorSite.read(to.site.connection()).getState();
            verification = new MirrorVerification(source(), copy(), state, onEnd);
        }
    }

    void endVerification() {
        if (verification instanceof MirrorVerification running) {
            running.cancel();
        }
    }

    /** The snapshot that is being verified, or an empty string. */
    private String held() {
        return verification instanceof MirrorVerification last ? last.held() : "";
    }

    static List<EntryPath> excluded(MirrorSettings settings) {
        return settings.getExcludedList().stream()
                .map(path -> EntryPath.of(VolumeFiles.components(path)))
                .toList();
    }

    /** Ends both sessions at once, so that the calls in them fail. */
    void cancel() {
        Stream.of(copy, source).filter(Objects::nonNull).forEach(open -> open.stack().abandon());
    }

    /** Closes the sessions. A round that has succeeded has saved everything. */
    @Override
    public void close() {
        cancel();
        Stream.of(copy, source).filter(Objects::nonNull).forEach(open -> open.stack().close());
        copy = null;
        source = null;
        sentBytes = 0;
    }
}
