package org.keelfs.cli.session;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Release;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.config.TlsFiles;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.report.QuotaReport;
import org.keelfs.report.UsersReport;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.KeysProto.ReadKeysRequest;
import org.keelfs.wire.proto.MetadataProto.AcceptNodeRequest;
import org.keelfs.wire.proto.MetadataProto.BackupReply;
import org.keelfs.wire.proto.MetadataProto.BackupRequest;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;
import org.keelfs.wire.proto.MetadataProto.CertificatesReply;
import org.keelfs.wire.proto.MetadataProto.CertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.DiagnoseRequest;
import org.keelfs.wire.proto.MetadataProto.EvictSessionReply;
import org.keelfs.wire.proto.MetadataProto.EvictSessionRequest;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.RemoveMemberRequest;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.keelfs.wire.proto.MetadataProto.SetNodeClassRequest;
import org.keelfs.wire.proto.MetadataProto.SingleMetadataRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.TestAlertReply;
import org.keelfs.wire.proto.MetadataProto.TestAlertRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.WhoAmIReply;
import org.keelfs.wire.proto.PeopleProto.WhoAmIRequest;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumeRemoveRequest;
import org.keelfs.wire.proto.VolumesProto.VolumeSetRequest;

/**
 * A connection over which commands make administrative calls to the leader of the metadata servers,
 * one call at a time. It finds the leader and retries a call after a failover. A call may therefore
 * be executed twice, so the methods that create or remove something recognize the effect of their
 * own first attempt.
 */
public final class AdminConnection implements AutoCloseable {
    private static final long CALL_TIMEOUT_MS = 10_000;

    /** Timeout for calls that count all chunks. 10 million chunks take a minute. */
    private static final long COUNT_TIMEOUT_MS = 600_000;

    /** How many times one call is retried after a broken connection. */
    private static final int REPEATS_MAX = 10;

    private static final int COUNTED_LOOKS = 100;

    private final RpcTransport transport;
    private final LeaderFinder server;

    public AdminConnection(AdminConfig config) throws IOException {
        this(config, identity(config));
    }

    private static TlsIdentity identity(AdminConfig config) {
        return TlsFiles.load(
                config.ca(), config.cert(), config.key(), Role.ADMIN, Role.CLIENT, Role.PERSON);
    }

    /** Finds the servers with these settings, but authenticates with the given certificate. */
    public AdminConnection(AdminConfig config, TlsIdentity identity) throws IOException {
        this(config, new RpcTransport(identity, RpcConfig.DEFAULT));
    }

    private AdminConnection(AdminConfig config, RpcTransport transport) {
        this.transport = transport;
        server =
                new LeaderFinder(
                        transport,
                        config.metadataHost(),
                        config.metadataPort(),
                        config.cert(),
                        Thread::startVirtualThread);
    }

    /** Returns a connection for {@link #status} alone, which also reaches an older leader. */
    static AdminConnection forStatus(AdminConfig config) throws IOException {
        var transport = new RpcTransport(identity(config), RpcConfig.DEFAULT);
        transport.acceptOlderServers();
        return new AdminConnection(config, transport);
    }

    /** Returns a connection that authenticates as the logged-in user. */
    public static AdminConnection of(LoginFiles login) throws IOException {
        var _ = login.validUntil();
        ConfigFiles.Metadata server = login.server();
        return new AdminConnection(
                new AdminConfig(
                        server.host(), server.port(), login.ca(), login.cert(), login.key()));
    }

    /** Renews the certificate in these files when it is due, until the result is closed. */
    public CertificateRenewer keepCertificate(AdminConfig config) {
        return new CertificateRenewer(
                () -> identity(config),
                config.cert(),
                CertificateRenewer.over(server),
                transport,
                Thread::startVirtualThread);
    }

    public StatusReply status() throws InterruptedException {
        return call(Rpcs.STATUS, StatusRequest.newBuilder().setRootHosts(true).build());
    }

    /**
     * Returns the status, after waiting for the first count of the chunks, which finishes some time
     * after the server starts.
     */
    public StatusReply countedStatus() throws InterruptedException {
        StatusReply status = status();
        for (int i = 0; i < COUNTED_LOOKS && !status.getCounted(); i++) {
            Poll.pause(Poll.INTERVAL);
            status = status();
        }
        return status;
    }

