package org.keelfs.metadata.log;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.store.StoreException;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Power cuts, and bits that flip in the log (decision 0066): what was synced is there, or the
 * server does not start.
 */
class DamagedLogTest {
    private static final int SYNCED = 40;
    private static final int ALL = 60;
    private static final SessionId SESSION = new SessionId(7);

    /** So small that a table is written out, and a log begun, before all records are there. */
    private static final StoreBudget TINY = new StoreBudget(1 << 20, 600 << 10, 1 << 20);

    @TempDir Path scratch;

    private final List<Throwable> fatal = new ArrayList<>();

    @AfterEach
    void nothingFailed() {
        assertEquals(List.of(), fatal);
    }

    private LocalLog open(Path directory, StoreBudget budget) {
        return LocalLog.open(directory, budget, Thread.ofPlatform().factory(), fatal::add);
    }

    /** One record of the log: its number, in a row of some length. */
    private record Put(int number, int bytes) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            byte[] filling = new byte[bytes];
            new Random(number).nextBytes(filling);
            tables.putVolume(new VolumeRow(number, "v", 1 << 20, 3, filling, InodeId.ROOT));
            tables.putReply(SESSION, number, new byte[1]);
            return true;
        }
    }

    /** Writes records; what kill -9 leaves when a part of them was synced. */
    private Path killed(StoreBudget budget, int bytes) throws Exception {
        Path copy = scratch.resolve("killed");
        try (LocalLog log = open(scratch.resolve("db"), budget)) {
            byte[] proven = new byte[0];
            for (int number = 1; number <= ALL; number++) {
                long position =
                        log.submit(new Put(number, bytes)).get(30, TimeUnit.SECONDS).position();
                if (number == SYNCED) {
                    var _ = log.sync(position).get(30, TimeUnit.SECONDS);
                    proven = Files.readAllBytes(scratch.resolve("db/synced-records"));
                }
            }
            write(copy, atOneMoment(scratch.resolve("db")));
            // The committer may have synced more since.
            Files.write(copy.resolve("synced-records"), proven);
        }
        return copy;
    }

    /** RocksDB writes tables and deletes logs in the background. Two equal copies show a pause. */
    private static Map<String, byte[]> atOneMoment(Path directory) {
        return await().pollDelay(Duration.ZERO)
                .ignoreException(NoSuchFileException.class)
                .until(
                        () -> {
                            Map<String, byte[]> first = contents(directory);
                            return same(first, contents(directory)) ? first : null;
                        },
                        Objects::nonNull);
    }

    private static boolean same(Map<String, byte[]> one, Map<String, byte[]> other) {
        return one.keySet().equals(other.keySet())
                && one.keySet().stream().allMatch(n -> Arrays.equals(one.get(n), other.get(n)));
    }

    private static Map<String, byte[]> contents(Path directory) throws IOException {
        var contents = new HashMap<String, byte[]>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                contents.put(file.getFileName().toString(), Files.readAllBytes(file));
            }
        }
        return contents;
    }

    private static void write(Path directory, Map<String, byte[]> contents) throws IOException {
        Files.createDirectories(directory);
        for (var file : contents.entrySet()) {
            Files.write(directory.resolve(file.getKey()), file.getValue());
        }
    }

    private static List<Path> logs(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(f -> f.toString().endsWith(".log")).sorted().toList();
        }
    }

    private static void flip(Path file, int at) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[at] ^= 4;
        Files.write(file, bytes);
    }

    /** Records from the first on; none is there behind the first that is missing. */
    private static int survivors(LocalLog log) {
        int survivors = 0;
        while (has(log, survivors + 1)) {
            survivors++;
        }
        for (int number = survivors + 1; number <= ALL; number++) {
            assertEquals(false, has(log, number), "a middle is missing");
        }
        return survivors;
    }

    private static boolean has(LocalLog log, int number) {
        boolean has = log.read(tables -> tables.volume(number)) != null;
        boolean other = log.read(tables -> tables.reply(SESSION, number)) != null;
        assertEquals(has, other, "half of a record");
        return has;
    }

    @Test
    void aLogDamagedBeforeWhatWasSyncedIsRefusedAndNotTouched() throws Exception {
        Path copy = killed(StoreBudget.SMALL, 100);
        Path file = logs(copy).getLast();
        int middle = (int) Files.size(file) / 3;
        flip(file, middle);
        byte[] damaged = Files.readAllBytes(file);
        for (int start = 0; start < 2; start++) {
            var refused = assertThrows(StoreException.class, () -> open(copy, StoreBudget.SMALL));
            String message = refused.getMessage();
            assertTrue(message.contains(copy.toString()), message);
            assertTrue(message.contains("damaged before its end"), message);
            assertTrue(message.contains("restore"), message);
        }
        assertArrayEquals(damaged, Files.readAllBytes(file));
        flip(file, middle);
        try (LocalLog repaired = open(copy, StoreBudget.SMALL)) {
            assertEquals(ALL, survivors(repaired));
        }
    }

    @Test
    void aPowerCutAtAnyByteLeavesTheFirstRecords() throws Exception {
        Path source = killed(StoreBudget.SMALL, 100);
        String name = logs(source).getLast().getFileName().toString();
        Map<String, byte[]> files = contents(source);
        byte[] whole = files.get(name);
        var random = new Random(1);
        int fewest = ALL;
        for (int cut = 0; cut < 12; cut++) {
            files.put(name, Arrays.copyOf(whole, whole.length - random.nextInt(whole.length / 4)));
            Path copy = scratch.resolve("cut" + cut);
            write(copy, files);
            try (LocalLog after = open(copy, StoreBudget.SMALL)) {
                fewest = Math.min(fewest, survivors(after));
            }
        }
        assertTrue(fewest >= SYNCED && fewest < ALL, "left: " + fewest);
    }

    @Test
    void aRecordTornBehindWhatWasSyncedIsCutOff() throws Exception {
        Path copy = killed(StoreBudget.SMALL, 100);
        Path file = logs(copy).getLast();
        flip(file, (int) (Files.size(file) * 9 / 10));
        int left;
        try (LocalLog log = open(copy, StoreBudget.SMALL)) {
            left = survivors(log);
            assertTrue(left >= SYNCED && left < ALL, "left: " + left);
            var _ = log.submit(new Put(left + 1, 100)).get(30, TimeUnit.SECONDS);
        }
        try (LocalLog log = open(copy, StoreBudget.SMALL)) {
            assertEquals(left + 1, survivors(log));
        }
    }

    @Test
    void aLogThatIsGoneIsRefused() throws Exception {
        Path copy = killed(StoreBudget.SMALL, 100);
        Files.delete(logs(copy).getLast());
        assertThrows(StoreException.class, () -> open(copy, StoreBudget.SMALL));
    }

    @Test
    void whateverBitFlipsInTheLogsOfTablesWrittenOutWhatWasSyncedIsThereOrItIsRefused()
            throws Exception {
        Path copy = killed(TINY, 10_000);
        Map<String, byte[]> before = contents(copy);
        var random = new Random(5);
        int refused = 0;
        int opened = 0;
        for (int round = 0; round < 24; round++) {
            Path damaged = scratch.resolve("damaged" + round);
            write(damaged, before);
            List<Path> logs = logs(damaged);
            Path file = logs.get(random.nextInt(logs.size()));
            int size = (int) Files.size(file);
            if (size == 0) {
                continue;
            }
            int at = random.nextInt(size);
            flip(file, at);
            try (LocalLog log = open(damaged, TINY)) {
                opened++;
                int left = survivors(log);
                assertTrue(left >= SYNCED, left + " left after " + file + " at " + at);
            } catch (StoreException e) {
                refused++;
            }
        }
        assertTrue(refused > 0 && opened > 0, refused + " refused, " + opened + " opened");
    }
}
