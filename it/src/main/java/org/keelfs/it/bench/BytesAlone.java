package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntToDoubleFunction;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.DamagedSectorException;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;

/**
 * Measures the throughput limit that encryption, TLS and copying impose: {@code BytesAlone DIR
 * MIB}. Data passes from a file through the Keelfs cipher and transport into three files, and back
 * from one of them. The source file stands in for the kernel's page cache. FUSE, caching, the
 * replication protocol, and a node's index and checksums are left out.
 */
public final class BytesAlone {
    private static final int NODES = 3;
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int STORED = Payload.STORED_SECTOR_BYTES;
    private static final int RUN = 256;
    private static final int IN_FLIGHT = 4;
    private static final int SYNCED_WRITES = 5_000;
    private static final int WARM_UP_ROUNDS = 3;
    private static final int ROUNDS = 3;
    private static final long TIMEOUT_MS = 60_000;

    private final BufferPool pool = new BufferPool("runs", 64 << 20);
    private final SectorCipher cipher = new SectorCipher();
    private final ChunkKey key = MasterKey.random().newChunkKey();
    private final ByteBuffer plain = ByteBuffer.allocateDirect(RUN * SECTOR);
    private final List<RpcClient> nodes = new ArrayList<>();
    private final List<FileChannel> logs = new ArrayList<>();
    private final FileChannel pages;

    private BytesAlone(Path directory) throws IOException {
        pages = open(directory.resolve("pages"));
        var authority = CertificateAuthority.create(directory.resolve("pki"));
        var client =
                new RpcTransport(
                        authority.issue("client", Role.CLIENT, List.of()), RpcConfig.DEFAULT);
        for (int i = 0; i < NODES; i++) {
            FileChannel log = open(directory.resolve("log" + i));
            var node =
                    new RpcTransport(
                            authority.issue("node" + i, Role.NODE, List.of()), RpcConfig.DEFAULT);
            var server =
                    node.listen(
                            new InetSocketAddress("127.0.0.1", 0),
                            RpcAccessPolicy.STORAGE_NODE,
                            request -> serve(request, log));
            logs.add(log);
            nodes.add(client.connect("127.0.0.1", server.address().getPort(), Role.NODE, 1));
        }
    }

    private static FileChannel open(Path file) throws IOException {
        return FileChannel.open(
                Files.createFile(file), StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    /** Leaves its files in DIR. */
    public static void main(String[] args) throws IOException {
        var bytes = new BytesAlone(Files.createDirectories(Path.of(args[0])));
        int mib = Integer.parseInt(args[1]);
        var rounds = new ArrayList<List<Double>>();
        for (int i = 0; i < WARM_UP_ROUNDS + ROUNDS; i++) {
            rounds.add(
                    List.of(
                            bytes.write(mib, RUN, IN_FLIGHT),
                            bytes.read(mib),
                            bytes.write(SYNCED_WRITES, 1, 1)));
        }
        IntToDoubleFunction median =
                at ->
                        DirectoryBench.median(
                                rounds.stream()
                                        .skip(WARM_UP_ROUNDS)
                                        .map(round -> round.get(at))
                                        .toList());
        System.out.printf(
                "encryption, TLS and copies alone: write %.0f MiB/s, read %.0f MiB/s, 4 KiB with fdatasync %.0f/s%n",
                median.applyAsDouble(0), median.applyAsDouble(1), median.applyAsDouble(2));
    }

    /**
     * Serves a request. One with a payload is a write. Otherwise its body holds the number of the
     * run to read.
     */
    private void serve(RpcRequest request, FileChannel log) {
        try {
            if (request.payload().length() > 0) {
                int _ = log.write(request.payload().bytes());
                log.force(false);
                request.reply(body(0));
            } else {
                PayloadBuffer run = pool.allocate(RUN * STORED);
                int _ =
                        log.read(
                                run.bytes(),
                                request.decode(SealedRequest.parser()).getChunk() * RUN * STORED);
                request.reply(body(0), List.of(run));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static SealedRequest body(long run) {
        return SealedRequest.newBuilder().setChunk(run).build();
    }

    private double write(int runs, int sectors, int inFlight) throws IOException {
        for (FileChannel log : logs) {
            log.truncate(0);
        }
        var calls = new ArrayDeque<CompletableFuture<RpcReply>>();
        long startNs = System.nanoTime();
        for (int i = 0; i < runs; i++) {
            int _ = pages.read(plain.slice(0, sectors * SECTOR), (long) i * sectors * SECTOR);
            PayloadBuffer run = pool.allocate(sectors * STORED);
            ByteBuffer stored = run.bytes();
            try (var pass = pass()) {
                for (int at = 0; at < sectors; at++) {
                    pass.encrypt(at, plain, at * SECTOR, stored, at * STORED);
                }
            }
            for (RpcClient node : nodes) {
                calls.add(node.call(Rpcs.SECTORS, body(i), List.of(run.retain()), TIMEOUT_MS));
            }
            run.release();
            // A majority is enough: the last node may be one run behind.
            while (calls.size() > (inFlight - 1) * NODES + 1) {
                calls.remove().join().release();
            }
        }
        calls.forEach(call -> call.join().release());
        return DirectoryBench.perSecond(runs, startNs);
    }

    private double read(int runs) throws IOException {
        pages.truncate(0);
        var calls = new ArrayDeque<CompletableFuture<RpcReply>>();
        long startNs = System.nanoTime();
        for (int i = 0; i < runs; i++) {
            for (int next = i + calls.size(); next < Math.min(runs, i + IN_FLIGHT); next++) {
                calls.add(
                        nodes.get(next % NODES)
                                .call(Rpcs.SECTORS, body(next), List.of(), TIMEOUT_MS));
            }
            RpcReply reply = calls.remove().join();
            ByteBuffer stored = reply.payload().bytes();
            try (var pass = pass()) {
                for (int at = 0; at < RUN; at++) {
                    pass.decrypt(at, stored, at * STORED, plain, at * SECTOR);
                }
            } catch (DamagedSectorException e) {
                throw new IOException(e);
            }
            reply.release();
            int _ = pages.write(plain.duplicate());
        }
        return DirectoryBench.perSecond(runs, startNs);
    }

    private SectorCipher.Pass pass() {
        var pass = cipher.begin();
        pass.use(key, 1, new Timestamp(1, 1, 1));
        return pass;
    }
}
