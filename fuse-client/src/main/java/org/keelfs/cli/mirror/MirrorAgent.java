package org.keelfs.cli.mirror;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.Units;
import org.keelfs.rpc.RpcException;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.MirrorProto.MirrorWish;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The loop of a mirror process. It reports to both sites, reads their states, and takes the one
 * step that these call for. Long steps run on another thread, so that the reports go on. It keeps
 * nothing that a successor would need. Used by one thread.
 */
final class MirrorAgent {
    private static final Logger LOG = LoggerFactory.getLogger(MirrorAgent.class);

    /** Time between two reports, which is also how long an administrator's wish waits. */
    private static final Duration REPORT = Duration.ofMillis(500);

    /** How long a wish waits for a site whose calls fail. */
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /** The limit of the protocol, at three bytes for each character. */
    private static final int LINE_CHARS_MAX = 200;

    private interface LongStep {
        void run(MirrorRounds rounds) throws IOException;
    }

    /** A site with its state in the last reply. */
    private record SeenSite(MirrorSite site, MirrorState state) {
        MirrorRounds.SiteTurn turn() {
            return new MirrorRounds.SiteTurn(site, state.getTurn());
        }

        boolean is(MirrorRole role) {
            return state.getRole() == role;
        }

        /** Ends the site's wish, if it has one. An empty text means success. */
        void answer(String failure) {
            if (state.getWish() == MirrorWish.WISH_NONE) {
                return;
            }
            var verdict =
                    MirrorRequest.Verdict.newBuilder()
                            .setTurn(state.getTurn())
                            .setWish(state.getWish())
                            .setFailure(shortened(failure));
            try {
                site.ask(request -> request.setAnswer(verdict));
            } catch (FsException | RpcException e) {
                LOG.debug("The wish stays, and is carried out again", e);
            }
        }
    }

    private final MirrorFiles files;
    private final long runner = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
    private volatile @Nullable MirrorRounds rounds;
    private @Nullable Thread worker;
    private long dueNs = System.nanoTime();

    /** When both sites last answered all calls of a step. */
    private long answeredNs = System.nanoTime();

    /** Why the last long step has failed, or empty. */
    private volatile String failure = "";

    /** Why no step can be taken, or empty. */
    private String obstacle = "";

    /** The turn of a frozen site in which it was found to have unsent changes. */
    private long unsentInTurn;

    MirrorAgent(MirrorFiles files) {
        this.files = files;
    }

    /** Runs until the mirror is removed at this site. */
    void run() throws IOException {
        try (MirrorSite here = MirrorSite.connect(files.here());
                MirrorSite there = MirrorSite.connect(files.there())) {
            while (step(here, there)) {
                Poll.pause(REPORT);
            }
        } finally {
            stopWork();
        }
    }

    /** Returns false if the mirror no longer exists. */
    private boolean step(MirrorSite here, MirrorSite there) {
        MirrorSite asked = here;
        SeenSite home = null;
        try {
            MirrorState known = MirrorSite.read(here.connection()).getState();
            home = report(here, known, there);
            if (home.state.getRunner() != runner) {
                stopWork();
                answeredNs = System.nanoTime();
                meet("another process runs this mirror, or a promotion is unfinished");
                return true;
            }
            asked = there;
            SeenSite away = report(there, known, here);
            meet(act(home, away));
            answeredNs = System.nanoTime();
            if (!obstacle.isEmpty() && (worker == null || !worker.isAlive())) {
                home.answer(obstacle);
                away.answer(obstacle);
            }
        } catch (FsException | RpcException | CliException | IOException e) {
            boolean isGone =
                    (e instanceof FsException refusal && refusal.errno() == Errno.ENOENT)
                            || (e instanceof RpcException failed && failed.isRevocation());
            if (isGone && asked.equals(here)) {
                LOG.info("The mirror was removed, or its certificate revoked");
                return false;
            }
            meet(
                    asked.name()
                            + (isGone
                                    ? " has no mirror any more: `keelfs mirror remove` ends it here too"
                                    : ": " + describe(e)));
            if (home != null && (isGone || !(e instanceof RpcException))) {
                home.answer(obstacle);
            } else if (home != null && System.nanoTime() - answeredNs > PATIENCE.toNanos()) {
                home.answer(
                        "%s has not answered for %s%s"
                                .formatted(
                                        asked.name(),
                                        Units.time(PATIENCE),
                                        home.state.getWish() == MirrorWish.WISH_PROMOTE
                                                ? ": try again, or if the source is lost, add --force"
                                                : ""));
            }
        }
        return true;
    }

