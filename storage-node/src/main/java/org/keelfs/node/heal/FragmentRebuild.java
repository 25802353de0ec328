package org.keelfs.node.heal;

import com.google.protobuf.ByteString;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Stripes;
import org.keelfs.model.Timestamp;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.index.RecordsOnly;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreFailedException;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.proto.RebuildProto.RebuildReply;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds one fragment of an erasure-coded chunk (pack) on this node, writing it just as the
 * pack's creator would have. Used by one thread at a time.
 */
final class FragmentRebuild {
    private static final Logger LOG = LoggerFactory.getLogger(FragmentRebuild.class);

    private final SectorStore store;
    private final ChunkIndex index;
    private final RebuildRequest order;
    private final ChunkId id;

    FragmentRebuild(SectorStore store, ChunkIndex index, RebuildRequest order) {
        this.store = store;
        this.index = index;
        this.order = order;
        this.id = new ChunkId(order.getId());
    }

    /**
     * Registers the new id with the store. Otherwise the deletion of a newer chunk could raise the
     * node's floor above the fragment's epoch while the request is queued (R11). Never blocks.
     */
    void announce() {
        var _ = ask(new RegisterRequest.Promise(id, order.getEpoch(), null));
    }

    /**
     * Rebuilds the fragment, and returns the reply once it is durable or the rebuild has failed.
     */
    RebuildReply run(FragmentSources sources) {
        var reply = RebuildReply.newBuilder();
        try {
            byte[] hash = writeRows(sources);
            PackRow pack = sources.pack();
            if (Arrays.equals(hash, pack.fragments().get(order.getIndex()).sha256())) {
                writeLabel(sources);
            } else {
                sources.findBad();
            }
            store.commit().awaitDurable(store.commit().appendedPosition());
            reply.setSha256(ByteString.copyFrom(hash))
                    .setBytes(
                            (long) pack.form().stripes().fragmentSectors()
                                    * Payload.STORED_SECTOR_BYTES);
        } catch (FsException | StoreFailedException | BudgetExceededException e) {
            LOG.info(
                    "A fragment of pack {} is not rebuilt yet: {}",
                    sources.pack().id(),
                    e.getMessage());
            reply.setRefused(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            reply.setRefused("this node stops");
        }
        return reply.addAllBad(sources.bad()).build();
    }

    private byte[] writeRows(FragmentSources sources) throws InterruptedException {
        MessageDigest digest = Sha256.begin();
        for (SectorRun run : sources.pieces()) {
            long beganNs = System.nanoTime();
            PayloadBuffer piece = sources.allocate(run);
            try {
                sources.fill(run, piece.bytes());
                digest.update(piece.bytes());
                write(run, piece);
            } finally {
                piece.release();
            }
            sources.pause(beganNs);
        }
        return digest.digest();
    }

    /**
     * Writes the label. Only a complete and correct fragment gets one, because fsck trusts labels
     * after a restore.
     */
    private void writeLabel(FragmentSources sources) throws InterruptedException {
        var run = new SectorRun(0, Stripes.LABEL_SECTORS);
        PayloadBuffer label = sources.allocate(run);
        try {
            FragmentLabel.write(sources.pack(), order.getIndex(), label.bytes());
            write(run, label);
        } finally {
            label.release();
        }
    }

    private void write(SectorRun run, PayloadBuffer sectors) throws InterruptedException {
        store.awaitCapacity(sectors.length());
        FsException.require(store.hasSpace(sectors.length()), Errno.ENOSPC, "no space on the disk");
        long epoch = order.getEpoch();
        RegisterReply reply =
                ask(new RegisterRequest.Write(id, epoch, run, Timestamp.ofPack(epoch), sectors));
        if (!(reply instanceof RegisterReply.Stored)) {
            throw new FsException(Errno.EAGAIN, "the store answers " + reply);
        }
    }

    private RegisterReply ask(RegisterRequest request) {
        var replies = new ArrayList<RegisterReply>(1);
        var effects =
                new RecordsOnly(index) {
                    @Override
                    public void reply(Integer token, RegisterReply reply, long position) {
                        replies.add(reply);
                    }
                };
        synchronized (index.lock(id)) {
            new ReplicaRegister<Integer>(index)
                    .onRequest(0, request, new Membership(true, order.getEpoch()), effects);
        }
        return replies.getFirst();
    }
}
