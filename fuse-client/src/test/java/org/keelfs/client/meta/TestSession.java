package org.keelfs.client.meta;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.keelfs.base.Clock;
import org.keelfs.base.TransferProgress;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/** A mount's session with a server that the test plays, and the threads of the mount. */
public final class TestSession implements AutoCloseable {
    private static final long LEASE_MARGIN_MS = 5_000;

    public final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    public final MetadataSession session;
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

    public TestSession(RpcCaller server, SessionListener listener, long timeoutMs) {
        this(server, listener, timeoutMs, Clock.SYSTEM);
    }

    TestSession(RpcCaller server, SessionListener listener, long timeoutMs, Clock clock) {
        this(server, server, TransferProgress.NONE, listener, timeoutMs, clock);
    }

    TestSession(
            RpcCaller server,
            RpcCaller side,
            TransferProgress progress,
            SessionListener listener,
            long timeoutMs,
            Clock clock) {
        var config =
                new SessionConfig(
                        "v", new byte[16], timeoutMs, LEASE_MARGIN_MS, false, MountRecord.NONE, 0);
        session =
                new MetadataSession(
                        config, listener, _ -> server, side, progress, clock, timer, threads);
    }

    /**
     * Waits for the threads. Awaitility throws the exception of any thread, so a thread that stays
     * can fail the next test.
     */
    @Override
    public void close() {
        timer.shutdownNow();
        threads.shutdownNow();
        await().pollDelay(Duration.ZERO).until(threads::isTerminated);
    }

    /** A batch that no suspension cancels. */
    public static BatchSource batch(List<Command> commands) {
        return new BatchSource() {
            @Override
            public int count() {
                return commands.size();
            }

            @Override
            public void addTo(SubmitRequest.Builder request) {
                request.addAllCommands(commands);
            }
        };
    }
}
