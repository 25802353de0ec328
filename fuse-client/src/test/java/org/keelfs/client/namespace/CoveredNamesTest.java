package org.keelfs.client.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.meta.TestSession;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.proto.MetadataProto;

/** When a mount may rely on an entry of a shared directory. */
final class CoveredNamesTest {
    private static final long TIMEOUT_MS = 10_000;
    private static final InodeId DIRECTORY = new InodeId(7);
    private static final InodeId FILE = new InodeId(8);
    private static final EntryName ENTRY = new EntryName(DIRECTORY, Name.of("file"));
    private static final UnlinkCommand UNLINK = new UnlinkCommand(DIRECTORY, ENTRY.name(), false);

    @AutoClose
    private final TestSession mount =
            new TestSession(new Opening(), new QuietListener(), TIMEOUT_MS);

    private final Leases leases = new Leases(mount.session, TIMEOUT_MS);
    private boolean isSettled = true;
    private final CoveredNames names = new CoveredNames(leases, () -> isSettled);

    private static final class Opening implements RpcCaller {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            return Replies.of(Replies.opened(1).build());
        }
    }

    @BeforeEach
    void lease() {
        mount.session.open();
        leases.onGrant(Replies.grant(DIRECTORY, MetadataProto.LeaseMode.PERMISSIONS, 1), () -> {});
        leases.onGrant(Replies.grant(FILE, MetadataProto.LeaseMode.READ, 2), () -> {});
    }

    @Test
    void aNameEndsWithTheLeaseThatCameWithIt() {
        names.learn(ENTRY, FILE);
        assertEquals(FILE, names.find(ENTRY));

        leases.onBroken(FILE);
        leases.onGrant(Replies.grant(FILE, MetadataProto.LeaseMode.READ, 3), () -> {});
        assertNull(names.find(ENTRY));
    }

    @Test
    void aReplyDuringAnOwnCommandIsIgnored() {
        try (CoveredNames.PendingChange _ = names.beginChange(UNLINK)) {
            names.learn(ENTRY, FILE);
        }
        assertNull(names.find(ENTRY));
    }

    /** The server may still apply a command whose caller has given up. */
    @Test
    void nothingIsLearnedWhileACommandHasNoReply() {
        isSettled = false;
        names.learn(ENTRY, FILE);
        isSettled = true;
        assertNull(names.find(ENTRY));
    }

    /** Another mount may have moved the file of that lease under the name. */
    @Test
    void anAbsenceEndsWithTheNextWriteLease() {
        names.learnAbsence(ENTRY);
        assertTrue(names.wasAbsent(ENTRY));
        assertNull(names.find(ENTRY));

        names.onWriteAcquired();
        assertFalse(names.wasAbsent(ENTRY));
    }
}
