package org.keelfs.client.meta;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Clock;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.NewestKeys;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;

/** The session's own connection is busy with long frames. */
class SideRenewalTest {
    private static final int TERM_MS = 6_000;

    /**
     * A revocation does not wait for a mount that was silent. Its first renewal may come this way.
     */
    @Test
    void theKeysOfAPrivateVolumeComeBeforeTheLeases() {
        var opened = Replies.opened(1).setLeaseTermMs(TERM_MS).setRenewMs(100).build();
        RpcCaller busy =
                (method, _, _, _) ->
                        method == Rpcs.OPEN_SESSION
                                ? Replies.of(opened)
                                : new CompletableFuture<>();
        var renewed =
                RenewReply.newBuilder().setKeys(NewestKeys.newBuilder().setGeneration(1)).build();
        var generation = new AtomicInteger();
        var listener =
                new QuietListener() {
                    @Override
                    public void onKeys(NewestKeys keys) {
                        generation.set(keys.getGeneration());
                    }
                };
        try (var mount =
                new TestSession(
                        busy,
                        (_, _, _, _) -> Replies.of(renewed),
                        () -> 0,
                        listener,
                        1_000,
                        Clock.SYSTEM)) {
            mount.session.open();
            await("a second term begins")
                    .pollDelay(Duration.ofNanos(mount.session.leasesLeftNs()))
                    .until(() -> mount.session.leasesLeftNs() > 0);
            assertEquals(1, generation.get());
        }
    }

    @Test
    void theLeasesLastWhileTheUsualRenewalWaits() {
        var opened = Replies.opened(1).setLeaseTermMs(TERM_MS).setRenewMs(100).build();
        RpcCaller busy =
                (method, _, _, _) ->
                        method == Rpcs.OPEN_SESSION
                                ? Replies.of(opened)
                                : new CompletableFuture<>();
        RpcCaller side =
                (_, body, _, _) ->
                        ((RenewRequest) body).getAside()
                                ? Replies.of(RenewReply.getDefaultInstance())
                                : Replies.failed(RpcStatus.REFUSED);
        try (var mount =
                new TestSession(busy, side, () -> 0, new QuietListener() {}, 1_000, Clock.SYSTEM)) {
            mount.session.open();
            long firstTermNs = mount.session.leasesLeftNs();
            await("a second term begins")
                    .pollDelay(Duration.ofNanos(firstTermNs))
                    .until(() -> mount.session.leasesLeftNs() > 0);
        }
    }
}
