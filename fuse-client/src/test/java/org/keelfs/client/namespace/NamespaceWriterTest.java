package org.keelfs.client.namespace;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.lease.NothingKept;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.meta.TestSession;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;

/** The writer with its threads, leases and a session, at a server of its own. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class NamespaceWriterTest {
    private static final long TIMEOUT_MS = 10_000;

    private final OneMountServer server = new OneMountServer();
    private final MetadataCache cache = new MetadataCache(1_000, 1_000, MountRecord.NONE);
    private final List<InodeId> lost = new ArrayList<>();

    /** The next SUBMIT stays on its way until this completes. */
    private final AtomicReference<@Nullable CompletableFuture<?>> delay = new AtomicReference<>();

    @AutoClose
    private final TestSession mount = new TestSession(this::call, new Losses(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;
    private final Leases leases = new Leases(session, TIMEOUT_MS);
    private NamespaceWriter writer;

    private final class Losses extends QuietListener {
        @Override
        public void onSessionLost() {
            var _ = leases.onSessionLost();
            lost.addAll(writer.onSessionLost());
            cache.clear();
        }
    }

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        CompletableFuture<?> until = method == Rpcs.SUBMIT ? delay.getAndSet(null) : null;
        return until == null
                ? server.call(method, body, payload, timeoutMs)
                : until.thenCompose(_ -> server.call(method, body, payload, timeoutMs));
    }

    private CompletableFuture<Boolean> delayNextSubmit() {
        var arrives = new CompletableFuture<Boolean>();
        delay.set(arrives);
        return arrives;
    }

    @BeforeEach
    void open() {
        session.open();
        writer =
                new NamespaceWriter(
                        session,
                        leases,
                        cache,
                        Clock.SYSTEM,
                        true,
                        TIMEOUT_MS,
                        MountRecord.NONE,
                        () -> false);
        var returns = new LeaseReturns(session, leases, KernelCache.NONE, new NothingKept());
        mount.threads.execute(
                new CommandSender(session, writer, leases, returns, cache, lost::add));
        own();
    }

    /** The mount holds WRITE on the empty root, and knows it. */
    private void own() {
        Attributes root = server.attributes(InodeId.ROOT);
        leases.onGrant(
                Replies.grant(InodeId.ROOT, LeaseMode.WRITE, 1),
                () -> {
                    cache.learn(new CachedInode(root, Map.of(), null));
                    cache.learnNewDirectory(InodeId.ROOT, InodeId.ROOT);
                });
    }

    @AfterEach
    void close() {
        session.close();
    }

    private static IssuedCommand create(String name) {
        return command(
                CreateCommand.of(InodeId.ROOT, Name.of(name), FileType.REGULAR.modeBits() | 0644));
    }

    private static IssuedCommand chmod(InodeId inode, int mode) {
        return command(
                new SetAttributesCommand(
                        inode, mode, null, null, null, null, null, null, false, false, false, false,
                        0));
    }

    private static IssuedCommand command(NamespaceCommand<?> command) {
        return new IssuedCommand(Caller.ROOT, 5, command);
    }

    private @Nullable InodeId make(String name) {
        CommandOutcome outcome = writer.tryLocal(Job.NONE, List.of(create(name)), new AwaitedUse());
        return outcome == null ? null : outcome.inodeOrThrow().inode();
    }

    @Test
    void whatIsAnsweredHereComesToTheServerWithTheSameOutcome() {
        InodeId made = make("f");
        assertNotNull(made);
        assertNotNull(writer.tryLocal(Job.NONE, chmod(made, 0600)));
        writer.drain();
        assertEquals(List.of(), writer.pendingChanges());
        assertEquals(2, server.applied().size());
        assertEquals(List.of(), lost);
    }

    @Test
    void whoGivesALeaseBackWaitsForTheCommandThatIsBeingDecidedUnderIt() throws Exception {
        CachedDirectory root = cache.directory(InodeId.ROOT);
        var decided = new Thread(() -> assertNotNull(make("f")));
        var atServer = new CompletableFuture<Integer>();
        var recalled =
                new Thread(
                        () -> {
                            writer.awaitDecided(InodeId.ROOT);
                            atServer.complete(server.applied().size());
                        });
        synchronized (root) {
            decided.start();
            // It has found the lease good, and is about to look at the entries.
            await().until(() -> decided.getState() == Thread.State.BLOCKED);
            recalled.start();
            await().until(
                            () ->
                                    switch (recalled.getState()) {
                                        case BLOCKED, TIMED_WAITING, TERMINATED -> true;
                                        default -> false;
                                    });
        }
        assertEquals(1, atServer.get(), "commands at the server when the lease went back");
        decided.join();
        recalled.join();
    }

    /** A mount that makes many files returns old leases all the time. */
    @Test
    void aLeaseGoesBackWithoutCommandsThatDoNotConcernIt() {
        InodeId old = make("old");
        assertNotNull(old);
        writer.drain();
        var arrives = delayNextSubmit();
        assertNotNull(make("new"));
        writer.awaitDecided(old);
        assertEquals(1, server.applied().size());
        arrives.complete(true);
    }

    @Test
    void whatALostSessionHadAnsweredNeverReachesTheNextOne() {
        InodeId first = make("first");
        assertNotNull(first);
        writer.drain();
        var arrives = delayNextSubmit();
        InodeId second = make("second");
        assertNotNull(second);
        await().until(() -> delay.get() == null);
        long before = session.id();
        server.evict();
        // So it learns of the eviction.
        var batch = List.of(CommandCodec.encode(create("refused")));
        assertThrows(FsException.class, () -> session.submit(TestSession.batch(batch), _ -> {}));
        assertEquals(before + 2, session.id());
        arrives.complete(true);
        assertTrue(lost.contains(second), "fsync(2) reports it");
        own();
        assertNotNull(make("third"));
        writer.drain();
        assertEquals(2, server.applied().size(), "commands applied at the server");
    }

    @Test
    void aSyncThatWaitsForLostCommandsFails() {
        var arrives = delayNextSubmit();
        assertNotNull(make("f"));
        var syncing = new FutureTask<>(writer::sync, true);
        Thread thread = Thread.ofPlatform().start(syncing);
        await().until(() -> delay.get() == null && thread.getState() == Thread.State.TIMED_WAITING);
        server.evict();
        arrives.complete(true);
        var failure = assertThrows(ExecutionException.class, syncing::get);
        assertEquals(Errno.EIO, ((FsException) failure.getCause()).errno());
    }

    @Test
    void anAccessTimeIsNeitherUnsavedNorLost() {
        InodeId read = make("read");
        assertNotNull(read);
        writer.drain();
        var arrives = delayNextSubmit();
        assertNotNull(
                writer.tryLocal(
                        Job.NONE,
                        List.of(command(new WriteBackCommand(read, 0, 0, 9, 0, false, 0))),
                        new AwaitedUse()));
        assertEquals(List.of(), writer.pendingChanges());
        assertFalse(writer.onSessionLost().contains(read));
        arrives.complete(true);
    }

    @Test
    void aFullQueueLetsTheServerDecide() {
        InodeId made = make("f");
        assertNotNull(made);
        writer.drain();
        // Nothing more is sent as long as a batch is on its way.
        var arrives = delayNextSubmit();
        InodeId held = make("held");
        assertNotNull(held);
        assertEquals(Set.of(InodeId.ROOT, held), Set.copyOf(writer.pendingChanges()));
        int taken = 0;
        while (taken <= 2 * CommandQueue.COMMANDS_MAX
                && writer.tryLocal(Job.NONE, chmod(made, taken & 0777)) != null) {
            taken++;
        }
        arrives.complete(true);
        writer.drain();
        assertTrue(
                taken <= CommandQueue.COMMANDS_MAX + CommandQueue.BATCH_COMMANDS_MAX,
                taken + " commands wait");
    }
}
