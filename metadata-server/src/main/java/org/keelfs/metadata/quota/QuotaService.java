package org.keelfs.metadata.quota;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.namespace.QuotaSearch;
import org.keelfs.metadata.service.SessionGate;
import org.keelfs.metadata.service.SessionService;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Modes;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UsageTables;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.QuotaCodec;
import org.keelfs.wire.proto.QuotaProto.QuotaNoticeRequest;
import org.keelfs.wire.proto.QuotaProto.RoomReply;
import org.keelfs.wire.proto.QuotaProto.RoomRequest;
import org.keelfs.wire.proto.QuotaProto.SetQuotaReply;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;

/**
 * Tells mounts what is left of their quotas, and lets administrators set quotas. Confined to the
 * service's executor.
 */
public record QuotaService(
        ServiceContext context,
        SessionGate gate,
        SessionService sessionService,
        Sessions sessions) {
    /**
     * Time for a mount to send the usage that it has added. An unresponsive mount learns of the
     * quota with its next renewal.
     */
    private static final long NOTICE_TIMEOUT_MS = 4_000;

    /** Adds the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.ROOM, this::headroom);
        CallReplies.route(routes, Rpcs.SET_QUOTA, this::set);
    }

    private void headroom(RpcRequest rpc, RoomRequest request) {
        Session session = sessionService.require(rpc, request.getSession());
        var id = new InodeId(request.getInode());
        boolean reaches =
                !gate.allowed(session, List.of(id), SessionPermissions.Use.STAT).isEmpty();
        rpc.reply(
                context.log()
                        .<RoomReply>read(
                                tables ->
                                        reaches && tables.inode(id) instanceof InodeRow row
                                                ? headroom(tables, session, row, request)
                                                : RoomReply.newBuilder()
                                                        .setErrno(Errno.ESTALE.number())
                                                        .build()));
    }

    private static RoomReply headroom(
            Tables tables, Session session, InodeRow row, RoomRequest request) {
        SessionPrivileges privileges = session.privileges();
        Attributes inode = row.attributes();
        boolean otherUser =
                request.hasUid()
                        && request.getUid() != inode.uid()
                        && !privileges.hasUid(request.getUid());
        boolean otherGroup =
                request.hasGid()
                        && request.getGid() != inode.gid()
                        && !privileges.hasGid(request.getGid());
        if (privileges.isUnprivileged() && (otherUser || otherGroup)) {
            return RoomReply.newBuilder().setErrno(Errno.EPERM.number()).build();
        }
        int volume = session.volume();
        var search = new QuotaSearch(tables, volume, QuotaSearch.DEPTH_MAX - 1);
        List<QuotaUse> found = new ArrayList<>(search.above(row.id()));
        if (request.hasUid()) {
            found.addAll(search.of(QuotaAccount.ofUser(volume, request.getUid())));
        }
        if (request.hasGid()) {
            found.addAll(search.of(QuotaAccount.ofGroup(volume, request.getGid())));
        }
        var reply =
                RoomReply.newBuilder()
                        .setHasQuotas(!found.isEmpty() || tables.usage().hasQuotas(volume));
        found.forEach(use -> reply.addQuotas(QuotaCodec.encode(use)));
        if (row.isDirectory()
                && SessionPermissions.allows(
                        tables, privileges, row, SessionPermissions.Use.READ)) {
            reply.setBelow(
                    QuotaCodec.encode(
                            tables.usage()
                                    .sum(QuotaAccount.ofDirectory(volume, row.id()))
                                    .capped()));
        }
        if (row.isDirectory() && (inode.mode() & Modes.SETGID) != 0) {
            reply.setInheritedGid(inode.gid());
        }
        return reply.build();
    }

    /**
     * Sets a quota, and records it twice. The second record has the usage including everything that
     * mounts had accepted before they learned of the quota.
     */
    private CompletableFuture<SetQuotaReply> set(RpcRequest rpc, SetQuotaRequest request) {
        if (rpc.role() != Role.ADMIN) {
            requireMaySet(rpc.peer().identity(), request);
        }
        return context.log()
                .submitSynced(new SetQuotaTransaction(request))
                .thenComposeAsync(
                        account -> tellMounts(account.volume()).thenApply(_ -> account),
                        context.executor())
                .thenComposeAsync(
                        account -> context.log().submitSynced(new RecordUsageTransaction(account)),
                        context.executor());
    }

    /**
     * A client may only change quotas on directories below the root, so that the administrator's
     * quota on the root still limits the whole volume.
     */
    private void requireMaySet(PeerIdentity client, SetQuotaRequest request) {
        boolean isBelowRoot =
                Stream.of(request.getDirectory().split("/"))
                        .anyMatch(name -> !name.isEmpty() && !name.equals("."));
        boolean isRoot =
                context.log()
                        .read(
                                tables ->
                                        tables.volumes().stream()
                                                .filter(
                                                        row ->
                                                                row.name()
                                                                        .equals(
                                                                                request
                                                                                        .getVolume()))
                                                .map(
                                                        row ->
                                                                new Accounts(tables)
                                                                        .privilegesOf(client, row))
                                                .anyMatch(SessionPrivileges.ROOT::equals));
        FsException.require(
                client.setsQuotas() && isRoot && isBelowRoot,
                Errno.EPERM,
                "only an administrator sets this quota");
    }

    /**
     * Updates a quota's recorded usage. It leaves the limits alone, because another administrator
     * may have changed them in the meantime.
     */
    private record RecordUsageTransaction(QuotaAccount account)
            implements Transaction<SetQuotaReply> {
        @Override
        public SetQuotaReply apply(Tables tables) {
            UsageTables usage = tables.usage();
            if (usage.quota(account) instanceof QuotaRow row) {
                usage.putQuota(new QuotaRow(account, row.limit(), usage.sum(account).capped()));
                QuotaBound.countSessions(tables, account.volume());
            }
            return SetQuotaReply.getDefaultInstance();
        }
    }

    private CompletableFuture<Void> tellMounts(int volume) {
        List<CompletableFuture<?>> told = new ArrayList<>();
        for (Session session : sessions.all()) {
            RpcPeer peer = session.peer();
            if (peer != null && session.volume() == volume) {
                told.add(
                        peer.call(
                                        Rpcs.QUOTA_NOTICE,
                                        QuotaNoticeRequest.getDefaultInstance(),
                                        NOTICE_TIMEOUT_MS)
                                .exceptionally(_ -> null));
            }
        }
        return CompletableFuture.allOf(told.toArray(CompletableFuture<?>[]::new));
    }
}
