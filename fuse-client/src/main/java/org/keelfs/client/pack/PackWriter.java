package org.keelfs.client.pack;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.quorum.FragmentIo;
import org.keelfs.client.quorum.NodeResult;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Stripes;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.parity.Parity;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.schema.Fragment;

/**
 * Writes an erasure-coded chunk (pack): encrypts its stream, computes the parity, and stores all
 * fragments durably. Confined to one thread.
 */
final class PackWriter {
    /** Rows of one WRITE to each node. */
    private static final int BATCH_ROWS = 128;

    /** Number of batches in flight, so that the nodes can sync some while the next is encrypted. */
    private static final int WINDOW = 3;

    /**
     * Maximum attempts of a WRITE that gets no reply. A busy node refuses requests for a moment.
     */
    private static final int ATTEMPTS = 4;

    private static final long PAUSE_MS = 200;
    private static final int STORED = Payload.STORED_SECTOR_BYTES;

    private record SentWrite(
            int fragment, RegisterRequest.Write request, CompletableFuture<NodeResult> answer) {}

    private final OpenPack pack;
    private final BufferPool pool;
    private final Stripes stripes;
    private final Deque<SentWrite> sent = new ArrayDeque<>();
    private final Deque<PayloadBuffer> held = new ArrayDeque<>();

    PackWriter(OpenPack pack, BufferPool pool) {
        this.pack = pack;
        this.pool = pool;
        this.stripes = pack.row().form().stripes();
    }

    /**
     * Writes the fragments, and returns the SHA-256 of each once all of them are durable. EAGAIN
     * means that the caller should start again with different ids and nodes.
     */
    List<byte[]> write(ByteBuffer stream, Runnable beforeLabels) {
        int count = stripes.code().fragments();
        List<MessageDigest> digests = Stream.generate(Sha256::begin).limit(count).toList();
        try {
            for (int row = 0; row < stripes.rows(); row += BATCH_ROWS) {
                awaitAllBut((WINDOW - 1) * count);
                var rows = SectorRun.between(row, Math.min(stripes.rows(), row + BATCH_ROWS));
                List<PayloadBuffer> batch = allocate(rows.count());
                encrypt(stream, rows, batch);
                Parity.encode(stripes.code(), batch.stream().map(PayloadBuffer::bytes).toList());
                for (int i = 0; i < count; i++) {
                    digests.get(i).update(batch.get(i).bytes());
                    send(i, Stripes.sectorsOf(rows), batch.get(i));
                }
            }
            List<byte[]> hashes = digests.stream().map(MessageDigest::digest).toList();
            beforeLabels.run();
            List<PayloadBuffer> labels = allocate(Stripes.LABEL_SECTORS);
            for (int i = 0; i < count; i++) {
                FragmentLabel.write(pack.row().withHashes(hashes), i, labels.get(i).bytes());
                send(i, new SectorRun(0, Stripes.LABEL_SECTORS), labels.get(i));
            }
            awaitAllBut(0);
            return hashes;
        } finally {
            held.forEach(PayloadBuffer::release);
        }
    }

    /** One buffer for each fragment. */
    private List<PayloadBuffer> allocate(int sectors) {
        var batch = new ArrayList<PayloadBuffer>();
        try {
            while (batch.size() < stripes.code().fragments()) {
                batch.add(
                        pool.allocate(
                                sectors * STORED, pack.parts().io().config().operationTimeoutMs()));
                held.add(batch.getLast());
            }
            return batch;
        } catch (InterruptedException e) {
            throw PackParts.interrupted();
        } catch (BudgetExceededException e) {
            throw new FsException(
                    Errno.EIO, "no free send buffer: the storage nodes are too slow", e);
        }
    }

    private void encrypt(ByteBuffer stream, SectorRun rows, List<PayloadBuffer> batch) {
        try (SectorCipher.Pass pass = pack.begin(pack.parts().keys().masterForWrites())) {
            for (int i = 0; i < stripes.code().data(); i++) {
                ByteBuffer stored = batch.get(i).bytes();
                for (int row = rows.first(); row < rows.end(); row++) {
                    int sector = stripes.sectorAt(i, row);
                    int at = (row - rows.first()) * STORED;
                    if (sector < stripes.streamSectors()) {
                        pass.encrypt(sector, stream, sector * SectorRun.SECTOR_BYTES, stored, at);
                    } else {
                        Parity.putChecksums(stored.put(at, new byte[STORED]).slice(at, STORED));
                    }
                }
            }
        }
    }

    private void send(int i, SectorRun run, PayloadBuffer bytes) {
        Fragment fragment = pack.row().fragments().get(i);
        var request =
                new RegisterRequest.Write(
                        fragment.id(), fragment.epoch(), run, fragment.timestamp(), bytes);
        sent.add(
                new SentWrite(
                        i,
                        request,
                        pack.parts().io().ask(pack.places().holders().get(i), request)));
    }

    private void awaitAllBut(int writes) {
        while (sent.size() > writes) {
            awaitStored(sent.remove());
            held.remove().release();
        }
    }

    private void awaitStored(SentWrite write) {
        FragmentIo io = pack.parts().io();
        NodeResult answer = PackParts.await(write.answer);
        for (int attempt = 1; answer.reply() == null && attempt < ATTEMPTS; attempt++) {
            Poll.pause(Duration.ofMillis(attempt * PAUSE_MS));
            answer =
                    PackParts.await(
                            io.ask(pack.refresh().holders().get(write.fragment), write.request));
        }
        answer.release();
        RegisterReply reply = answer.reply();
        if (reply instanceof RegisterReply.Stored) {
            return;
        }
        String node = io.describe(pack.places().nodes(1 << write.fragment));
        if (reply instanceof RegisterReply.Refused(var reason)
                && reason == RegisterReply.Reason.NO_SPACE) {
            throw new FsException(Errno.ENOSPC, "no space for a fragment at " + node);
        }
        throw new FsException(
                Errno.EAGAIN,
                "a fragment is not stored: "
                        + (reply == null ? answer.why() : node + " answers " + reply));
    }
}
