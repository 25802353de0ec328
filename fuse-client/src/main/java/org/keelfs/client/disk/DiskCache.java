package org.keelfs.client.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.SectorRun;
import org.keelfs.register.StampRun;

/**
 * Reads and fills the cache on this host's disk, so that no application waits long for a bad disk
 * or sees its errors. Only the cache's own threads touch the disk. A read that fails or takes over
 * a second is a miss, and sectors that the disk cannot take in time are not stored. Thread-safe.
 */
public final class DiskCache implements AutoCloseable {
    private static final long READ_MS = 1_000;

    /** How long the cache is not read after a read has taken too long. */
    private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(10);

    private static final long BUFFER_BYTES = 32 << 20;

    private final CacheWriter writer;
    private final Executor readers;
    private final BufferPool reading = new BufferPool("reads of the disk cache", BUFFER_BYTES);
    private final BufferPool writing = new BufferPool("writes of the disk cache", BUFFER_BYTES);
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();
    private final LongAdder skipped = new LongAdder();
    private final LongAdder damaged = new LongAdder();
    private volatile long pausedUntilNs = System.nanoTime();

    /**
     * Sectors to store.
     *
     * @param runs those that are holes are left out
     * @param bytes puts the stored sectors of all runs into a buffer, during the call of {@code
     *     store}
     * @param list supplies the encrypted list of the chunk's timestamps, if there is a new one
     */
    public record Sectors(
            CacheKey key,
            List<StampRun> runs,
            Consumer<ByteBuffer> bytes,
            @Nullable Supplier<byte[]> list) {
        int length() {
            return runs.stream().mapToInt(each -> each.hole() ? 0 : each.run().count()).sum()
                    * CacheFile.SLOT_BYTES;
        }
    }

    /**
     * Opens the directory in the background.
     *
     * @param limitBytes 0 for half of the disk
     * @param readers platform threads, which may hang
     * @param writer one such thread
     */
    public DiskCache(
            Path directory, long limitBytes, Executor readers, ScheduledExecutorService writer) {
        this.readers = readers;
        this.writer = new CacheWriter(directory, limitBytes, writer);
    }

    /**
     * Looks a run up. The future never fails, and may be null for a miss. It may complete on a
     * thread of the cache, which must not be kept waiting.
     *
     * @param keys the file with the list, and perhaps another for the sectors that it lacks
     * @param withBytes false to learn only which sectors there are. That does not count as a use
     */
    public CompletableFuture<@Nullable StoredRun> load(
            List<CacheKey> keys, SectorRun run, boolean withBytes) {
        CacheDirectory directory = writer.directory();
        if (directory == null
                || keys.stream().noneMatch(directory::mayHave)
                || System.nanoTime() - pausedUntilNs < 0) {
            return CompletableFuture.completedFuture(null);
        }
        var loaded = new CompletableFuture<@Nullable StoredRun>();
        readers.execute(
                () -> {
                    StoredRun stored =
                            loaded.isDone()
                                    ? null
                                    : read(
                                            keys.stream().map(directory::path).toList(),
                                            run,
                                            withBytes);
                    if (!loaded.complete(stored) && stored != null) {
                        stored.release();
                    }
                });
        return loaded.orTimeout(READ_MS, TimeUnit.MILLISECONDS)
                .exceptionally(
                        _ -> {
                            pausedUntilNs = System.nanoTime() + PAUSE_NS;
                            writer.onProblem("a read took over 1 s");
                            return null;
                        });
    }

    private @Nullable StoredRun read(List<Path> paths, SectorRun run, boolean withBytes) {
        PayloadBuffer bytes = PayloadBuffer.EMPTY;
        var all = new int[run.count()];
        byte[] list = new byte[0];
        try {
            for (Path path : paths) {
                try (CacheFile file = CacheFile.toRead(path)) {
                    int[] entries = file.entries(run);
                    Arrays.setAll(entries, i -> all[i] == 0 ? entries[i] : 0);
                    Arrays.setAll(all, i -> all[i] | entries[i]);
                    list = path.equals(paths.getFirst()) ? file.list() : list;
                    if (withBytes && Arrays.stream(entries).anyMatch(entry -> entry != 0)) {
                        if (bytes.length() == 0) {
                            bytes =
                                    reading.allocate(
                                            run.count() * CacheFile.SLOT_BYTES, READ_MS / 2);
                        }
                        file.readSlots(entries, bytes.bytes());
                        touch(path);
                    }
                } catch (NoSuchFileException _) {
                    // It has no sectors.
                }
            }
            return new StoredRun(run, all, list, bytes.retain());
        } catch (BudgetExceededException | InterruptedException _) {
            return null;
        } catch (IOException e) {
            writer.onProblem(e);
            return null;
        } finally {
            bytes.release();
        }
    }

    /** Notes the use of a file. A disk that has become read-only still serves reads. */
    private static void touch(Path path) {
        long nowMs = System.currentTimeMillis();
        if (Math.abs(nowMs - path.toFile().lastModified()) > CacheDirectory.TOUCH_MS) {
            boolean _ = path.toFile().setLastModified(nowMs);
        }
    }