    /** Sends a volume request. Throws if the reply is an error. */
    public VolumeReply volume(VolumeRequest request) throws InterruptedException {
        VolumeReply reply = call(Rpcs.VOLUME, request);
        if (request.hasCreate() && reply.getErrno() == Errno.EEXIST.number()) {
            // The previous leader may have created the volume for this call. The keyring is
            // random, so it identifies the call.
            VolumeInfo wanted = request.getCreate();
            VolumeReply found =
                    volume(VolumeRequest.newBuilder().setInfo(wanted.getName()).build());
            if (found.getVolumes(0).getKeyring().equals(wanted.getKeyring())) {
                return found;
            }
        }
        return Rpcs.VOLUME.orThrow(reply);
    }

    /**
     * Removes a volume that existed a moment ago. A reply can be lost, so "no such volume" is
     * treated as success.
     */
    public VolumeChangeReply removeVolume(VolumeRemoveRequest request) throws InterruptedException {
        var reply = call(Rpcs.VOLUME_REMOVE, request);
        if (reply.getErrno() != Errno.ENOENT.number()) {
            var _ = Rpcs.VOLUME_REMOVE.orThrow(reply);
        }
        return reply;
    }

    /**
     * Removes a storage node. This can be slow, because the server counts all chunks before it
     * replies.
     */
    public NodeReply removeNode(RemoveNodeRequest request) throws InterruptedException {
        List<NodeStatus> named =
                status().getNodesList().stream()
                        .filter(
                                node ->
                                        request.getId() == 0
                                                ? node.getName().equals(request.getNode())
                                                : node.getNode() == request.getId())
                        .toList();
        var reply = call(Rpcs.REMOVE_NODE, request, COUNT_TIMEOUT_MS);
        if (reply.getErrno() == Errno.ENOENT.number() && named.size() == 1) {
            // The previous leader removed the node, and its reply was lost.
            NodeStatus node = named.getFirst();
            return NodeReply.newBuilder()
                    .setNode(node.getNode())
                    .setName(node.getName())
                    .setChunks(node.getChunks())
                    .build();
        }
        return Rpcs.REMOVE_NODE.orThrow(reply);
    }

    /**
     * Changes a storage node. This can be slow, because the server counts the node's chunks before
     * it replies.
     */
    public NodeReply changeNode(ChangeNodeRequest request) throws InterruptedException {
        var reply = call(Rpcs.CHANGE_NODE, request, COUNT_TIMEOUT_MS);
        return Rpcs.CHANGE_NODE.orThrow(reply);
    }

    /** Sets the disk class of a node. The reply's message is a warning, or empty. */
    public NodeReply setNodeClass(SetNodeClassRequest request) throws InterruptedException {
        return Rpcs.SET_NODE_CLASS.orThrow(call(Rpcs.SET_NODE_CLASS, request, COUNT_TIMEOUT_MS));
    }

    /** Changes a volume. A dry run can be slow, because the server searches all files. */
    public VolumeChangeReply setVolume(VolumeSetRequest request) throws InterruptedException {
        return Rpcs.VOLUME_SET.orThrow(
                call(
                        Rpcs.VOLUME_SET,
                        request,
                        request.getDryRun() ? COUNT_TIMEOUT_MS : CALL_TIMEOUT_MS));
    }

    /** Records the rack and host that a node claims. The reply's message describes the result. */
    public NodeReply acceptNode(AcceptNodeRequest request) throws InterruptedException {
        return Rpcs.ACCEPT_NODE.orThrow(call(Rpcs.ACCEPT_NODE, request, COUNT_TIMEOUT_MS));
    }

    /**
     * Returns the leader's last reply to FIND_LEADER or, if there is no leader, that of any server.
     */
    public FindLeaderReply view() {
        return server.view();
    }

    /** The host of the metadata server that responded last. */
    public String host() {
        return server.host();
    }

    /**
     * Fetches the diagnostics of the metadata server or of one mount, as a ZIP file.
     *
     * @param session the mount's session, or 0 for the server itself
     */
    public byte[] diagnose(long session) throws InterruptedException {
        return diagnose(server, session);
    }

    /** Fetches the diagnostics of a storage node, as a ZIP file. */
    public byte[] diagnose(NodeStatus node) throws InterruptedException {
        try (var connection =
                transport.connectToNode(node.getName(), node.getHost(), node.getPort(), 1)) {
            return diagnose(connection, 0);
        }
    }

    private static byte[] diagnose(RpcClient from, long session) throws InterruptedException {
        var request = DiagnoseRequest.newBuilder().setSession(session).build();
        return from.callAndWait(Rpcs.DIAGNOSE, request, CALL_TIMEOUT_MS).getZip().toByteArray();
    }

    public EvictSessionReply evictSession(long session) throws InterruptedException {
        return call(
                Rpcs.EVICT_SESSION, EvictSessionRequest.newBuilder().setSession(session).build());
    }

