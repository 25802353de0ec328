package org.keelfs.client.quorum;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.register.ReadRound;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.NameHash;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.Capability;
import org.keelfs.wire.proto.NodeProto.SignedCapability;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * Three memory nodes and a metadata server that knows only layouts; every file is under WRITE here.
 */
public final class MemoryCluster implements AutoCloseable {
    public static final int CHUNK_BYTES = 1 << 20;

    public final ScheduledExecutorService timer = Executors.newScheduledThreadPool(2);
    public final ExecutorService workers = Executors.newVirtualThreadPerTaskExecutor();
    public final BufferPool replies = new BufferPool("replies", 256 << 20);
    public final List<MemoryNode> nodes = new ArrayList<>();
    public final AtomicLong layoutCalls = new AtomicLong();
    public final AtomicLong layoutsAsked = new AtomicLong();
    public volatile boolean leaseHeld = true;

    /** Whether the leases are in time by the mounts' clocks. */
    public volatile boolean leaseInTime = true;

    public volatile long capabilityMs = 60_000;

    /** Whether a snapshot shares all chunks. Layouts are for readers then. */
    public volatile boolean inSnapshot;

    /** Whether the server has granted a lease, when it has made up its mind. */
    public volatile CompletableFuture<Boolean> leaseGranted =
            CompletableFuture.completedFuture(true);

    /** The first seal was reported. */
    public final CompletableFuture<Boolean> reported = new CompletableFuture<>();

    /** Reports of seals are taken when this is done. */
    public volatile CompletableFuture<Boolean> reportsTaken =
            CompletableFuture.completedFuture(true);

    /** A file that the metadata server does not know yet; calls that ask for it wait. */
    public volatile @Nullable InodeId lateFile;

    /** Completed when the server knows it. */
    public final CompletableFuture<Void> lateFileKnown = new CompletableFuture<>();

    /** A file whose replicas are on nodes of their own, the last three. */
    public volatile @Nullable InodeId apart;

    /** Runs once when a search for chunks is decided and not yet answered. */
    public final AtomicReference<@Nullable Runnable> behindFind = new AtomicReference<>();

    private final AtomicLong sessions = new AtomicLong();

    /** Stands for the lease of all files. Another session takes it with its first layout. */
    private final AtomicReference<Held> lease = new AtomicReference<>(new Held(0, 0));

    private record Held(long session, long grants) {}

    private final Map<ChunkPosition, Row> rows = new HashMap<>();
    private int firstMember = 1;
    private long epochs = 10;
    private long chunkIds = 100;

    private static final class Row {
        final long chunk;
        final ByteString key;
        final long created;
        long keyId;
        long epoch;
        boolean open;
        long holder;

        Row(long chunk, ByteString key, long epoch, long holder) {
            this.chunk = chunk;
            this.key = key;
            this.keyId = chunk;
            this.created = epoch;
            this.epoch = epoch;
            this.open = true;
            this.holder = holder;
        }
    }

    public MemoryCluster(long seed) {
        addNodes(seed);
    }

    /** The replicas of this file will be on three more nodes. */
    public void setApart(InodeId file) {
        addNodes(nodes.size());
        apart = file;
    }

    private void addNodes(long seed) {
        for (int i = 0; i < 3; i++) {
            int number = nodes.size() + 1;
            nodes.add(new MemoryNode("node" + number, timer, replies, seed + number));
        }
    }

    /** A mount: its session takes every lease over, so each chunk gets a fresh epoch. */
    public ChunkIo mount(QuorumConfig config) {
        return mount(config, ClientLocation.UNKNOWN);
    }

    /** The same at a location. Node N is on the host hostN, in the rack rackN. */
    ChunkIo mount(QuorumConfig config, ClientLocation location) {
        long session = sessions.incrementAndGet();
        return new ChunkIo(
                config,
                layouts(session),
                new NodeConnections((_, _, port) -> nodes.get(port - 1), config, location),
                timer,
                workers);
    }

    LayoutSource layouts(long session) {
        return new SessionLayouts(session);
    }

    private final class SessionLayouts implements LayoutSource {
        private final long session;

        SessionLayouts(long session) {
            this.session = session;
        }

        @Override
        public CompletableFuture<PackGrant> openPack(ChunkPosition at, long pack) {
            throw new AssertionError("no layout of this cluster names a pack");
        }

        @Override
        public CompletableFuture<List<Layout>> layouts(List<LayoutWant> wants) {
            var _ = take();
            layoutCalls.incrementAndGet();
            layoutsAsked.addAndGet(wants.size());
            if (wants.size() > MessageLimits.LAYOUTS_MAX) {
                return CompletableFuture.failedFuture(
                        new FsException(Errno.EIO, "too many layouts in one call"));
            }
            var granted = leaseGranted;
            return CompletableFuture.supplyAsync(
                    () -> {
                        awaitKnown(wants);
                        if (!granted.join()) {
                            return wants.stream().map(MemoryCluster::withoutLease).toList();
                        }
                        List<Layout> answers =
                                wants.stream().map(want -> layout(want, session)).toList();
                        if (wants.stream().anyMatch(want -> want.getFind() != 0)) {
                            runBehindFind();
                        }
                        return answers;
                    },
                    workers);
        }

        @Override
        public CompletableFuture<Boolean> sealed(ChunkId chunk, long epoch) {
            reported.complete(true);
            return reportsTaken.thenApplyAsync(_ -> accept(chunk, epoch), workers);
        }

