package org.keelfs.metadata.mirror;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.tables.MemoryKeys;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.model.InodeId;
import org.keelfs.report.MirrorReport;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorSettings;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.MirrorProto.MirrorWish;

/** Two sites, a mirror process whose calls may arrive late, and administrators, at random. */
@Tag("extended")
final class MirrorTransactionTest {
    private static final int SEEDS = 300;
    private static final int STEPS = 150;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void plannedSwitchesLoseNothingAndAllSwitchesEndWithOneSource(boolean forces) {
        int switches = 0;
        for (int seed = 1; seed <= SEEDS; seed++) {
            var sites = new TwoSites(new Random(seed), forces);
            assertDoesNotThrow(sites::play, "seed " + seed);
            switches += sites.home.state().getGeneration() > 0 ? 1 : 0;
        }
        assertTrue(switches > SEEDS / 2, switches + " seeds had a switch");
    }

    /** A site's row, and its trees. A tree is the number of the last write that it includes. */
    private static final class ModelSite {
        final Tables tables = new StoredTables(new MemoryKeys());
        final Map<String, Integer> snapshots = new HashMap<>();
        int tree;

        ModelSite() {
            tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
            tables.putVolume(new VolumeRow(1, "v", 1 << 20, 3, new byte[0], InodeId.ROOT));
        }

        MirrorState state() {
            return MirrorRows.of(tables, 1);
        }

        boolean is(MirrorRole role) {
            return state().getRole() == role;
        }

        @CanIgnoreReturnValue
        MirrorState apply(UnaryOperator<MirrorRequest.Builder> action) {
            return new MirrorTransaction(
                            1, action.apply(MirrorRequest.newBuilder()).build(), "host", 1)
                    .apply(tables);
        }

        void snapshot(String name) {
            snapshots.put(name, tree);
            int number = tables.snapshots().drawNumbers(1, 1);
            tables.snapshots().add(new SnapshotRow(1, number, name, 1, false, false, new byte[0]));
        }
    }

    /** The steps of the process are those of {@code MirrorAgent} and {@code MirrorRounds}. */
    private static final class TwoSites {
        private static final MirrorRequest.Nothing NOTHING =
                MirrorRequest.Nothing.getDefaultInstance();

        final ModelSite home = new ModelSite();
        final ModelSite away = new ModelSite();
        private final List<Runnable> late = new ArrayList<>();
        private final Random random;
        private final boolean forces;
        private int lastWrite;
        private int rounds;
        private long runner = 1;
        private boolean isCalm;

        TwoSites(Random random, boolean forces) {
            this.random = random;
            this.forces = forces;
            var start = MirrorRequest.Start.newBuilder().setAccount("mirror-1");
            away.apply(request -> request.setStart(start));
            home.apply(
                    request ->
                            request.setStart(
                                    start.setPair(1)
                                            .setSettings(MirrorSettings.getDefaultInstance())));
        }

        void play() {
            for (int i = 0; i < STEPS; i++) {
                mayFail(this::step);
            }
            isCalm = true;
            late.forEach(TwoSites::mayFail);
            for (int i = 0; i < 6; i++) {
                mayFail(this::step);
                List.of(home, away)
                        .forEach(
                                site ->
                                        mayFail(
                                                () ->
                                                        site.apply(
                                                                request ->
                                                                        request.setDemote(
                                                                                NOTHING))));
            }
            assertEquals(
                    Set.of(MirrorRole.MIRROR_SOURCE, MirrorRole.MIRROR_COPY),
                    new HashSet<>(List.of(home.state().getRole(), away.state().getRole())));
            assertEquals(home.tree, away.tree);
        }

        private static void mayFail(Runnable action) {
            try {
                action.run();
            } catch (FsException _) {
                // A refusal or a timeout changes nothing.
            }
        }

        private void disturb() {
            ModelSite site = random.nextBoolean() ? home : away;
            switch (random.nextInt(12)) {
                case 0, 1, 2 ->
                        site.tree = site.is(MirrorRole.MIRROR_SOURCE) ? ++lastWrite : site.tree;
                case 3, 4 -> site.apply(request -> request.setWish(MirrorWish.WISH_PROMOTE));
                case 5 -> site.apply(request -> request.setWish(MirrorWish.WISH_NONE));
                case 6 -> site.apply(request -> request.setDemote(NOTHING));
                case 7 -> {
                    if (!late.isEmpty()) {
                        late.remove(random.nextInt(late.size())).run();
                    }
                }
                case 8 -> {
                    if (random.nextInt(8) == 0) {
                        restore(site, !forces || random.nextBoolean());
                    }
                }
                default -> runner += random.nextInt(60) == 0 ? 1 : 0;
            }
        }

