package org.keelfs.client.meta;

import com.google.protobuf.ByteString;
import java.io.IOException;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Release;
import org.keelfs.client.restart.Fact;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;

/** Opens sessions of one mount, one at a time. */
final class SessionOpener {
    private static final long ATTEMPT_MS = 5_000;

    private final SessionConfig config;
    private final Deadlines deadlines;
    private final SessionListener listener;
    private final RpcCaller rpc;
    private final Runnable pause;
    private byte[] mountId;

    /**
     * The volume ID of the first session, or 0 before it. A later volume with the same name has a
     * different key.
     */
    private int volumeId;

    /**
     * Creates the opener for one mount.
     *
     * @param pause waits before another attempt
     */
    SessionOpener(
            SessionConfig config,
            Deadlines deadlines,
            SessionListener listener,
            RpcCaller rpc,
            Runnable pause) {
        this.config = config;
        this.deadlines = deadlines;
        this.listener = listener;
        this.rpc = rpc;
        this.pause = pause;
        this.mountId = config.mountId();
    }

    /**
     * Opens a session. Takes a new identity when another mount uses the present one. ENOENT when
     * the volume does not exist, ENODEV when it was removed under this mount.
     */
    OpenSessionReply open() {
        OpenSessionReply reply = ask();
        if (reply.getErrno() == Errno.EEXIST.number()) {
            mountId = listener.onIdentityInUse(reply.getMessage());
            reply = ask();
        }
        if (reply.getErrno() != 0) {
            throw new FsException(Errno.of(reply.getErrno()), reply.getMessage());
        }
        if (volumeId != 0 && volumeId != reply.getVolume().getId()) {
            // The name was reassigned to another volume while the server opened the session.
            throw new FsException(Errno.ENODEV, "the volume '" + config.volume() + "' was removed");
        }
        listener.onKeys(reply.getKeys());
        listener.onRevoked(reply.getRevokedNodesList());
        volumeId = reply.getVolume().getId();
        return reply;
    }

    /** Opens all further sessions under this identity. */
    void useIdentity(byte[] id) {
        mountId = id;
    }

    /**
     * Keeps the server from suspending the session of the previous process, while this one waits
     * for its first session and for the keys. Never waits.
     */
    private void renewInherited() {
        if (!config.record().isKept()) {
            return;
        }
        try {
            for (Fact.Reclaimed old : config.record().peek().of(Fact.Reclaimed.class).toList()) {
                var request = RenewRequest.newBuilder().setSession(old.session()).setAside(true);
                var _ = rpc.call(Rpcs.RENEW, request.build(), ATTEMPT_MS);
            }
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot read the mount's record: " + e, e);
        }
    }

    private OpenSessionReply ask() {
        OpenSessionRequest request =
                OpenSessionRequest.newBuilder()
                        .setVolume(config.volume())
                        .setVolumeId(volumeId)
                        .setMirrorTurn(config.mirrorTurn())
                        .setMountId(ByteString.copyFrom(mountId))
                        .setReplacesPredecessor(true)
                        .build();
        // A start must not wait for ever: the boot of its host may depend on it.
        Deadlines limit = volumeId == 0 ? deadlines.ofAttempts() : deadlines;
        long deadlineNs = limit.next();
        while (true) {
            try {
                if (volumeId == 0) {
                    renewInherited();
                }
                return ServerReplies.await(
                        rpc.call(Rpcs.OPEN_SESSION, request, ATTEMPT_MS),
                        "metadata server, OPEN_SESSION");

            } catch (RpcException e) {
                // A running mount waits for a majority or an upgrade, but a command reports that.
                if (volumeId == 0
                        && (e.status() == RpcStatus.NOT_LEADER
                                || Release.awaitsUpgrade(e.getMessage()))) {
                    throw new FsException(Errno.EIO, String.valueOf(e.getMessage()), e);
                }
                if (!ServerReplies.isRetryable(e.status()) || limit.isOver(deadlineNs)) {
                    throw new FsException(Errno.EIO, "cannot open a session: " + e.getMessage(), e);
                }
                pause.run();
            }
        }
    }
}
