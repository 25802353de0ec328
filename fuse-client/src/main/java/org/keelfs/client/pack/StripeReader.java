package org.keelfs.client.pack;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.pack.FragmentReads.FragmentRows;
import org.keelfs.client.quorum.FragmentIo;
import org.keelfs.crypto.DamagedSectorException;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Stripes;
import org.keelfs.schema.PackForm;

/**
 * Reads and decrypts sectors from the stream of an erasure-coded chunk (pack). A fragment that is
 * unreachable, is damaged or has a wrong authentication tag is treated as an erasure, and its rows
 * are decoded from k other fragments. Sets of fragments are bit masks. Confined to one thread.
 */
final class StripeReader {
    /**
     * The mask for application reads: all fragments may be used, and the read waits for
     * unresponsive nodes.
     */
    static final int ANY = -1;

    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final long PAUSE_FIRST_MS = 10;
    private static final long PAUSE_MAX_MS = 500;

    private enum Attempt {
        DONE,
        /** Enough nodes have replied, but too few with the correct bytes. */
        DAMAGED,
        SILENT
    }

    /**
     * The sectors that are still to be read, and their place: index 0 of the buffer is the first
     * one.
     */
    private record Wanted(SectorRun run, ByteBuffer plain) {
        Wanted part(int first, int end) {
            return new Wanted(
                    SectorRun.between(first, end),
                    plain.slice((first - run.first()) * SECTOR, (end - first) * SECTOR));
        }
    }

    private final OpenPack pack;
    private final FragmentIo io;
    private final Stripes stripes;
    private final int k;
    private final boolean isCheck;
    private final int allowed;
    private final @Nullable CachedStream cached;
    private int failed;

    /**
     * Creates a reader for one pack.
     *
     * @param only {@link #ANY}, or the k fragments to use for a verification, which fails at the
     *     first erasure
     */
    StripeReader(OpenPack pack, int only) {
        this(
                pack,
                only,
                only == ANY && pack.parts().disk() instanceof DiskCache disk
                        ? new CachedStream(pack, disk, false)
                        : null);
    }

    StripeReader(OpenPack pack, int only, @Nullable CachedStream cached) {
        this.cached = cached;
        this.pack = pack;
        this.io = pack.parts().io();
        this.stripes = pack.row().form().stripes();
        this.k = stripes.code().data();
        this.isCheck = only != ANY;
        this.allowed = only & ((1 << stripes.code().fragments()) - 1);
    }

    PackIndex readIndex() {
        ByteBuffer sectors = ByteBuffer.allocate(PackForm.INDEX_SECTORS * SECTOR);
        read(
                new SectorRun(
                        stripes.streamSectors() - PackForm.INDEX_SECTORS, PackForm.INDEX_SECTORS),
                sectors);
        PackIndex index = PackIndex.read(sectors, pack.row().form());
        FsException.require(
                index.data().length() <= io.config().chunkSectors(),
                Errno.EIO,
                "the index of a pack reaches beyond its chunk");
        return index;
    }

    /**
     * Fills {@code plain} from index 0. EIO if too few fragments give a sector.
     *
     * @param run 400 sectors at most, so that the rows of a fragment fit a frame
     */
    void read(SectorRun run, ByteBuffer plain) {
        if (cached == null || !cached.read(run, plain)) {
            read(new Wanted(run, plain), io.deadlines().next());
        }
    }

    private void read(Wanted wanted, long deadlineNs) {
        SectorRun run = wanted.run;
        VolumeKeys keys = pack.parts().keys();
        for (long pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
            int generation = keys.generation();
            OpenPack.Places places = pack.places();
            Attempt attempt =
                    tryDirect(places, wanted) ? Attempt.DONE : tryDegraded(places, wanted);
            if (attempt == Attempt.DONE) {
                return;
            }
            if (attempt == Attempt.DAMAGED && keys.hasLaterThan(generation)) {
                continue;
            }
            if (attempt == Attempt.DAMAGED && !isCheck && run.count() > 1) {
                // Each fragment may be damaged at other rows.
                int middle = run.first() + run.count() / 2;
                read(wanted.part(run.first(), middle), deadlineNs);
                read(wanted.part(middle, run.end()), deadlineNs);
                return;
            }
            attempt = attempt == Attempt.DAMAGED && !isCheck ? trySubsets(places, wanted) : attempt;
            if (attempt == Attempt.DONE) {
                return;
            }
            boolean moved = !pack.refresh().ids().equals(places.ids());
            boolean waits =
                    attempt == Attempt.SILENT
                            && !isCheck
                            && !pack.isLost()
                            && io.mayReturn(places.nodes(failed == 0 ? allowed : failed));
            if ((!moved && !waits) || io.deadlines().isOver(deadlineNs)) {
                throw lost(places, attempt);
            }
            Poll.pause(Duration.ofMillis(pauseMs));
        }
    }

    private FsException lost(OpenPack.Places places, Attempt attempt) {
        if (attempt == Attempt.SILENT && !isCheck) {
            pack.onLost();
        }
        String nodes = io.describe(places.nodes(failed == 0 ? allowed : failed));
        String why =
                "pack %d cannot be read: it needs %d fragments; %s %s"
                        .formatted(
                                places.row().id(),
                                k,
                                attempt == Attempt.SILENT
                                        ? "no response from"
                                        : "damaged or missing at",
                                nodes);
        io.warn(why);
        return new FsException(Errno.EIO, why);
    }

    /** The rows that each data fragment has of a run. */
    private SortedMap<Integer, SectorRun> rowsOf(SectorRun run) {
        var rows = new TreeMap<Integer, SectorRun>();
        for (int sector = run.first(); sector < run.end(); sector++) {
            rows.merge(
                    stripes.fragmentOf(sector),
                    new SectorRun(stripes.rowOf(sector), 1),
                    StripeReader::span);
        }
        return rows;
    }

