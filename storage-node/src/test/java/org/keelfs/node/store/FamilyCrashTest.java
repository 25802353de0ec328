package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.model.SectorRun;
import org.keelfs.node.index.ChunkIndex;

/**
 * Random copies, writes, deletions, healing, compaction and crashes of a real store, against a
 * model.
 */
@Timeout(120)
class FamilyCrashTest {
    /** Each broken variant fails with a third of the seeds, or more. */
    private static final int SEEDS_MAX = 60;

    private static final int CHUNKS_MAX = 12;

    /** With the maintenance thread, which races with the test. */
    private static final StoreOptions RACING =
            new StoreOptions(FamilyStore.SEGMENT_BYTES, 4 << 20, 400 << 10, 30, 1 << 20, 1);

    @TempDir Path directory;

    /** The store as it is, or broken on purpose. */
    enum SharingVariant {
        RIGHT,
        COMPACTION_IGNORES_THE_FAMILY,
        MOVE_IGNORES_THE_FAMILY,
        SHARE_NAMES_ONLY_ITS_ORIGIN
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4})
    @Tag("extended")
    void noByteIsLostAndAllSpaceComesBack(int seed) throws Exception {
        new CrashRun(seed, SharingVariant.RIGHT, FamilyStore.BY_HAND).run();
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 6})
    void theSameBesideTheMaintenanceThread(int seed) throws Exception {
        new CrashRun(seed, SharingVariant.RIGHT, RACING).run();
    }

    @ParameterizedTest
    @CsvSource({
        "COMPACTION_IGNORES_THE_FAMILY, lost",
        "MOVE_IGNORES_THE_FAMILY, unshared",
        "SHARE_NAMES_ONLY_ITS_ORIGIN, lost"
    })
    void aBrokenVariantIsCaught(SharingVariant variant, String finding) {
        var failure =
                assertThrows(
                        AssertionError.class,
                        () -> {
                            for (int seed = 0; seed < SEEDS_MAX; seed++) {
                                new CrashRun(seed, variant, FamilyStore.BY_HAND).run();
                            }
                        });
        assertTrue(failure.getMessage().startsWith(finding), failure.getMessage());
    }

    /** The lives of one store. */
    private final class CrashRun {
        private final Random random;
        private final Path indexDirectory;
        private final SharingVariant variant;
        private final StoreOptions options;
        private final List<FamilyStore.ChunkImage> history = new ArrayList<>();
        private final Map<Long, Long> origins = new HashMap<>();
        private MemoryFiles files = new MemoryFiles();
        private long counter;
        private LogRecord lastMove;

        CrashRun(int seed, SharingVariant variant, StoreOptions options) {
            this.random = new Random(seed);
            this.indexDirectory = directory.resolve("index" + seed);
            this.variant = variant;
            this.options = options;
        }

        void run() throws Exception {
            int durable = 0;
            for (int life = 0; life < 5; life++) {
                var now = new FamilyStore(files, indexDirectory, options, history, this::broken);
                try {
                    assertTrue(
                            history.size() >= durable && !now.store.identity().logDamaged(),
                            "lost: records");
                    int _ = now.check();
                    for (int i = 30 + random.nextInt(60); i > 0; i--) {
                        step(now);
                    }
                    now.sync();
                    durable = history.size();
                    // The checkpoint at the crash stops at the first entry with one of these
                    // records.
                    for (int i = random.nextInt(3); i >= 0; i--) {
                        write(now, ++counter);
                    }
                } finally {
                    crash(now);
                }
            }
            try (var last =
                    new FamilyStore(files, indexDirectory, options, history, this::broken)) {
                int _ = last.check();
                dropAll(last);
            }
        }

        private void crash(FamilyStore now) {
            files = random.nextBoolean() ? files.crash(random) : files.kill();
            try {
                now.close();
            } catch (StoreFailedException | IOException _) {
                // Its disk is gone: that is the crash.
            }
        }

        private void step(FamilyStore now) throws Exception {
            var chunks = List.copyOf(now.chunks.keySet());
            if (chunks.size() < 3) {
                write(now, ++counter);
                return;
            }
            long chunk = chunks.get(random.nextInt(chunks.size()));
            switch (chunks.size() >= CHUNKS_MAX ? 0 : random.nextInt(20)) {
                case 0, 1, 2 -> now.drop(chunk, random.nextInt(4) == 0);
                case 3, 4, 5, 6 -> {
                    origins.put(++counter, chunk);
                    now.share(chunk, counter);
                }
                case 7, 8 -> heal(now, now.chunks.get(chunk));
                case 9 -> now.sync();
                case 10 -> maintain(now);
                case 11 ->
                        now.write(++counter, new SectorRun(0, FamilyStore.SECTORS), counter, false);
                default -> write(now, chunk);
            }
        }

        private void write(FamilyStore now, long chunk) {
            int first = random.nextInt(FamilyStore.SECTORS);
            now.write(
                    chunk,
                    new SectorRun(first, 1 + random.nextInt(FamilyStore.SECTORS - first)),
                    ++counter,
                    random.nextInt(8) == 0);
        }

        /**
         * A relative arrives. A malicious client may have given one of its sectors other bytes
         * under the same timestamp.
         */
        private void heal(FamilyStore now, FamilyStore.ChunkImage like) throws Exception {
            long chunk = ++counter;
            var sectors = new TreeMap<>(like.sectors());
            sectors.computeIfPresent(
                    random.nextInt(FamilyStore.SECTORS),
                    (_, value) -> new FamilyStore.SectorValue(value.timestamp(), -chunk));
            if (random.nextBoolean()) {
                now.fill(chunk, like.family(), sectors);
                return;
            }
            now.stage(chunk, like.family(), sectors);
            if (random.nextInt(3) == 0) {
                maintain(now);
            }
            now.install(chunk, like.family(), sectors);
        }

        private void maintain(FamilyStore now) throws Exception {
            int before = now.check();
            for (int round = 0; round < 2 && options.equals(FamilyStore.BY_HAND); round++) {
                // A merge may take one sharer to another copy. Compaction alone keeps the number.
                boolean merges = !now.index.families().unmerged().isEmpty();
                now.store.maintainOnce();
                int after = now.check();
                assertTrue(
                        merges || after == before,
                        "unshared: " + before + " sectors became " + after);
                before = after;
            }
        }

        private void dropAll(FamilyStore last) throws Exception {
            Arrays.stream(last.index.chunksFrom(0, 10_000))
                    .forEach(chunk -> last.drop(chunk, false));
            last.sync();
            assertEquals(0, last.index.families().familyAfter(0));
            assertEquals(
                    0,
                    last.store.log().segments().stream()
                            .filter(s -> s.referencedBytes() != 0)
                            .count());
            if (options.equals(FamilyStore.BY_HAND)) {
                last.store.maintainOnce();
                assertTrue(last.store.log().writtenBytes() <= FamilyStore.SEGMENT_BYTES);
            }
        }

        private SectorIndex broken(ChunkIndex index) {
            FamilyIndex families = broken(index.families());
            return proxy(
                    SectorIndex.class,
                    (method, arguments) -> {
                        if (method.getName().equals("families")) {
                            return families;
                        }
                        if (variant == SharingVariant.SHARE_NAMES_ONLY_ITS_ORIGIN
                                && method.getName().equals("replay")
                                && arguments[0] instanceof LogRecord record
                                && record.kind() == LogRecord.Kind.SHARE) {
                            var named =
                                    LogRecord.ofRuns(
                                            record.kind(),
                                            record.chunk(),
                                            record.state(),
                                            families.runs(
                                                    record.family(), origins.get(record.chunk())));
                            named.setFamily(record.family());
                            named.locationAt(
                                    record.start(), 0, (int) (record.position() - record.start()));
                            return method.invoke(index, named);
                        }
                        return method.invoke(index, arguments);
                    });
        }

        private FamilyIndex broken(FamilyIndex families) {
            return proxy(
                    FamilyIndex.class,
                    (method, arguments) -> {
                        if (variant == SharingVariant.COMPACTION_IGNORES_THE_FAMILY
                                && method.getName().equals("runsIn")
                                && !arguments[0].equals(arguments[1])) {
                            return new long[0];
                        }
                        if (variant == SharingVariant.MOVE_IGNORES_THE_FAMILY
                                && method.getName().equals("relocate")) {
                            relocateFirstSharer(
                                    families, (long) arguments[0], (LogRecord) arguments[1]);
                            return null;
                        }
                        return method.invoke(families, arguments);
                    });
        }

        private void relocateFirstSharer(FamilyIndex families, long chunk, LogRecord move) {
            if (!move.equals(lastMove)) {
                long[] before = families.runs(move.family(), chunk);
                families.relocate(chunk, move);
                lastMove = Arrays.equals(before, families.runs(move.family(), chunk)) ? null : move;
            }
        }
    }

    private interface Interception {
        Object call(Method method, Object[] arguments) throws ReflectiveOperationException;
    }

    private static <T> T proxy(Class<T> type, Interception calls) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (_, method, arguments) -> {
                            try {
                                return calls.call(method, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getCause();
                            }
                        }));
    }
}
