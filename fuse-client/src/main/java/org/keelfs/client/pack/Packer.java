package org.keelfs.client.pack;

import com.google.protobuf.ByteString;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.api.Call;
import org.keelfs.client.pack.PackResult.Fate;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.client.quorum.ChunkMapPage;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.Sha256;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.parity.Parity;
import org.keelfs.register.StampRun;
import org.keelfs.schema.PackForm;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.PackFormValue;
import org.keelfs.wire.proto.PackProto.PackGrant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts replicated chunks to erasure-coded chunks (packs); see DESIGN, "Erasure coding". It
 * freezes and reads a chunk, hashes, compresses and encrypts it, stores all fragments, reads the
 * pack back without m of them, and commits. It holds no lease while it works, so no application
 * waits for it. The server refuses the commit if the chunk was written in the meantime.
 *
 * <p>Thread-safe: each thread packs one chunk, in a {@link PackImage} of its own. Failures are
 * {@link FsException}s, and leave the file as it was. EAGAIN means that the chunk is changing or
 * that nodes are failing. ENXIO means that the cluster has too few nodes or hosts for the code.
 */
public final class Packer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Packer.class);

    /** Threads for which there are send buffers. */
    public static final int THREADS_MAX = 4;

    private static final long CIPHERTEXT_BYTES_MAX = THREADS_MAX * (32L << 20);
    private static final int ATTEMPTS = 3;
    private static final long PAUSE_MS = 250;
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private final ChunkIo io;
    private final PackReader packs;
    private final PackParts parts;
    private final PackedFiles files;
    private final PackCalls calls;
    private final BufferPool ciphertexts = new BufferPool("fragments", CIPHERTEXT_BYTES_MAX);

    /** Equal chunks take turns, so that the second one finds the pack of the first. */
    private final List<ReentrantLock> turns =
            Stream.generate(ReentrantLock::new).limit(256).toList();

    private volatile Consumer<PackStep> observer = step -> LOG.debug("The packer is at {}", step);

    /**
     * Creates a packer, which the caller must close.
     *
     * @param workers starts a virtual thread for each task
     */
    public Packer(
            ChunkIo io, VolumeKeys keys, PackedFiles files, PackCalls calls, Executor workers) {
        this.io = io;
        this.packs = new PackReader(io, keys, workers);
        this.parts = packs.parts();
        this.files = files;
        this.calls = calls;
    }

    /**
     * Sets an observer that is told of each step, on the packing thread. Tests use it to kill
     * processes at a given step.
     */
    public void observe(Consumer<PackStep> next) {
        observer = next;
    }

    public int chunkBytes() {
        return parts.io().config().chunkSectors() * SECTOR;
    }

    /** Memory for one thread, of the size of a chunk. */
    public PackImage newImage() {
        return new PackImage(parts.io().config().chunkSectors());
    }

    /** Throws unless this host has ISA-L, and the cluster has the nodes for this code now. */
    public void requireNodes(ErasureCode code, DiskClass diskClass) {
        Parity.requireLibrary();
        var form = PackFormValue.newBuilder().setData(code.data()).setParity(code.parity());
        var _ =
                PackReader.granted(
                        calls.begin(
                                BeginPackRequest.newBuilder()
                                        .setOnlyCheck(true)
                                        .setDiskClass(diskClass.field())
                                        .setForm(form)
                                        .build()));
    }

    /**
     * Returns the indexes of the file's chunks from {@code first} on, in ascending order. A list
     * that is shorter than {@code limit}, which is at most 1,024, is the last one.
     */
    public List<Long> chunks(Call call, InodeId inode, long first, int limit) {
        return files.underLease(call, inode, id -> PackParts.await(io.find(id, first, limit)))
                .indexes();
    }

    /** Returns whether a chunk was written or truncated after it was packed. Opens no chunk. */
    public boolean overlaysPack(Call call, InodeId inode, long index) {
        ChunkMapPage page =
                files.underLease(call, inode, id -> PackParts.await(io.find(id, index, 1)));
        return page.beginsOverPack() && page.indexes().contains(index);
    }

    private record Found(ChunkPosition at, LookupResult answer) {}

    private Found find(Call call, InodeId inode, long index, ChunkIo.Use use) {
        return files.underLease(
                call,
                inode,
                id ->
                        new Found(
                                new ChunkPosition(id, index),
                                PackParts.await(
                                        io.openEach(List.of(ChunkIo.ChunkLookup.of(id, index, use)))
                                                .getFirst())));
    }

    /** Where a chunk is. Reads no fragment. */
    public ChunkPlaces places(Call call, InodeId inode, long index) {
        return RepackedException.retrying(
                () -> {
                    Found found = find(call, inode, index, ChunkIo.Use.READ);
                    List<Replica> replicas =
                            found.answer.chunk() instanceof OpenChunk chunk
                                    ? chunk.holders()
                                    : List.of();
                    if (found.answer.pack() == 0) {
                        return ChunkPlaces.of(replicas, null, List.of());
                    }
                    OpenPack.Places places = packs.open(found.at, found.answer.pack()).places();
                    return ChunkPlaces.of(replicas, places.row(), places.holders());
                });
    }

    /**
     * Returns the index of the pack that a chunk consists of or overlays.
     *
     * @param verifies whether to read the whole pack, and to throw EIO if its SHA-256 is wrong
     */
    public Optional<PackContents> contents(Call call, InodeId inode, long index, boolean verifies) {
        return RepackedException.retrying(
                () -> {
                    Found found = find(call, inode, index, ChunkIo.Use.READ);
                    return Optional.of(found.answer.pack())
                            .filter(id -> id != 0)
                            .map(id -> packs.open(found.at, id))
                            .map(
                                    pack ->
                                            verifies
                                                    ? PackReader.verify(pack, StripeReader.ANY)
                                                    : pack.index())
                            .map(known -> new PackContents(known.data(), known.sha256()));
                });
    }

    /**
     * Describes the nodes whose data this client's reads have reconstructed from parity. The text
     * is empty if there are none.
     */
    public String degradedNodes() {
        return parts.io().degradedNodes();
    }

    /**
     * Describes the nodes of the used chunks that are down or unresponsive. The text is empty if
     * there are none.
     */
    public String awayNodes() {
        return parts.io().awayNodes();
    }

    /**
     * Packs a chunk in its place. No byte, time or size of the file changes. This client must not
     * write the file meanwhile.
     */
    public PackResult pack(
            Call call, InodeId inode, long index, PackOptions options, PackImage image) {
        return attempts(
                () -> {
                    Found found = find(call, inode, index, ChunkIo.Use.FREEZE);
                    try {
                        if (found.answer.chunk() == null
                                && reclassify(found, options.diskClass())) {
                            return PackResult.unchanged(Fate.RECLASSIFIED);
                        }
                        return found.answer.chunk() instanceof OpenChunk chunk
                                ? pack(chunk, options, image)
                                : PackResult.unchanged(
                                        found.answer.pack() == 0
                                                ? Fate.TOO_SMALL
                                                : Fate.ALREADY_PACKED);
                    } catch (FsException e) {
                        throw e.errno() == Errno.EIO && hasChanged(call, inode, found)
                                ? new FsException(Errno.EAGAIN, "the chunk was written or moved", e)
                                : e;
                    } finally {
                        io.forgetChunks(found.at.inode(), index, index + 1);
                    }
                });
    }

    /**
     * Gives an existing pack the class of its rule, and returns whether it had another one. The
     * servers then move its fragments.
     */
    private boolean reclassify(Found found, DiskClass wanted) {
        long pack = found.answer.pack();
        var request = request(found.at).setReclassify(pack).setDiskClass(wanted.field());
        return pack != 0
                && wanted != DiskClass.NONE
                && PackReader.granted(calls.begin(request.build())).getReclassified();
    }

    /**
     * Returns whether the chunk has changed since it was looked up. That can explain an EIO,
     * because a read fails once a writer has ended the reader's epoch and lease.
     */
    private boolean hasChanged(Call call, InodeId inode, Found before) {
        long index = before.at.index();
        io.forgetChunks(before.at.inode(), index, index + 1);
        return !(find(call, inode, index, ChunkIo.Use.FREEZE).answer.chunk()
                        instanceof OpenChunk now
                && before.answer.chunk() instanceof OpenChunk then
                && now.epoch() == then.epoch());
    }

    private static PackResult attempts(Supplier<PackResult> attempt) {
        for (int count = 1; ; count++) {
            try {
                return attempt.get();
            } catch (FsException e) {
                if (e.errno() != Errno.EAGAIN || count == ATTEMPTS) {
                    throw e;
                }
                LOG.info("A chunk is packed anew: {}", e.getMessage());
                Poll.pause(Duration.ofMillis(count * PAUSE_MS));
            }
        }
    }

    private PackResult pack(OpenChunk chunk, PackOptions options, PackImage image) {
        observer.accept(PackStep.READ);
        List<StampRun> stamps = PackParts.await(parts.io().agreedStamps(chunk));
        long sectors =
                stamps.stream()
                        .filter(stamp -> !stamp.hole())
                        .mapToLong(stamp -> stamp.run().count())
                        .sum();
        if (chunk.pack() == 0 && sectors * SECTOR < Math.max(1, options.bytesMin())) {
            return PackResult.unchanged(Fate.TOO_SMALL);
        }
        new ChunkLoader(io, packs, chunk, image).load(stamps);
        return store(
                request(chunk.position()).setChunk(chunk.id().value()).setEpoch(chunk.epoch()),
                options,
                image,
                image.toStream(options.lz4()));
    }

    private static BeginPackRequest.Builder request(ChunkPosition at) {
        return BeginPackRequest.newBuilder().setInode(at.inode().value()).setChunkIndex(at.index());
    }

    /**
     * Stores an image of {@link PackImage#readFrom} at an empty position. The file is open for
     * writing here, and its size covers the image and is synced.
     */
    public PackResult insert(
            Call call, InodeId inode, long index, PackOptions options, PackImage image) {
        if (image.data().isEmpty()) {
            return PackResult.unchanged(Fate.TOO_SMALL);
        }
        PackIndex contents = image.toStream(options.lz4());
        PackResult result =
                attempts(
                        () ->
                                store(
                                        request(
                                                files.underLease(
                                                        call,
                                                        inode,
                                                        id -> new ChunkPosition(id, index))),
                                        options,
                                        image,
                                        contents));
        files.onInserted(call, inode, index, image.data().cardinality());
        return result;
    }

    private PackResult store(
            BeginPackRequest.Builder request,
            PackOptions options,
            PackImage image,
            PackIndex index) {
        MasterKey master = parts.keys().masterForWrites();
        byte[] fingerprint =
                options.dedup() ? master.fingerprint(identity(options.code(), index)) : new byte[0];
        request.setDiskClass(options.diskClass().field())
                .setForm(
                        PackCodec.encode(
                                new PackForm(
                                        options.code(),
                                        index.streamSectors(),
                                        image.data().cardinality(),
                                        master.wrap(master.newChunkKey()),
                                        fingerprint)));
        ReentrantLock turn =
                options.dedup()
                        ? turns.get(Byte.toUnsignedInt(fingerprint[0]))
                        : new ReentrantLock();
        turn.lock();
        try {
            PackGrant grant = PackReader.granted(calls.begin(request.build()));
            if (grant.getExists() && isRight(drafted(request, grant), index)) {
                commit(request, grant, List.of());
                return new PackResult(
                        Fate.DEDUPLICATED, (long) image.data().cardinality() * SECTOR, 0);
            }
            grant =
                    grant.getExists()
                            ? PackReader.granted(calls.begin(request.setFresh(true).build()))
                            : grant;
            OpenPack pack = drafted(request, grant);
            List<byte[]> hashes =
                    new PackWriter(pack, ciphertexts)
                            .write(image.bytes(), () -> observer.accept(PackStep.WRITE));
            observer.accept(PackStep.READ_BACK);
            readBack(pack, index, lastFragments(options.code()));
            commit(request, grant, hashes);
            return new PackResult(
                    Fate.PACKED,
                    (long) image.data().cardinality() * SECTOR,
                    pack.row().form().storedSectors() * SECTOR);
        } finally {
            turn.unlock();
        }
    }

    /**
     * Returns the hash that identifies a chunk for deduplication. It covers the bytes and the
     * holes, and also the erasure code, so that no chunk gets a weaker code than requested.
     */
    private static byte[] identity(ErasureCode code, PackIndex index) {
        MessageDigest all = Sha256.begin();
        all.update(new byte[] {(byte) code.data(), (byte) code.parity()});
        all.update(index.sha256());
        return all.digest(index.data().toByteArray());
    }

    private OpenPack drafted(BeginPackRequest.Builder request, PackGrant grant) {
        BeginPackRequest renewal = request.clone().setRenew(grant.getPack().getId()).build();
        return new OpenPack(parts, grant, () -> PackReader.granted(calls.begin(renewal)));
    }

    private static int lastFragments(ErasureCode code) {
        return ((1 << code.data()) - 1) << code.parity();
    }

    /**
     * Verifies an existing pack before it is shared. The data fragments are read too, because no
     * node has acknowledged any of its fragments to this packer.
     */
    private static boolean isRight(OpenPack equal, PackIndex index) {
        ErasureCode code = equal.row().form().code();
        try {
            readBack(equal, index, (1 << code.data()) - 1);
            readBack(equal, index, lastFragments(code));
            return true;
        } catch (FsException e) {
            LOG.warn("An equal chunk does not share pack {}: {}", equal.row().id(), e.getMessage());
            return false;
        }
    }

    private static void readBack(OpenPack pack, PackIndex expected, int fragments) {
        PackIndex found;
        try {
            found = PackReader.verify(pack, fragments);
        } catch (FsException e) {
            throw e.errno() == Errno.EIO
                    ? new FsException(
                            Errno.EAGAIN, "the pack was not read back: " + e.getMessage(), e)
                    : e;
        }
        FsException.require(
                MessageDigest.isEqual(found.sha256(), expected.sha256())
                        && found.data().equals(expected.data()),
                Errno.EIO,
                "the pack was read back with other contents");
    }

    private void commit(BeginPackRequest.Builder begun, PackGrant grant, List<byte[]> hashes) {
        observer.accept(PackStep.COMMIT);
        CommitPackReply reply =
                calls.commit(
                        CommitPackRequest.newBuilder()
                                .setInode(begun.getInode())
                                .setChunkIndex(begun.getChunkIndex())
                                .setPack(grant.getPack().getId())
                                .addAllHashes(hashes.stream().map(ByteString::copyFrom).toList())
                                .build());
        if (reply.getErrno() != 0) {
            throw new FsException(Errno.of(reply.getErrno()), reply.getMessage());
        }
        observer.accept(PackStep.DONE);
    }

    @Override
    public void close() {
        ciphertexts.close();
    }
}
