package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;

/**
 * Another mount changes the old name after rename(2) has looked it up. The lookup of the new name
 * then brings a lease on the directory, so the mount caches the result of the rename.
 */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class RenamedMeanwhileTest {
    private static final Name OLD = Name.of("old");
    private static final Name NEW = Name.of("new");

    private final OneMountServer server = new OneMountServer();
    private Runnable meanwhile = () -> {};

    @AutoClose private final OneMount mount = new OneMount(new Changing(), OneMount.noBytes());

    private final class Changing implements RpcCaller {
        private boolean changed;

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (!(body instanceof LookupRequest lookup)) {
                return server.call(method, body, payload, timeoutMs);
            }
            Name name = Name.of(lookup.getName().toStringUtf8());
            if (changed || !name.equals(NEW)) {
                return Replies.of(server.lookup(InodeId.ROOT, name).build());
            }
            changed = true;
            meanwhile.run();
            var lease = Replies.grant(InodeId.ROOT, MetadataProto.LeaseMode.READ, 1_000);
            return Replies.of(server.lookup(InodeId.ROOT, name).setParentLease(lease).build());
        }
    }

    private CommandOutcome elsewhere(NamespaceCommand<?> command) {
        return CommandCodec.decode(server.apply(new IssuedCommand(Caller.ROOT, 5, command)))
                .orThrow();
    }

    private InodeId createElsewhere(Name name) {
        var create = CreateCommand.of(InodeId.ROOT, name, FileType.REGULAR.modeBits());
        return elsewhere(create).inodeOrThrow().inode();
    }

    private void rename() {
        mount.vfs.rename(OneMount.CALL, InodeId.ROOT, OLD, InodeId.ROOT, NEW, 0);
        assertTrue(mount.leases.holds(InodeId.ROOT, LeaseMode.READ));
    }

    private InodeId inodeOf(Name name) {
        return mount.vfs.lookup(OneMount.CALL, InodeId.ROOT, name).attributes().inode();
    }

    @Test
    void theNewNameHasTheFileThatTheServerMoved() {
        InodeId first = createElsewhere(OLD);
        InodeId second = createElsewhere(Name.of("second"));
        elsewhere(new LinkCommand(first, InodeId.ROOT, Name.of("first")));
        meanwhile =
                () -> {
                    elsewhere(new UnlinkCommand(InodeId.ROOT, OLD, false));
                    elsewhere(new LinkCommand(second, InodeId.ROOT, OLD));
                    elsewhere(new UnlinkCommand(InodeId.ROOT, Name.of("second"), false));
                };
        rename();
        assertEquals(second, inodeOf(NEW));
    }

    /** rename(2) does nothing when both names are links of one file. */
    @Test
    void bothNamesStayIfTheyHaveBecomeLinksOfOneFile() {
        var _ = createElsewhere(OLD);
        InodeId file = createElsewhere(NEW);
        meanwhile =
                () -> {
                    elsewhere(new UnlinkCommand(InodeId.ROOT, OLD, false));
                    elsewhere(new LinkCommand(file, InodeId.ROOT, OLD));
                };
        rename();
        assertEquals(file, inodeOf(OLD));
        assertEquals(file, inodeOf(NEW));
    }
}
