package org.keelfs.client.disk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.StampRun;

/** Which files a disk cache keeps. Each file here has one sector. */
class CacheDirectoryTest {
    private static final int FILES = 200;
    private static final long SPACE = CacheFile.SLOT_BYTES + CacheFile.OVERHEAD_BYTES;

    @TempDir private Path parent;
    private CacheDirectory directory;

    @BeforeEach
    void open() throws IOException {
        open(FILES);
    }

    private void open(int files) throws IOException {
        directory = new CacheDirectory(parent.resolve("volume"), files * SPACE);
        assertTrue(directory.tryLock());
        while (directory.scanMore()) {
            assertTrue(directory.mayHave(key(1)));
        }
    }

    @AfterEach
    void close() throws IOException {
        directory.close();
    }

    private static CacheKey key(long id) {
        return new CacheKey(false, id);
    }

    private boolean add(long id, boolean isAskedFor) throws IOException {
        return directory.change(
                key(id),
                CacheFile.SLOT_BYTES,
                isAskedFor ? CacheDirectory.ASKED_FOR : 0,
                file ->
                        file.add(
                                List.of(
                                        new StampRun(
                                                new SectorRun(0, 1),
                                                new Timestamp(1, 1, 1),
                                                false)),
                                ByteBuffer.allocate(CacheFile.SLOT_BYTES)));
    }

    private boolean has(long id) {
        return Files.exists(directory.path(key(id)));
    }

    /** Reads these files in order, and returns the hits. */
    private int pass(int first, int count) throws IOException {
        int hits = 0;
        for (int id = first; id < first + count; id++) {
            if (has(id)) {
                hits++;
            } else {
                boolean _ = add(id, false);
            }
            assertTrue(directory.usedBytes() <= FILES * SPACE);
        }
        return hits;
    }

    @Test
    void passesOverTwiceWhatFitsHitAtLeastFourInTen() throws IOException {
        assertEquals(0, pass(0, 2 * FILES));
        for (int i = 0; i < 3; i++) {
            int hits = pass(0, 2 * FILES);
            assertTrue(hits >= 2 * FILES * 4 / 10, hits + " hits");
        }
    }

    @Test
    void filesThatWereNotUsedForADayGiveWayAtOnce() throws IOException {
        assertEquals(0, pass(0, FILES));
        for (int id = 0; id < FILES; id++) {
            Files.setLastModifiedTime(
                    directory.path(key(id)),
                    FileTime.from(Instant.now().minus(Duration.ofHours(25))));
        }
        assertEquals(0, pass(FILES, FILES));
        assertEquals(FILES, pass(FILES, FILES));
    }

    @Test
    void deadFilesGiveWayAtTheThirdPassOverOthers() throws IOException {
        assertEquals(0, pass(0, FILES));
        for (int id = 0; id < FILES; id++) {
            Files.setLastModifiedTime(
                    directory.path(key(id)), FileTime.from(Instant.now().minusSeconds(60)));
        }
        assertEquals(0, pass(FILES, FILES / 2));
        assertTrue(pass(FILES, FILES / 2) < FILES / 4);
        assertTrue(pass(FILES, FILES / 2) < FILES / 4);
        assertEquals(FILES / 2, pass(FILES, FILES / 2));
    }

    @Test
    void pinsLastThroughEvictionsAndARestartAndLeaveAFifth() throws IOException {
        int pinned = 0;
        while (directory.pin(key(pinned)) && add(pinned, true)) {
            pinned++;
        }
        assertEquals(FILES * 8 / 10, pinned);
        long pinnedBytes = directory.pinnedBytes();
        close();
        open();
        assertEquals(pinnedBytes, directory.pinnedBytes());
        for (int id = 1_000; id < 1_000 + FILES; id++) {
            assertTrue(add(id, true));
        }
        assertEquals(pinned, pass(0, pinned));
        assertEquals(SPACE, directory.drop(key(0)));
        assertEquals(pinnedBytes - SPACE, directory.pinnedBytes());
    }

    @Test
    void aWriteToACacheThatIsFarTooLargeEvictsOnlyItsOwnSize() throws IOException {
        assertEquals(0, pass(0, FILES));
        directory.close();
        open(FILES / 10);
        assertTrue(add(FILES, true));
        assertEquals(SPACE, directory.evictedBytes());
    }

    @Test
    void filesOfOthersAreNeitherCountedNorDeleted() throws IOException {
        assertTrue(add(1, false));
        Path foreign = Files.writeString(directory.path(key(1)).resolveSibling("notes"), "mine");
        close();
        open();
        assertEquals(SPACE, directory.usedBytes());
        assertFalse(directory.mayHave(key(2)));
        assertTrue(directory.evictOne());
        assertFalse(directory.evictOne());
        assertFalse(has(1));
        assertTrue(Files.exists(foreign));
    }

    @Test
    void aDirectoryThatOthersMayChangeIsRefused() throws IOException {
        Path open = Files.createDirectory(parent.resolve("open"));
        Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rwxrwxrwx"));
        Path link = Files.createSymbolicLink(parent.resolve("link"), parent.resolve("volume"));
        assertThrows(IOException.class, () -> new CacheDirectory(open.resolve("volume"), 1));
        assertThrows(IOException.class, () -> new CacheDirectory(link, 1));
    }
}
