package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.metadata.MetadataServerTest.statusOf;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.base.Errno;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.rpc.TransportKind;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.*;

/** Grants, recalls and evictions, over both transports. */
@Timeout(60)
@ParameterizedClass
@EnumSource(TransportKind.class)
final class LeaseCallsTest {
    @Parameter TransportKind kind;
    @AutoClose private TestServer server;
    private TestServer.Mount a;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        mountAt(TestServer.withLongTerms(directory));
    }

    private void mountAt(TestServer started) throws Exception {
        server = started;
        server.kind = kind;
        a = server.mount("a");
    }

    @Test
    void aFileIsCreatedLookedUpAndItsAbsenceIsLeased() {
        LookupReply absent = a.lookup(a.root, "f");
        assertEquals(Errno.ENOENT.number(), absent.getErrno());
        assertEquals(LeaseMode.READ, absent.getParentLease().getMode());
        CommandResult created = a.create(a.root, "f");
        assertEquals(0, created.getErrno());
        assertEquals(LeaseMode.WRITE, created.getLease().getMode());
        LookupReply found = a.lookup(a.root, "f");
        assertEquals(created.getInode().getInode(), found.getInode().getInode());
        assertEquals(created.getLease().getGeneration(), found.getLease().getGeneration());
    }

    @Test
    void anotherMountsChangeWaitsForTheDirectoryLease() throws Exception {
        var b = server.mount("b");
        a.lookup(a.root, "f");
        var creating = b.submitAsync(TestServer.createCommand(b.root, "f"));
        Recall recall = a.recalled();
        assertEquals(a.root, recall.getInode());
        assertFalse(creating.isDone());
        a.giveBack(recall);
        assertEquals(0, creating.get(5, TimeUnit.SECONDS).getResults(0).getErrno());
        var looking = a.askAsync(Rpcs.LOOKUP, a.lookupRequest(a.root, "f"), LookupReply.parser());
        // B got WRITE with its create: A's lookup asks for it back but for READ.
        Recall write = b.recalled();
        assertEquals(LeaseMode.READ, write.getKeep());
        assertEquals(LeaseMode.READ, b.giveBack(write).getLease().getMode());
        assertEquals(0, looking.get(5, TimeUnit.SECONDS).getErrno());
    }

    /** C waits behind B, so the server recalls B's lease in the task that grants it. */
    @Test
    void aGrantWithALayoutPrecedesItsRecall() throws Exception {
        server.registerNodes(3);
        var b = server.mount("b");
        var c = server.mount("c");
        long file = a.create(a.root, "f").getInode().getInode();
        Layout written = a.layout(file, 0, true, 0);
        var second = b.acquireWithLayout(file);
        b.renew(false);
        var third = c.acquireWithLayout(file);
        c.renew(false);
        a.handOver(written);

        Recall recall = b.recalled();
        assertTrue(second.isDone());
        assertEquals(recall.getGeneration(), second.get().getLease().getGeneration());
        assertEquals(written.getEpoch(), second.get().getLayout().getEpoch());
        assertTrue(second.get().getLayout().getWritable());

        b.giveBack(recall);
        assertFalse(third.get(5, TimeUnit.SECONDS).hasLayout(), "B has handed nothing over");
    }

    @Test
    void aRestartKeepsWhatWasAnsweredAndLetsLeasesBeReclaimed() throws Exception {
        server.registerNodes(3);
        long file = a.create(a.root, "f").getInode().getInode();
        Layout before = a.layout(file, 0, true, 0);
        a.create(a.root, "g");
        server.restart();
        assertEquals(RpcStatus.BUSY, statusOf(() -> a.reclaim(file)));
        assertEquals(RpcStatus.BUSY, statusOf(() -> a.create(a.root, "h")));
        a.sequence--;
        a.reconnect();
        assertTrue(a.reclaim(file));
        a.renew(true);
        assertEquals(0, a.lookup(a.root, "g").getErrno());
        server.registerNodes(3);
        // The mount still knows its state of the chunk: the epoch recorded OPEN goes on.
        assertEquals(before.getEpoch(), a.layout(file, 0, true, before.getEpoch()).getEpoch());
        Layout forgot = a.layout(file, 0, true, 0);
        assertTrue(forgot.getEpoch() > before.getEpoch());
        assertTrue(a.layout(file, 1, true, 0).getEpoch() > forgot.getEpoch());
    }

    @Test
    void aSuccessorEvictsItsPredecessorAtOnce() throws Exception {
        long file = a.create(a.root, "f").getInode().getInode();
        long old = a.session;
        a.open();
        assertEquals(LeaseMode.WRITE, a.acquire(file, LeaseMode.WRITE).getLease().getMode());
        a.session = old;
        assertEquals(RpcStatus.SESSION_GONE, statusOf(() -> a.renew(false)));
    }

    /** Two hosts cloned from one image: each would throw the other out, for ever. */
    @Test
    void aMountThatLivesIsNotReplacedByACopy() throws Exception {
        var copy =
                server
                .new Mount("a", "main", server.authority().issue("a", Role.CLIENT, List.of()));
        assertEquals(Errno.EEXIST.number(), copy.tryOpen().getErrno());
        a.renew(false);
        a.client.close();
        assertEquals(0, copy.tryOpen().getErrno(), "its process has ended");
    }

    @Test
    void aSilentHolderIsEvictedWhenItsLeaseIsWanted(@TempDir Path other) throws Exception {
        server.close();
        mountAt(new TestServer(other));
        var b = server.mount("b");
        long file = a.create(a.root, "f").getInode().getInode();
        var writing = b.acquireAsync(file, LeaseMode.WRITE);
        assertEquals(LeaseMode.WRITE, writing.get(8, TimeUnit.SECONDS).getLease().getMode());
        assertEquals(RpcStatus.SESSION_GONE, statusOf(() -> a.renew(false)));
    }
}