    /** Stores sectors in the background, if there is room and the disk keeps up. Never waits. */
    public void store(Sectors sectors) {
        // A list alone takes a buffer too, so that the queue has a bound.
        PayloadBuffer copy = writer.isReady() ? writing.tryAllocate(sectors.length() + 1) : null;
        if (copy == null) {
            skipped.add(sectors.length());
        } else {
            var _ =
                    write(
                                    sectors,
                                    copy,
                                    sectors.runs.isEmpty()
                                            ? 0
                                            : sectors.runs.getFirst().run().first())
                            .whenComplete(
                                    (isStored, _) ->
                                            skipped.add(isStored == null ? sectors.length() : 0));
        }
    }

    /** Stores sectors that a user has asked for, and waits for that. */
    public void storeNow(Sectors sectors) throws IOException {
        PayloadBuffer copy;
        try {
            copy = writing.allocate(sectors.length() + 1, CacheWriter.PATIENCE_MS);
        } catch (BudgetExceededException | InterruptedException e) {
            throw new IOException(CacheRequest.SILENT, e);
        }
        if (!CacheWriter.await(write(sectors, copy, CacheDirectory.ASKED_FOR))) {
            throw new IOException("there is no room");
        }
    }

    private CompletableFuture<Boolean> write(Sectors sectors, PayloadBuffer copy, int sector) {
        sectors.bytes.accept(copy.bytes());
        CacheDirectory.FileChange change =
                file -> {
                    if (sectors.length() > 0) {
                        file.add(
                                sectors.runs.stream().filter(each -> !each.hole()).toList(),
                                copy.bytes());
                    }
                    if (sectors.list != null) {
                        file.putList(sectors.list.get());
                    }
                };
        return writer.submit(all -> all.change(sectors.key, sectors.length(), sector, change))
                .whenComplete((_, _) -> copy.release());
    }

    /** Counts the sectors of a read. */
    public void onRead(int hitSectors, int missedSectors) {
        hits.add((long) hitSectors * SectorRun.SECTOR_BYTES);
        misses.add((long) missedSectors * SectorRun.SECTOR_BYTES);
    }

    /**
     * Forgets a run in which a sector has a wrong tag, so that it is stored anew.
     *
     * @param isToBlame false if the bad bytes came from a node
     */
    public void forget(CacheKey key, SectorRun run, boolean isToBlame) {
        if (isToBlame) {
            damaged.increment();
            writer.onProblem("a sector on the disk is damaged");
        }
        if (writer.isReady() && writing.tryAllocate(1) instanceof PayloadBuffer place) {
            var _ =
                    writer.submit(all -> all.change(key, 0, run.first(), file -> file.forget(run)))
                            .whenComplete((_, _) -> place.release());
        }
    }

    /**
     * Counts the cached sectors of a part of a file, after fetching the others if that is asked.
     */
    public interface SectorCounter {
        CacheCount count() throws IOException;
    }

    /** Does what a command asks for to the files of one chunk, and waits for that. */
    public CacheCount apply(CacheRequest request, List<CacheKey> keys, SectorCounter counter)
            throws IOException {
        CacheRequest.Verb verb = request.verb();
        CacheWriter.Task<CacheCount> step =
                all -> {
                    CacheCount sum = CacheCount.NONE;
                    for (CacheKey key : keys) {
                        sum = sum.plus(apply(request, key, all));
                    }
                    return sum;
                };
        CacheCount files =
                CacheWriter.await(
                        verb == CacheRequest.Verb.DROP || verb == CacheRequest.Verb.PIN
                                ? writer.submit(step)
                                : writer.inspect(step));
        if (verb == CacheRequest.Verb.DROP) {
            return files;
        }
        if (verb == CacheRequest.Verb.PIN && files.pinnedBytes() < keys.size()) {
            throw new IOException(
                    "pinned files may take only %d %% of it"
                            .formatted(CacheStatus.PINNED_PERCENT_MAX));
        }
        CacheCount count = counter.count();
        return new CacheCount(
                count.dataBytes(),
                count.cachedBytes(),
                files.pinnedBytes() > 0 ? count.cachedBytes() : 0);
    }

    /** The result has the space that was freed, and a pinned byte if the file is pinned now. */
    private static CacheCount apply(CacheRequest request, CacheKey key, CacheDirectory all)
            throws IOException {
        boolean isPinned =
                request.verb() == CacheRequest.Verb.PIN ? all.pin(key) : all.isPinned(key);
        if (request.verb() == CacheRequest.Verb.DROP && (request.isPrivileged() || !isPinned)) {
            return new CacheCount(0, all.drop(key), 0);
        }
        if (request.verb().fetches()) {
            touch(all.path(key));
        }
        return new CacheCount(0, 0, isPinned ? 1 : 0);
    }

    /**
     * Deletes all files of one of {@link CacheRequest#PARTS}, and returns the space that they took.
     * Waits.
     */
    public long dropPart(int part) throws IOException {
        return CacheWriter.await(writer.submit(all -> all.dropBucket(part)));
    }

    /** Never waits. The sizes are up to a second old. */
    public CacheStatus status() {
        CacheWriter.Sizes sizes = writer.sizes();
        return new CacheStatus(
                writer.root().toString(),
                sizes.used(),
                sizes.pinned(),
                sizes.capacity(),
                hits.sum(),
                misses.sum(),
                sizes.evicted(),
                skipped.sum(),
                damaged.sum(),
                writer.problem());
    }

    /** Like {@link #status}, after the waiting writes. Waits for a second at most. */
    public CacheStatus freshStatus() {
        writer.settle();
        return status();
    }

    /** Gives the waiting writes a second. */
    @Override
    public void close() {
        writer.close();
    }
}