        private static void restore(ModelSite site, boolean rehearses) {
            MirrorState begun =
                    site.apply(
                            request ->
                                    request.setForce(
                                            MirrorRequest.Restore.newBuilder()
                                                    .setRehearses(rehearses)));
            if (site.is(MirrorRole.MIRROR_RESTORING)) {
                site.tree = site.snapshots.get(begun.getBase());
                site.apply(request -> request.setRestored(turns(begun, begun)));
            }
        }

        @CanIgnoreReturnValue
        private MirrorState call(ModelSite site, UnaryOperator<MirrorRequest.Builder> action) {
            while (!isCalm && random.nextBoolean()) {
                mayFail(this::disturb);
                check();
            }
            if (!isCalm && random.nextInt(12) == 0) {
                late.add(() -> site.apply(action));
                throw new FsException(Errno.ETIMEDOUT, "late");
            }
            MirrorState state = site.apply(action);
            check();
            return state;
        }

        private void check() {
            if (!forces) {
                assertFalse(
                        home.is(MirrorRole.MIRROR_SOURCE) && away.is(MirrorRole.MIRROR_SOURCE),
                        "two sources");
                for (ModelSite site : List.of(home, away)) {
                    assertTrue(
                            !site.is(MirrorRole.MIRROR_SOURCE) || site.tree == lastWrite,
                            "a lost write");
                }
            }
        }

        private static MirrorRequest.InTurn.Builder turns(MirrorState own, MirrorState copy) {
            return MirrorRequest.InTurn.newBuilder()
                    .setTurn(own.getTurn())
                    .setCopyTurn(copy.getTurn());
        }

        private void step() {
            var report = MirrorRequest.Report.newBuilder().setRunner(runner).setPair(1);
            MirrorState here = call(home, request -> request.setReport(report));
            MirrorState there = call(away, request -> request.setReport(report));
            if (here.getGeneration() != there.getGeneration()) {
                boolean isHomeNewer = here.getGeneration() > there.getGeneration();
                MirrorState newer = isHomeNewer ? here : there;
                var follow =
                        MirrorRequest.Follow.newBuilder()
                                .setGeneration(newer.getGeneration())
                                .setBase(newer.getBase());
                call(isHomeNewer ? away : home, request -> request.setFollow(follow));
            } else if (here.getGeneration() % 2 == 0) {
                act(home, here, away, there);
            } else {
                act(away, there, home, here);
            }
        }

        private void act(ModelSite from, MirrorState source, ModelSite to, MirrorState copy) {
            boolean switches = copy.getWish() == MirrorWish.WISH_PROMOTE;
            if (source.getRole() == MirrorRole.MIRROR_FROZEN && !switches) {
                call(from, request -> request.setThaw(turns(source, copy)));
            } else if (MirrorRows.isOriginal(source) && copy.getRole() == MirrorRole.MIRROR_COPY) {
                if (switches) {
                    call(from, request -> request.setFreeze(turns(source, copy)));
                }
                round(from, source, to, copy);
                if (switches) {
                    call(to, request -> request.setPromote(turns(copy, copy)));
                }
            }
        }

        private void round(ModelSite from, MirrorState source, ModelSite to, MirrorState copy) {
            // A session of an earlier turn has been evicted.
            FsException.require(to.state().getTurn() == copy.getTurn(), Errno.EACCES, "evicted");
            String name = MirrorReport.SNAPSHOT_PREFIX + ++rounds;
            from.snapshot(name);
            to.tree = from.tree;
            to.snapshot(name);
            call(
                    to,
                    request ->
                            request.setCommit(
                                    MirrorRequest.Base.newBuilder()
                                            .setName(name)
                                            .setTurn(copy.getTurn())));
            call(
                    from,
                    request ->
                            request.setSettle(
                                    MirrorRequest.Base.newBuilder()
                                            .setName(name)
                                            .setTurn(source.getTurn())));
        }
    }
}
