package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;

/**
 * Another mount changes a name after unlink(2) or rename(2) has looked it up. This mount must drop
 * the bytes of the file that the server has removed, and of no other file.
 */
@Timeout(60)
class ReplacedMeanwhileTest {
    private static final Name SOURCE = Name.of("source");
    private static final Name TARGET = Name.of("target");
    private static final Name OTHER = Name.of("other");

    private final OneMountServer server = new OneMountServer();
    private final List<Object> abandoned = new CopyOnWriteArrayList<>();
    private Runnable meanwhile = () -> {};

    @AutoClose
    private final OneMount mount =
            new OneMount(
                    new Changing(),
                    OneMount.answering(
                            (method, arguments) ->
                                    method.equals("abandon") ? abandoned.add(arguments[0]) : null));

    private final class Changing implements RpcCaller {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (!(body instanceof LookupRequest lookup)) {
                return server.call(method, body, payload, timeoutMs);
            }
            Name name = Name.of(lookup.getName().toStringUtf8());
            var reply = server.lookup(InodeId.ROOT, name).build();
            if (name.equals(TARGET)) {
                meanwhile.run();
            }
            return Replies.of(reply);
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

    /** The target is a file that outlives this name. */
    private void createTargetWithTwoLinks() {
        elsewhere(new LinkCommand(createElsewhere(TARGET), InodeId.ROOT, Name.of("link")));
    }

    /** Returns the file that has the target's name after the lookup. */
    private InodeId replaceTargetMeanwhile() {
        meanwhile = this::renameOtherToTarget;
        return createElsewhere(OTHER);
    }

    private void renameOtherToTarget() {
        elsewhere(new RenameCommand(InodeId.ROOT, OTHER, InodeId.ROOT, TARGET, 0));
    }

    private void renameOverTarget() {
        var _ = createElsewhere(SOURCE);
        mount.vfs.rename(OneMount.CALL, InodeId.ROOT, SOURCE, InodeId.ROOT, TARGET, 0);
    }

    private void assertDroppedLater(InodeId removed) {
        assertEquals(List.of(), abandoned);
        mount.vfs.sendSettled();
        assertEquals(List.of(removed), abandoned);
        assertFalse(server.knows(removed));
    }

    /** No recall pins the file: the server does not recall the leases of the mount that asks. */
    private void assertOpenFileOutlives(Runnable removal) {
        Created made =
                mount.vfs.create(OneMount.CALL, InodeId.ROOT, OTHER, 0644, OpenFlags.EXCLUSIVE);
        InodeId file = made.entry().attributes().inode();
        meanwhile = this::renameOtherToTarget;
        removal.run();
        mount.vfs.sendSettled();
        assertTrue(server.knows(file), "open");
        assertEquals(List.of(), abandoned);
        mount.vfs.release(OneMount.CALL, file, made.opened().handle(), 0, false);
        assertFalse(server.knows(file), "closed");
    }

    @Test
    void anOpenFileOutlivesAnUnlinkThatLookedUpAnotherFile() {
        createTargetWithTwoLinks();
        assertOpenFileOutlives(() -> mount.vfs.unlink(OneMount.CALL, InodeId.ROOT, TARGET));
    }

    @Test
    void anOpenFileOutlivesARenameThatLookedUpAnotherFile() {
        createTargetWithTwoLinks();
        assertOpenFileOutlives(this::renameOverTarget);
    }

    @Test
    void anOpenFileOutlivesARenameThatLookedUpNoFile() {
        assertOpenFileOutlives(this::renameOverTarget);
    }

    /** Two mounts rotate the same log. */
    @Test
    void anOpenFileOutlivesARenameThatLookedItUpAsItsSource() {
        Created made =
                mount.vfs.create(OneMount.CALL, InodeId.ROOT, OTHER, 0644, OpenFlags.EXCLUSIVE);
        meanwhile =
                () -> {
                    renameOtherToTarget();
                    var _ = createElsewhere(OTHER);
                };
        mount.vfs.rename(OneMount.CALL, InodeId.ROOT, OTHER, InodeId.ROOT, TARGET, 0);
        mount.vfs.sendSettled();
        assertTrue(server.knows(made.entry().attributes().inode()));
    }

    @Test
    void unlinkDropsTheFileThatTheServerRemoved() {
        createTargetWithTwoLinks();
        InodeId removed = replaceTargetMeanwhile();
        mount.vfs.unlink(OneMount.CALL, InodeId.ROOT, TARGET);
        assertDroppedLater(removed);
    }

    @Test
    void renameDropsTheFileThatTheServerRemoved() {
        createTargetWithTwoLinks();
        InodeId removed = replaceTargetMeanwhile();
        renameOverTarget();
        assertDroppedLater(removed);
    }

    @Test
    void renameDropsAFileThatItsLookupDidNotFind() {
        InodeId removed = replaceTargetMeanwhile();
        renameOverTarget();
        assertDroppedLater(removed);
    }

    /** A program here may open the file during the unlink, and no recall pins it then. */
    @Test
    void unlinkKeepsAFileThatHasLostItsOtherNameMeanwhile() {
        createTargetWithTwoLinks();
        meanwhile = () -> elsewhere(new UnlinkCommand(InodeId.ROOT, Name.of("link"), false));
        mount.vfs.unlink(OneMount.CALL, InodeId.ROOT, TARGET);
        assertEquals(List.of(), abandoned);
    }

    @Test
    void renameKeepsAFileThatHasLostItsOtherNameMeanwhile() {
        createTargetWithTwoLinks();
        meanwhile = () -> elsewhere(new UnlinkCommand(InodeId.ROOT, Name.of("link"), false));
        renameOverTarget();
        assertEquals(List.of(), abandoned);
    }

    @Test
    void renameDropsNoFileWhenTheNameHasBecomeFree() {
        createTargetWithTwoLinks();
        meanwhile = () -> elsewhere(new UnlinkCommand(InodeId.ROOT, TARGET, false));
        renameOverTarget();
        assertEquals(List.of(), abandoned);
    }
}