    private void meet(String why) {
        if (!why.isEmpty() && !why.equals(obstacle)) {
            LOG.warn("{}", why);
        }
        obstacle = why;
    }

    private SeenSite report(MirrorSite site, MirrorState home, MirrorSite peer) {
        String doing = rounds instanceof MirrorRounds work ? work.activity() : "";
        String failed = failure.isEmpty() ? "" : "the last round failed: " + failure;
        String activity =
                obstacle.isEmpty()
                        ? Stream.of(doing, failed)
                                .filter(text -> !text.isEmpty())
                                .collect(Collectors.joining("; "))
                        : obstacle;
        var report =
                MirrorRequest.Report.newBuilder()
                        .setRunner(runner)
                        .setPair(home.getPair())
                        .setSettings(home.getSettings())
                        .setPeer(peer.name())
                        .setActivity(shortened(activity));
        return new SeenSite(site, site.ask(request -> request.setReport(report)));
    }

    /** Takes or begins the next step. Returns what prevents all steps, or an empty string. */
    private String act(SeenSite home, SeenSite away) throws IOException {
        if (home.state.getGeneration() != away.state.getGeneration()) {
            stopWork();
            boolean isHomeNewer = home.state.getGeneration() > away.state.getGeneration();
            MirrorState newer = (isHomeNewer ? home : away).state;
            var follow =
                    MirrorRequest.Follow.newBuilder()
                            .setGeneration(newer.getGeneration())
                            .setBase(newer.getBase());
            (isHomeNewer ? away : home).site.ask(request -> request.setFollow(follow));
            return "";
        }
        // The invited site has begun the odd generations.
        boolean sendsHome = home.state.getGeneration() % 2 == 0;
        SeenSite source = sendsHome ? home : away;
        SeenSite copy = sendsHome ? away : home;
        // Each change of the copy's role or runner begins a new turn.
        if (rounds instanceof MirrorRounds work && !work.isFor(source.turn(), copy.turn())) {
            stopWork();
        }
        if (rounds instanceof MirrorRounds work
                && home.state.getWish() != MirrorWish.WISH_VERIFY
                && away.state.getWish() != MirrorWish.WISH_VERIFY) {
            work.endVerification();
        }
        if (away.state.getRunner() != runner) {
            return away.is(MirrorRole.MIRROR_RESTORING)
                    ? ""
                    : away.site.name() + " still waits for another mirror process";
        }
        if (!source.is(MirrorRole.MIRROR_SOURCE) && !source.is(MirrorRole.MIRROR_FROZEN)) {
            return "neither site is the source: `keelfs mirror promote --force` makes one of them that";
        }
        if (worker != null && worker.isAlive()) {
            return rounds instanceof MirrorRounds work && work.isStalled()
                    ? troubleOf(copy.site, source.site)
                    : "";
        }
        if (source.is(MirrorRole.MIRROR_FROZEN)
                && copy.state.getWish() != MirrorWish.WISH_PROMOTE) {
            source.site.ask(
                    request ->
                            request.setThaw(
                                    source.turn().inTurn().setCopyTurn(copy.state.getTurn())));
        } else if (copy.is(MirrorRole.MIRROR_FROZEN)) {
            return demoteIfUnchanged(copy);
        } else if (copy.is(MirrorRole.MIRROR_COPY)) {
            beginWork(source, copy);
        }
        return copy.is(MirrorRole.MIRROR_REHEARSAL) ? "the copy is in a rehearsal" : "";
    }

