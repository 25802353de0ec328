package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.rpc.Rpcs;
import org.keelfs.rpc.TransportKind;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/** The grace period of a restarted server. */
@Timeout(60)
@ParameterizedClass
@EnumSource(TransportKind.class)
final class ReclaimTest {
    @Parameter TransportKind kind;

    private static final long TERM_MS = 4_000;

    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private TestServer.Mount b;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        server = new TestServer(directory);
        server.kind = kind;
        server.changed.put("lease-term", TERM_MS + "ms");
        server.restart();
        a = server.mount("a");
        b = server.mount("b");
    }

    /** The silent mount still serves its cache. */
    @Test
    @Tag("extended")
    void aServerWithAShorterTermWaitsForTheTermOfTheSession() throws Exception {
        long file = a.create(a.root, "f").getInode().getInode();
        long renewedNs = System.nanoTime();
        var _ = a.renew(true);
        server.changed.put("lease-term", "600ms");
        server.restart();
        b.reconnect();
        var _ = b.renew(true);
        assertEquals(LeaseMode.WRITE, b.acquire(file, LeaseMode.WRITE).getLease().getMode());
        long waitedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - renewedNs);
        assertTrue(waitedMs >= TERM_MS, "granted after " + waitedMs + " ms");
    }

    /** The other mount never comes back, so the grace period goes on. */
    @Test
    void aCreateWhoseAnswerWasLostGetsItsLeaseDuringTheGracePeriod() throws Exception {
        long number = a.open().getInodePool().getNext();
        var create = TestServer.createCommand(a.root, "f");
        create.getCreateBuilder().setInode(number);
        var batch = a.batch(create);
        var _ = a.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
        server.changed.put("lease-margin", "60s");
        server.restart();
        a.reconnect();
        var again = batch.toBuilder().setServerIncarnation(a.incarnation).build();
        var result = a.ask(Rpcs.SUBMIT, again, SubmitReply.parser()).getResults(0);
        assertEquals(0, result.getErrno());
        assertEquals(LeaseMode.WRITE, result.getLease().getMode());
        assertTrue(a.reclaim(a.root), "the grace period is over");
    }

    /** A later volume may get this number. */
    @Test
    void aNumberThatWasNeverDrawnIsNotReclaimed() throws Exception {
        server.changed.put("lease-margin", "60s");
        server.restart();
        a.reconnect();
        assertFalse(a.reclaim(1L << 40));
        assertTrue(a.reclaim(a.root));
    }
}
