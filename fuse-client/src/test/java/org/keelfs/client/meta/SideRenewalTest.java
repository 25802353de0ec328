package org.keelfs.client.meta;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Clock;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;

/** The session's own connection is busy with long frames. */
class SideRenewalTest {
    private static final int TERM_MS = 6_000;

    @Test
    void theLeasesLastWhileTheUsualRenewalWaits() {
        var opened = Replies.opened(1).setLeaseTermMs(TERM_MS).setRenewMs(100).build();
        RpcCaller busy =
                (method, _, _, _) ->
                        method == RpcMethod.OPEN_SESSION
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