    /** Sessions wait through an outage, so only the status of a cluster has its cause. */
    private static String troubleOf(MirrorSite... sites) {
        for (MirrorSite site : sites) {
            List<String> problems = new ClusterHealth(site.status()).attention();
            if (!problems.isEmpty()) {
                return "the round waits, and " + site.name() + " reports: " + problems.getFirst();
            }
        }
        return "";
    }

    /** A former source becomes the copy by itself only if that discards nothing. */
    private String demoteIfUnchanged(SeenSite former) throws IOException {
        if (unsentInTurn != former.state.getTurn() && !former.state.getBase().isEmpty()) {
            try (VolumeSession session = former.site.openForCommand(0)) {
                if (MirrorRounds.hasChanges(session, former.state.getBase())) {
                    unsentInTurn = former.state.getTurn();
                }
            }
            if (unsentInTurn != former.state.getTurn()) {
                former.site.ask(
                        request -> request.setDemote(MirrorRequest.Nothing.getDefaultInstance()));
                return "";
            }
        }
        return former.site.name()
                + " has changes that it never sent, and waits for `keelfs mirror demote`";
    }

    private void beginWork(SeenSite source, SeenSite copy) throws IOException {
        MirrorRounds work = rounds;
        if (work == null) {
            work = new MirrorRounds(source.turn(), copy.turn());
            rounds = work;
            dueNs = System.nanoTime();
        }
        MirrorRounds current = work;
        if (copy.state.getWish() == MirrorWish.WISH_PROMOTE) {
            start(
                    () -> {
                        String outcome = attempt(current, MirrorRounds::handOver);
                        if (!outcome.isEmpty()) {
                            copy.answer(outcome);
                        }
                    });
            return;
        }
        // No round is running, so the base stays until the next one knows that it is held.
        SeenSite wisher = copy.state.getWish() == MirrorWish.WISH_VERIFY ? copy : source;
        if (wisher.state.getWish() == MirrorWish.WISH_VERIFY) {
            work.beginVerification(wisher::answer);
        }
        if (System.nanoTime() - dueNs >= 0) {
            dueNs = System.nanoTime() + source.state.getSettings().getEveryMs() * 1_000_000;
            start(() -> failure = attempt(current, each -> each.round(false)));
        }
    }

    private void start(Runnable task) {
        worker = Thread.ofPlatform().daemon().name("keelfs-mirror").start(task);
    }

    /** Returns why a step has failed, or an empty string. */
    private String attempt(MirrorRounds work, LongStep step) {
        try {
            step.run(work);
            return "";
        } catch (IOException | RuntimeException e) {
            String why = describe(e);
            if (!why.equals(failure)) {
                LOG.warn("{}", why);
            }
            LOG.debug("A step of the mirror has failed", e);
            work.close();
            return why;
        }
    }

    /** Ends the sessions at once. May be called from any thread. */
    void cancel() {
        if (rounds instanceof MirrorRounds work) {
            work.cancel();
        }
    }

    private void stopWork() {
        if (rounds instanceof MirrorRounds work) {
            while (worker instanceof Thread running && running.isAlive()) {
                running.interrupt();
                work.cancel();
                Poll.pause(Poll.INTERVAL);
            }
            work.close();
            rounds = null;
            failure = "";
        }
    }

    static String describe(Throwable failure) {
        Throwable cause = Futures.cause(failure);
        String text = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
        return cause instanceof FsException e
                        && e.errno() == Errno.ENOSPC
                        && !text.contains("space")
                ? "no space is left (" + text + ")"
                : text;
    }

    private static String shortened(String line) {
        return line.substring(0, Math.min(line.length(), LINE_CHARS_MAX));
    }
}