        @Override
        public long session() {
            return session;
        }

        @Override
        public long serverTimeMs() {
            return System.currentTimeMillis();
        }

        @Override
        public boolean mayRewrite(InodeId inode) {
            return leaseHeld;
        }

        @Override
        public boolean isLeased(InodeId inode, boolean forWriting) {
            return leaseHeld;
        }

        @Override
        public ReadRound.ReadLease lease(InodeId inode) {
            Held mine = take();
            return () -> leaseHeld && leaseInTime && lease.get().equals(mine);
        }

        private Held take() {
            return lease.updateAndGet(
                    held -> held.session == session ? held : new Held(session, held.grants + 1));
        }
    }

    private static Layout withoutLease(LayoutWant want) {
        return Layout.newBuilder()
                .setInode(want.getInode())
                .setChunkIndex(want.getChunkIndex())
                .setErrno(Errno.ENOLCK.number())
                .build();
    }

    private void runBehindFind() {
        Runnable action = behindFind.getAndSet(null);
        if (action != null) {
            action.run();
        }
    }

    private void awaitKnown(List<LayoutWant> wants) {
        InodeId late = lateFile;
        if (late != null && wants.stream().anyMatch(want -> want.getInode() == late.value())) {
            lateFileKnown.join();
        }
    }

    private synchronized Layout layout(LayoutWant want, long session) {
        var position = new ChunkPosition(new InodeId(want.getInode()), want.getChunkIndex());
        var answer =
                Layout.newBuilder().setInode(want.getInode()).setChunkIndex(want.getChunkIndex());
        if (want.getFind() != 0) {
            rows.keySet().stream()
                    .filter(
                            p ->
                                    p.inode().equals(position.inode())
                                            && p.index() >= position.index())
                    .map(ChunkPosition::index)
                    .sorted()
                    .limit(want.getFind())
                    .forEach(answer::addFound);
            return answer.build();
        }
        Row row = rows.get(position);
        if (row == null && (!want.getWrite() || want.getWrappedKey().isEmpty())) {
            return answer.setAbsent(true).build();
        }
        if (row == null) {
            row = new Row(chunkIds++, want.getWrappedKey(), epochs++, session);
            rows.put(position, row);
            row.holder = session;
        }
        boolean ended = want.getNewEpoch() && want.getKnownEpoch() == row.epoch;
        if (ended || row.holder != session) {
            row.epoch = epochs++;
            row.open = false;
            row.holder = session;
        }
        answer.setChunk(row.chunk)
                .setKeyId(row.keyId)
                .setEpoch(row.epoch)
                .setOpen(row.open)
                .setWritable(!inSnapshot)
                .setFrozen(inSnapshot)
                .setCloneable(inSnapshot && want.getFreeze())
                .setCreatedEpoch(row.created == row.epoch ? row.epoch : 0)
                .setWrappedKey(row.key)
                .setExpiresMs(System.currentTimeMillis() + capabilityMs);
        boolean isApart = position.inode().equals(apart);
        int first = isApart ? nodes.size() - 2 : firstMember;
        for (int i = first; i < first + 3; i++) {
            answer.addReplicas(
                    Replica.newBuilder()
                            .setNode(i)
                            .setName("node" + i)
                            .setHost("memory")
                            .setHostnameHash(NameHash.of("host" + i))
                            .setRackHash(NameHash.of("rack" + i))
                            .setPort(i)
                            .setCapability(capability(row))
                            .setAlive(true));
        }
        return answer.build();
    }

    private SignedCapability capability(Row row) {
        var capability =
                Capability.newBuilder()
                        .setChunk(row.chunk)
                        .setEpoch(row.epoch)
                        .setExpiresMs(System.currentTimeMillis() + capabilityMs)
                        .setCreatedEpoch(row.created == row.epoch ? row.epoch : 0);
        return SignedCapability.newBuilder()
                .setCapability(capability.build().toByteString())
                .build();
    }

    private synchronized boolean accept(ChunkId chunk, long epoch) {
        for (Row row : rows.values()) {
            if (row.chunk == chunk.value() && row.epoch == epoch) {
                row.open = true;
                return true;
            }
        }
        return false;
    }

    /** Whether the metadata server knows a chunk there. */
    public synchronized boolean hasChunk(InodeId inode, long index) {
        return rows.containsKey(new ChunkPosition(inode, index));
    }

    /** The chunks of a file from an index on are dropped, as a truncation does it. */
    public synchronized void drop(InodeId inode, long firstIndex) {
        rows.keySet().removeIf(p -> p.inode().equals(inode) && p.index() >= firstIndex);
    }

    /** A chunk is replaced by an empty one with the same key. */
    public synchronized void copy(ChunkPosition at) {
        Row origin = rows.get(at);
        var copy = new Row(chunkIds++, origin.key, epochs++, 0);
        copy.keyId = origin.keyId;
        rows.put(at, copy);
    }

    /** All nodes are lost for good, and empty ones take their places. */
    public synchronized void replaceNodes() {
        nodes.forEach(node -> node.mood = MemoryNode.Mood.DOWN);
        firstMember = nodes.size() + 1;
        addNodes(firstMember);
        newEpochs();
    }

    /** Ends all epochs behind the mounts' backs. */
    public synchronized void newEpochs() {
        for (Row row : rows.values()) {
            row.epoch = epochs++;
            row.open = false;
        }
    }

    @Override
    public void close() {
        timer.shutdownNow();
        workers.shutdownNow();
    }
}
