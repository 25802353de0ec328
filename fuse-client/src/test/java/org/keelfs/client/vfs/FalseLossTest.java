package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Clock;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ResumeReply;

/** A mount that was unreachable must not report a loss when it has lost nothing. */
@Timeout(60)
class FalseLossTest {
    private static final Call CALL = OneMount.CALL;

    private final OneMountServer server = new OneMountServer();
    private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();

    /** While this is incomplete, the server applies commands, but its replies do not arrive. */
    private volatile CompletableFuture<Boolean> connected = CompletableFuture.completedFuture(true);

    @AutoClose
    private final OneMount mount =
            new OneMount(
                    this::call,
                    OneMount.answering((method, _) -> method.equals("write") ? true : null));

    /** Each renewal reports a suspension, after which all leases are lost. */
    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return switch (method.name()) {
            case "RENEW" -> {
                // This renewal is the last step of a resumption.
                if (((RenewRequest) body).getReclaimedIncarnation() == 2) {
                    resumed.complete(true);
                }
                yield Replies.of(
                        RenewReply.newBuilder().setServerIncarnation(2).setSuspended(true).build());
            }
            case "BEGIN_RESUME", "RESUME" -> Replies.of(ResumeReply.getDefaultInstance());
            case "RECLAIM_LEASES" -> {
                int count = ((ReclaimLeasesRequest) body).getLeasesCount();
                yield Replies.of(
                        ReclaimLeasesReply.newBuilder()
                                .addAllGenerations(Collections.nCopies(count, 0L))
                                .addAllVerdicts(
                                        Collections.nCopies(count, LeaseVerdict.LOST.ordinal()))
                                .build());
            }
            default ->
                    server.call(method, body, payload, timeoutMs)
                            .thenCombine(connected, (reply, _) -> reply);
        };
    }

    private Created writeUnnamedFile() {
        Created made = mount.vfs.createUnnamed(CALL, InodeId.ROOT, 0600, OpenFlags.READ_WRITE);
        mount.vfs.write(
                CALL,
                made.entry().attributes().inode(),
                made.opened().handle(),
                0,
                ByteBuffer.allocate(10),
                0,
                false,
                false);
        return made;
    }

    private int conflictsAfterASuspension() {
        mount.session.renew();
        resumed.join();
        return mount.vfs.conflicts().report(InodeId::toString).getCount();
    }

    private void closeUnnamedFileWithoutReply() {
        Created made = writeUnnamedFile();
        InodeId file = made.entry().attributes().inode();
        connected = new CompletableFuture<>();
        mount.session.execute(
                () -> mount.vfs.release(CALL, file, made.opened().handle(), 0, false));
        await().until(() -> !server.knows(file));
    }

    @Test
    void anUnnamedFileThatWasClosedJustBeforeTheSuspensionIsNoConflict() {
        closeUnnamedFileWithoutReply();
        assertEquals(0, conflictsAfterASuspension());
        assertEquals(List.of(), mount.vfs.finalFlush().lost());
    }

    /** A restarted server refuses to grant the lease of a deleted file, with the same effect. */
    @Test
    void anUnnamedFileThatWasClosedJustBeforeTheLossOfItsLeaseIsNoConflict() {
        closeUnnamedFileWithoutReply();
        mount.vfs.onSessionLost();
        mount.vfs.sendSettled();
        assertEquals(0, mount.vfs.conflicts().report(InodeId::toString).getCount());
        assertEquals(List.of(), mount.vfs.finalFlush().lost());
    }

    @Test
    void anUnnamedFileThatIsStillOpenIsAConflict() {
        var _ = writeUnnamedFile();
        assertEquals(1, conflictsAfterASuspension());
    }

    /**
     * The mount would give the position of that entry to its next new name, and report the server's
     * different outcome as a loss.
     */
    @Test
    void aNameThatIsCommittedWhileTheLeaseIsUnusableMakesTheNextPositionUnknown() {
        var cache = new MetadataCache(10, 10, MountRecord.NONE);
        var writer =
                new NamespaceWriter(
                        mount.session,
                        mount.leases,
                        cache,
                        Clock.SYSTEM,
                        true,
                        OneMount.TIMEOUT_MS,
                        MountRecord.NONE,
                        () -> false);
        cache.learnNewDirectory(InodeId.ROOT, InodeId.ROOT);
        long position = cache.directory(InodeId.ROOT).nextPosition();

        try (var change = new DirectoryChange(mount.leases, writer, cache, InodeId.ROOT)) {
            change.settled();
            change.put(Name.of("f"), new Child(new InodeId(7), FileType.REGULAR, position));
        }
        assertEquals(0, cache.directory(InodeId.ROOT).nextPosition());
    }
}