    private static SectorRun span(SectorRun one, SectorRun other) {
        return SectorRun.between(
                Math.min(one.first(), other.first()), Math.max(one.end(), other.end()));
    }

    private static int maskOf(Set<Integer> fragments) {
        return fragments.stream().mapToInt(i -> 1 << i).sum();
    }

    /** Reads just the sectors, from their data fragments. */
    private boolean tryDirect(OpenPack.Places places, Wanted wanted) {
        SortedMap<Integer, SectorRun> rows = rowsOf(wanted.run);
        int needed = maskOf(rows.keySet());
        if ((needed & (pack.avoided(places) | ~allowed)) != 0) {
            return false;
        }
        try (var reads = new FragmentReads(pack, places)) {
            rows.forEach(reads::ask);
            while (reads.good() != needed) {
                if (!reads.awaitOne() || (reads.good() | reads.pending()) != needed) {
                    return false;
                }
            }
            int wrong = decrypt(reads.rows(), wanted);
            if (wrong >= 0) {
                pack.onFailed(wrong);
            }
            return wrong < 0;
        }
    }

    /** Reads the same rows from k fragments, and from one more for each that fails or is slow. */
    private Attempt tryDegraded(OpenPack.Places places, Wanted wanted) {
        SortedMap<Integer, SectorRun> rows = rowsOf(wanted.run);
        int needed = maskOf(rows.keySet());
        SectorRun all = rows.values().stream().reduce(StripeReader::span).orElseThrow();
        int avoided = pack.avoided(places);
        try (var reads = new FragmentReads(pack, places)) {
            int late = 0;
            while (Integer.bitCount(reads.good()) < k && (needed & ~reads.good()) != 0) {
                int unasked = allowed & ~reads.asked();
                if (unasked != 0
                        && Integer.bitCount(reads.good() | (reads.pending() & ~late)) < k) {
                    reads.ask(
                            Integer.numberOfTrailingZeros(
                                    (unasked & ~avoided) != 0 ? unasked & ~avoided : unasked),
                            all);
                } else if (reads.pending() == 0) {
                    failed = reads.asked() & ~reads.good();
                    return Integer.bitCount(reads.good() | reads.refused()) >= k
                            ? Attempt.DAMAGED
                            : Attempt.SILENT;
                } else if (!reads.awaitOne()) {
                    late = reads.pending();
                }
            }
            int missing = needed & ~reads.good();
            if (decrypt(missing == 0 ? reads.rows() : reads.decode(reads.good(), needed), wanted)
                    >= 0) {
                return Attempt.DAMAGED;
            }
            onRebuilt(places, missing);
            return Attempt.DONE;
        }
    }

    /**
     * Searches for k fragments whose row yields the correct authentication tag for one sector. This
     * is needed because a node may return wrong bytes with a valid checksum.
     */
    private Attempt trySubsets(OpenPack.Places places, Wanted wanted) {
        int needed = 1 << stripes.fragmentOf(wanted.run.first());
        try (var reads = new FragmentReads(pack, places)) {
            for (int i = 0; i < stripes.code().fragments(); i++) {
                reads.ask(i, new SectorRun(stripes.rowOf(wanted.run.first()), 1));
            }
            while (reads.pending() != 0) {
                var _ = reads.awaitOne();
            }
            int good = reads.good();
            if ((good & needed) != 0 && decrypt(reads.rows(), wanted) < 0) {
                return Attempt.DONE;
            }
            int others = good & ~needed;
            for (int sources = others; sources != 0; sources = (sources - 1) & others) {
                if (Integer.bitCount(sources) == k
                        && decrypt(reads.decode(sources, needed), wanted) < 0) {
                    for (int left = (good | needed) & ~sources; left != 0; left &= left - 1) {
                        pack.onFailed(Integer.numberOfTrailingZeros(left));
                    }
                    onRebuilt(places, needed);
                    return Attempt.DONE;
                }
            }
            failed = (allowed & ~good) | needed;
            return (good | reads.refused()) == allowed ? Attempt.DAMAGED : Attempt.SILENT;
        }
    }

    private void onRebuilt(OpenPack.Places places, int rebuilt) {
        int missing = isCheck ? 0 : rebuilt & pack.failed(places);
        if (missing != 0) {
            io.onDegraded(places.row().id(), places.nodes(missing));
            pack.refreshLater();
        }
    }

    /**
     * Returns the fragment of the first sector with a wrong tag, or caches the run and returns -1.
     */
    private int decrypt(Map<Integer, FragmentRows> fragments, Wanted wanted) {
        try (SectorCipher.Pass pass = pack.begin(pack.parts().keys().master())) {
            for (int sector = wanted.run.first(); sector < wanted.run.end(); sector++) {
                try {
                    pass.decrypt(
                            sector,
                            stored(fragments, sector),
                            0,
                            wanted.plain,
                            (sector - wanted.run.first()) * SECTOR);
                } catch (DamagedSectorException _) {
                    return stripes.fragmentOf(sector);
                }
            }
        }
        if (cached != null) {
            cached.store(wanted.run, sector -> stored(fragments, sector));
        }
        return -1;
    }

    private ByteBuffer stored(Map<Integer, FragmentRows> fragments, int sector) {
        FragmentRows rows = Objects.requireNonNull(fragments.get(stripes.fragmentOf(sector)));
        return rows.bytes()
                .slice(
                        (stripes.rowOf(sector) - rows.first()) * Payload.STORED_SECTOR_BYTES,
                        Payload.STORED_SECTOR_BYTES);
    }
}
