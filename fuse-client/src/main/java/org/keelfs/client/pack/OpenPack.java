package org.keelfs.client.pack;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.quorum.FragmentIo;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.Timestamp;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * The client's state for one erasure-coded chunk (pack): its key, its index, and the locations and
 * capabilities of its fragments, which are renewed before they expire. It also remembers which
 * fragments have failed recently, so that reads try them last. Thread-safe.
 */
final class OpenPack {
    /** A fragment that has failed is asked last for this long. */
    private static final long AVOIDED_NS = 3_000_000_000L;

    private static final long RENEW_MARGIN_MAX_MS = 10_000;

    /** A degraded pack asks the server this often whether its fragments have moved. */
    private static final long REFRESH_NS = 2_000_000_000L;

    private final PackParts parts;
    private final Supplier<PackGrant> server;
    private final java.util.concurrent.atomic.AtomicLongArray failedNs;
    private final AtomicLong refreshedNs = new AtomicLong(System.nanoTime());
    private volatile Places places;
    private volatile @Nullable Unwrapped key;
    private volatile @Nullable PackIndex index;

    /** Time of the last read that failed because nodes did not respond, or 0. */
    private volatile long lostNs;

    /**
     * The fragments with their nodes and capabilities, as of one reply from the server.
     *
     * @param renewAtMs when to renew the capabilities, in server time
     */
    record Places(PackRow row, List<Replica> holders, long renewAtMs, long expiresMs) {
        Fragment fragment(int i) {
            return row.fragments().get(i);
        }

        List<ChunkId> ids() {
            return row.fragments().stream().map(Fragment::id).toList();
        }

        List<NodeId> nodes(int mask) {
            return IntStream.range(0, holders.size())
                    .filter(i -> (mask >> i & 1) != 0)
                    .mapToObj(i -> fragment(i).node())
                    .toList();
        }
    }

    private record Unwrapped(MasterKey master, ChunkKey key) {}

    /**
     * Opens a pack with its first grant.
     *
     * @param server requests fresh capabilities; waits, and throws if the server refuses
     */
    OpenPack(PackParts parts, PackGrant first, Supplier<PackGrant> server) {
        this.parts = parts;
        this.server = server;
        this.places = placesOf(parts.io(), first);
        this.failedNs = new java.util.concurrent.atomic.AtomicLongArray(places.holders.size());
    }

    private static Places placesOf(FragmentIo io, PackGrant grant) {
        io.learn(grant.getNodesList());
        long marginMs =
                Math.clamp(
                        (grant.getExpiresMs() - io.server().serverTimeMs()) / 2,
                        0,
                        RENEW_MARGIN_MAX_MS);
        return new Places(
                PackCodec.decode(grant.getPack()),
                grant.getNodesList(),
                grant.getExpiresMs() - marginMs,
                grant.getExpiresMs());
    }

    PackParts parts() {
        return parts;
    }

    PackRow row() {
        return places.row;
    }

    /** The places with valid capabilities. Waits for the server only if they have expired. */
    Places places() {
        long nowMs = parts.io().server().serverTimeMs();
        if (nowMs >= places.expiresMs) {
            return refresh();
        }
        if (nowMs >= places.renewAtMs) {
            refreshLater();
        }
        return places;
    }

    Places refresh() {
        Places fresh = placesOf(parts.io(), server.get());
        places = fresh;
        return fresh;
    }

    void refreshLater() {
        long last = refreshedNs.get();
        if (System.nanoTime() - last > REFRESH_NS
                && refreshedNs.compareAndSet(last, System.nanoTime())) {
            // A read that needs the result asks again, and then gets the failure.
            var _ = CompletableFuture.runAsync(this::refresh, parts.workers());
        }
    }

    void onFailed(int fragment) {
        failedNs.set(fragment, System.nanoTime() | 1);
    }

    /**
     * Returns a bit for each fragment that should be tried last, because it has failed recently or
     * its node is slow.
     */
    int avoided(Places now) {
        int suspects =
                where(
                        i ->
                                isRecent(failedNs.get(i))
                                        || parts.io().isSuspect(now.fragment(i).node()));
        // With so many slow nodes the cluster is busy, and degraded reads would add to the load.
        return Integer.bitCount(suspects) > now.row.form().code().parity()
                ? suspects & failed(now)
                : suspects;
    }

    /**
     * Returns a bit for each fragment that is damaged, or whose node is down rather than just slow.
     */
    int failed(Places now) {
        return where(
                i ->
                        isRecent(failedNs.get(i))
                                || !now.holders.get(i).getAlive()
                                || parts.io().isUnresponsive(now.fragment(i).node()));
    }

    private int where(java.util.function.IntPredicate holds) {
        return IntStream.range(0, failedNs.length()).filter(holds).map(i -> 1 << i).sum();
    }

    private static boolean isRecent(long ns) {
        return ns != 0 && System.nanoTime() - ns < AVOIDED_NS;
    }

    void onLost() {
        lostNs = System.nanoTime() | 1;
    }

    /**
     * Whether another read would probably wait in vain. The kernel tries the pages of a failed read
     * one by one.
     */
    boolean isLost() {
        return isRecent(lostNs);
    }

    /** Starts a cipher pass over sectors of the stream, using any generation of this master key. */
    SectorCipher.Pass begin(MasterKey master) {
        PackRow row = row();
        Unwrapped known = key;
        if (known == null || !known.master.equals(master)) {
            known = new Unwrapped(master, master.unwrap(row.form().wrappedKey()));
            key = known;
        }
        SectorCipher.Pass pass = parts.cipher().begin();
        pass.use(known.key, row.id(), Timestamp.ofPack(row.epoch()));
        return pass;
    }

    /** Returns the index, which is read on first use. */
    PackIndex index() {
        PackIndex known = index;
        if (known == null) {
            known = new StripeReader(this, StripeReader.ANY).readIndex();
            index = known;
        }
        return known;
    }
}