    public void revoke(String name, boolean force) throws InterruptedException {
        var request = RevokeRequest.newBuilder().setName(name).setForce(force).build();
        callOrThrow(Rpcs.REVOKE, request);
    }

    /** Changes users, groups, roles or hosts. Throws if the reply is an error. */
    public ChangePeopleReply changeUsers(ChangePeopleRequest.Builder request)
            throws InterruptedException {
        if (Math.max(request.getNameBytes().size(), request.getGroupBytes().size())
                > MessageLimits.CERTIFICATE_NAME_MAX) {
            throw new FsException(Errno.EINVAL, "this name is too long");
        }
        request.setRequestId(ByteString.copyFrom(OneTimeSecret.random().bytes()));
        var reply = callOrThrow(Rpcs.CHANGE_PEOPLE, request.build());
        if (reply.getEndedSessions() > 0) {
            System.err.printf(
                    "%s lost a permission and ended; unsynced changes are lost%n",
                    Plural.of(reply.getEndedSessions(), "session has", "sessions have"));
        }
        return reply;
    }

    /** The listings of users, groups, roles and hosts. */
    public UsersReport users() {
        return new UsersReport(
                request -> {
                    try {
                        return call(Rpcs.LIST_PEOPLE, request);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                        throw new FsException(Errno.EINTR, "interrupted", e);
                    }
                });
    }

    /** The quotas of all volumes, with their usage. */
    public List<QuotaReport> quotas() {
        return QuotaReport.all(
                request -> {
                    try {
                        return call(Rpcs.LIST_QUOTAS, request);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                        throw new FsException(Errno.EINTR, "interrupted", e);
                    }
                });
    }

    public WhoAmIReply whoAmI() throws InterruptedException {
        return call(Rpcs.WHO_AM_I, WhoAmIRequest.getDefaultInstance());
    }

    /**
     * Returns the caller's key slot and the members of a private volume. The reply may be an error.
     */
    public ReadKeysReply readKeys(String volume) throws InterruptedException {
        return call(Rpcs.READ_KEYS, ReadKeysRequest.newBuilder().setVolume(volume).build());
    }

    /** Changes the keys of a volume. Throws if the reply is an error. */
    public void changeKeys(ChangeKeysRequest.Builder request) throws InterruptedException {
        callOrThrow(Rpcs.CHANGE_KEYS, request.build());
    }

    /** All certificates that the server knows, by name. */
    public List<CertificateStatus> certificates() throws InterruptedException {
        List<CertificateStatus> all = new ArrayList<>();
        CertificatesReply page;
        do {
            String after = all.isEmpty() ? "" : all.getLast().getName();
            var request = CertificatesRequest.newBuilder().setAfter(after).build();
            page = call(Rpcs.CERTIFICATES, request);
            all.addAll(page.getCertificatesList());
        } while (page.getCertificatesCount() > 0);
        return all;
    }

    /**
     * Removes a metadata server that was a member a moment ago. The reply can be lost, because the
     * leader may remove itself. The call is then retried, and "no such member" is treated as
     * success.
     */
    public void removeMember(String name) throws InterruptedException {
        var request = RemoveMemberRequest.newBuilder().setName(name).build();
        var reply = call(Rpcs.REMOVE_MEMBER, request);
        if (reply.getErrno() != Errno.ENOENT.number()) {
            var _ = Rpcs.REMOVE_MEMBER.orThrow(reply);
        }
    }

    /** Records whether the cluster is meant to have only one metadata server. */
    public void chooseSingleMetadata(boolean chosen) throws InterruptedException {
        var _ =
                call(
                        Rpcs.SINGLE_METADATA,
                        SingleMetadataRequest.newBuilder().setChosen(chosen).build());
    }

    /** Makes the leader send a test alert, and waits for the answers of its receivers. */
    public TestAlertReply testAlert() throws InterruptedException {
        return call(Rpcs.TEST_ALERT, TestAlertRequest.getDefaultInstance(), COUNT_TIMEOUT_MS);
    }

    /** The next piece of a backup. The first one waits for a checkpoint of the database. */
    public BackupReply backup(long offset, boolean nightly) throws InterruptedException {
        var request = BackupRequest.newBuilder().setOffset(offset).setNightly(nightly).build();

        return call(Rpcs.BACKUP, request, COUNT_TIMEOUT_MS);
    }

    /** Waits until the server responds. Throws the last failure if the timeout expires. */
    public StatusReply awaitStatus(long timeoutMs) throws InterruptedException {
        return awaitStatus(timeoutMs, () -> {});
    }

