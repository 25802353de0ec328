package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;

/** The server gets no size and no rename that depends on bytes which the nodes refuse. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class BytesFirstTest {
    private static final Call CALL = OneMount.CALL;
    private static final Name OLD = Name.of("old");
    private static final Name NEW = Name.of("new");
    private static final long STORED = 4_096;

    private final OneMountServer server = new OneMountServer();
    private Runnable afterLookup = () -> {};

    @AutoClose
    private final OneMount mount = new OneMount(this::call, OneMount.answering(this::answer));

    private final InodeId file =
            mount.vfs
                    .create(CALL, InodeId.ROOT, NEW, 0644, OpenFlags.EXCLUSIVE)
                    .entry()
                    .attributes()
                    .inode();
    private boolean dirty;

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        if (body instanceof AcquireLeaseRequest) {
            return Replies.of(
                    AcquireLeaseReply.newBuilder()
                            .setInode(AttributesCodec.encode(server.attributes(file)))
                            .setLease(Replies.grant(file, LeaseMode.WRITE, 1_000))
                            .build());
        }
        if (!(body instanceof LookupRequest lookup)) {
            return server.call(method, body, payload, timeoutMs);
        }
        Name name = Name.of(lookup.getName().toStringUtf8());
        var reply = server.lookup(InodeId.ROOT, name).build();
        if (name.equals(OLD)) {
            afterLookup.run();
        }
        return Replies.of(reply);
    }

    private Object answer(String method, Object[] arguments) {
        boolean refused = dirty && arguments != null && file.equals(arguments[0]);
        return switch (method) {
            case "write" -> true;
            case "isDirty" -> refused;
            case "storedSize" -> refused ? STORED : null;
            case "takeFlushed" -> List.of(file);
            case "flush" -> {
                if (refused) {
                    throw new FsException(Errno.ENOSPC);
                }
                yield null;
            }
            default -> null;
        };
    }

    private void write() {
        mount.vfs.write(CALL, file, 0, 0, ByteBuffer.allocate(10_000), 0, false, false);
        dirty = true;
    }

    private void createOldElsewhere() {
        var create = CreateCommand.of(InodeId.ROOT, OLD, FileType.REGULAR.modeBits());
        var _ = server.apply(new IssuedCommand(Caller.ROOT, 5, create));
    }

    private void truncate(long size) {
        var change = new AttributeChange(null, null, null, size, null, null, null, 0, false);
        mount.vfs.setAttributes(CALL, file, change);
    }

    private void assertRenameFails(Errno errno, Name from, Name to, int flags) {
        var e =
                assertThrows(
                        FsException.class,
                        () -> mount.vfs.rename(CALL, InodeId.ROOT, from, InodeId.ROOT, to, flags));
        assertEquals(errno, e.errno());
        assertEquals(file.value(), server.lookup(InodeId.ROOT, NEW).getInode().getInode());
    }

    @Test
    void theBackgroundSendsTheSizeOfTheStoredBytes() {
        write();
        mount.vfs.sendSettled();
        assertEquals(STORED, server.attributes(file).size());
        dirty = false;
        mount.vfs.sendSettled();
        assertEquals(10_000, server.attributes(file).size());
    }

    @Test
    void aTruncationStoresOnlyBytesThatStay() {
        write();
        assertEquals(Errno.ENOSPC, assertThrows(FsException.class, () -> truncate(9_000)).errno());
        assertEquals(0, server.attributes(file).size());
        truncate(STORED);
        assertEquals(STORED, server.attributes(file).size());
    }

    @Test
    void anUnmountSendsNoSizeForRefusedBytes() {
        write();
        assertThrows(FsException.class, () -> mount.vfs.finalFlush().flushAll());
        assertEquals(STORED, server.attributes(file).size());
    }

    @Test
    void aNameThatIsTakenAfterItsLookupIsNotReplaced() {
        write();
        afterLookup = this::createOldElsewhere;
        assertRenameFails(Errno.ENOSPC, NEW, OLD, 0);
    }

    @Test
    void anExchangeNeedsTheBytesOfBothFiles() {
        write();
        createOldElsewhere();
        assertRenameFails(Errno.ENOSPC, NEW, OLD, RenameCommand.EXCHANGE);
        assertRenameFails(Errno.ENOSPC, OLD, NEW, RenameCommand.EXCHANGE);
    }

    @Test
    void aFileThatHasLostBytesReplacesNoOther() {
        write();
        mount.vfs.onSessionLost();
        dirty = false;
        createOldElsewhere();
        assertRenameFails(Errno.EIO, NEW, OLD, 0);
    }

    @Test
    void aWriterLeavesNoGapWhereItsBytesWereLost() {
        long handle = mount.vfs.open(CALL, file, OpenFlags.WRITE_ONLY).handle();
        write();
        mount.vfs.onSessionLost();
        dirty = false;
        var next = ByteBuffer.allocate(10);
        var e =
                assertThrows(
                        FsException.class,
                        () -> mount.vfs.write(CALL, file, handle, 10_000, next, 0, false, false));
        assertTrue(e.getMessage().contains("an earlier write was lost"), e::toString);
    }

    @Test
    void aFreeNameNeedsNoBytes() {
        write();
        mount.vfs.rename(CALL, InodeId.ROOT, NEW, InodeId.ROOT, OLD, 0);
        assertEquals(file.value(), server.lookup(InodeId.ROOT, OLD).getInode().getInode());
    }
}