    /**
     * Waits until a server that was just started responds. Throws the last failure if the timeout
     * expires.
     *
     * @param check throws if the server has terminated
     */
    public StatusReply awaitStatus(long timeoutMs, Runnable check) throws InterruptedException {
        long deadlineNs = System.nanoTime() + timeoutMs * 1_000_000;
        while (true) {
            try {
                return status();
            } catch (RpcException e) {
                if (!mayBeStarting(e) || System.nanoTime() > deadlineNs) {
                    throw e;
                }
            }
            check.run();
            Poll.pause(Poll.INTERVAL);
        }
    }

    /** Returns whether a server that is still starting would fail a call in this way. */
    public static boolean mayBeStarting(RpcException failure) {
        return switch (failure.status()) {
            case UNREACHABLE, DEADLINE, BUSY, NOT_LEADER ->
                    !Release.awaitsUpgrade(failure.getMessage());
            default -> false;
        };
    }

    /** Makes a call, and repeats it after a failover. The reply may be a refusal. */
    public <Q extends Message, R extends Message> R call(Rpc<Q, R> rpc, Q request)
            throws InterruptedException {
        // A change of permissions first lets the affected mounts store their changes.
        boolean waitsForMounts = rpc == Rpcs.CHANGE_PEOPLE || rpc == Rpcs.CHANGE_KEYS;
        // So does a step of a mirror, in up to three rounds.
        boolean isStep =
                request instanceof MirrorRequest step && !step.hasRead() && !step.hasReport();
        return call(rpc, request, (isStep ? 4 : waitsForMounts ? 2 : 1) * CALL_TIMEOUT_MS);
    }

    /**
     * Makes a call, and repeats it after a failover. Throws a refusal as an {@link FsException}.
     */
    public <Q extends Message, R extends Message> R callOrThrow(Rpc<Q, R> rpc, Q request)
            throws InterruptedException {
        return rpc.orThrow(call(rpc, request));
    }

    /** Makes a call, and retries it after a failover, so the call must be safe to execute twice. */
    private <Q extends Message, R extends Message> R call(Rpc<Q, R> method, Q body, long timeoutMs)
            throws InterruptedException {
        // A snapshot has to wait until an unresponsive mount is suspended.
        long busyMs = method == Rpcs.SNAPSHOT ? Deadlines.ATTEMPT_MAX_MS : CALL_TIMEOUT_MS;
        long busyUntilNs = System.nanoTime() + busyMs * 1_000_000;
        int broken = 0;
        while (true) {
            try {
                return server.callAndWait(method, body, timeoutMs);
            } catch (RpcException e) {
                if (e.status() == RpcStatus.UNREACHABLE && broken < repeatsMax()) {
                    broken++;
                    busyUntilNs = System.nanoTime() + busyMs * 1_000_000;
                } else if (e.status() != RpcStatus.BUSY || System.nanoTime() - busyUntilNs > 0) {
                    throw e;
                }
            }
            // A new leader replies BUSY to administrative requests until its nodes have
            // registered.
            Poll.pause(Poll.INTERVAL);
        }
    }

    /**
     * Returns how often a call is retried. A single server that has responded before gets one
     * retry, because it may be converting to a group.
     */
    private int repeatsMax() {
        FindLeaderReply view = view();
        return view.getGroup().isEmpty() ? Math.min(1, view.getMembersCount()) : REPEATS_MAX;
    }

    @Override
    public void close() {
        transport.close();
    }

    /** The names of the volumes that have a password. */
    public List<String> ordinaryVolumes() throws InterruptedException {
        return volume(VolumeRequest.newBuilder().setList(true).build()).getVolumesList().stream()
                .filter(each -> each.getOwner().isEmpty())
                .map(each -> each.getName())
                .toList();
    }

    /** Creates or deletes a snapshot, or sets the schedule. Throws if the reply is an error. */
    public SnapshotReply changeSnapshots(SnapshotRequest.Builder request)
            throws InterruptedException {
        var reply = call(Rpcs.SNAPSHOT, request.build(), COUNT_TIMEOUT_MS);
        return Rpcs.SNAPSHOT.orThrow(reply);
    }

    /**
     * @param space whether the server counts the space that each snapshot holds
     */
    public ListSnapshotsReply snapshots(String volume, boolean space) throws InterruptedException {
        var request = ListSnapshotsRequest.newBuilder().setVolume(volume).setSpace(space).build();
        var reply = call(Rpcs.LIST_SNAPSHOTS, request, space ? COUNT_TIMEOUT_MS : CALL_TIMEOUT_MS);
        return Rpcs.LIST_SNAPSHOTS.orThrow(reply);
    }
}
