package org.keelfs.metadata.raft;

import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.exceptions.ReconfigurationTimeoutException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Errno;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.wire.proto.MetadataProto.AddMemberReply;
import org.keelfs.wire.proto.MetadataProto.AddMemberRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RemoveMemberReply;
import org.keelfs.wire.proto.MetadataProto.RemoveMemberRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds metadata servers to the Raft group and removes them. The changes run on the leader, one at a
 * time. Thread-safe.
 */
public final class MemberChanges implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MemberChanges.class);

    /** More members make commits slower, and add little safety. */
    private static final int MEMBERS_MAX = 7;

    private static final long PROGRESS_MS = 1_000;
    private static final Pattern RANDOM_PART = Pattern.compile(".*-[0-9a-f]{16}");
    private static final Pattern HOST = Pattern.compile("[-.:%\\w]+");

    private final ScheduledExecutorService progress;
    private final ScheduledExecutorService changes;
    private final RaftMember raft;

    public MemberChanges(RaftMember raft, RaftMember.Setup setup) {
        this.progress = setup.threads().apply("metadata-members-progress");
        this.changes = setup.threads().apply("metadata-members");
        this.raft = raft;
    }

    /** Why a server with these settings cannot be in a group, or null. */
    public static @Nullable String unfit(MetadataMember member) {
        if (member.getRaftPort() == 0 || member.getPort() == 0) {
            return member.getName() + " needs the settings port and raft-port";
        }
        boolean wildcard = member.getHost().matches("[0.:]*");
        if (wildcard || !HOST.matcher(member.getHost()).matches()) {
            return "the setting host of %s must be an address that other hosts can reach, not '%s'"
                    .formatted(member.getName(), member.getHost());
        }
        return null;
    }

    /** Why the caller cannot be added to these members, or null. */
    public static @Nullable String refusal(
            RpcRequest rpc, AddMemberRequest request, List<MetadataMember> members) {
        MetadataMember wanted = request.getMember();
        String name = wanted.getName();
        if (!name.equals(rpc.peer().commonName())
                || !name.equals(MemberFile.nameOf(request.getId()))
                || !RANDOM_PART.matcher(request.getId()).matches()) {
            return "its name is '%s', but its certificate is for '%s'"
                    .formatted(name, rpc.peer().commonName());
        }
        // The format may rise while the server joins, so the present one is not enough.
        if (request.getFormat() < MetadataFormat.NEWEST) {
            return "its release is older than the leader's: upgrade its host";
        }
        for (MetadataMember each : members) {
            if (each.getName().equals(name)) {
                return "%s is a member, but this directory lacks its log. Is the disk mounted? If the directory is lost, run `keelfs metadata remove %s`"
                        .formatted(name, name);
            }
            if (each.getHost().equals(wanted.getHost())
                    && (each.getPort() == wanted.getPort()
                            || each.getRaftPort() == wanted.getRaftPort())) {
                return "the member %s has this address. If it is lost, run `keelfs metadata remove %s`"
                        .formatted(each.getName(), each.getName());
            }
        }
        return members.size() >= MEMBERS_MAX
                ? "the group has " + MEMBERS_MAX + " members already"
                : unfit(wanted);
    }

    private interface GroupChange {
        MessageLite run() throws IOException;
    }

    /** Handles ADD_MEMBER and REMOVE_MEMBER while this server leads. */
    public void onRequest(RpcRequest rpc) {
        if (rpc.method() == Rpcs.ADD_MEMBER) {
            AddMemberRequest request = rpc.decode(AddMemberRequest.parser());
            queue(rpc, () -> add(rpc, request));
        } else {
            String name = rpc.decode(RemoveMemberRequest.parser()).getName();
            queue(rpc, () -> remove(name, rpc.peer().commonName()));
        }
    }

    private void queue(RpcRequest rpc, GroupChange change) {
        // The snapshot for a new member may take minutes.
        Future<?> telling =
                progress.scheduleWithFixedDelay(
                        rpc::tellProgress, PROGRESS_MS, PROGRESS_MS, TimeUnit.MILLISECONDS);
        changes.execute(
                () -> {
                    try {
                        if (rpc.isCancelled()) {
                            throw new IOException("the caller has left");
                        }
                        rpc.reply(change.run());
                    } catch (IOException | RuntimeException e) {
                        LOG.debug("A change of the members has not ended", e);
                        rpc.fail(
                                RpcStatus.UNREACHABLE,
                                "the change of the members has not ended: " + e.getMessage());
                    } finally {
                        telling.cancel(false);
                    }
                });
    }

    private AddMemberReply add(RpcRequest rpc, AddMemberRequest request) throws IOException {
        var reply = AddMemberReply.newBuilder().setGroup(raft.group());
        List<RaftPeer> peers = new ArrayList<>(raft.peers());
        boolean isNew =
                peers.stream().noneMatch(peer -> peer.getId().toString().equals(request.getId()));
        String refusal = isNew ? refusal(rpc, request, raft.members()) : null;
        if (refusal != null) {
            return reply.setRefused(refusal).build();
        }
        if (request.getGroup().isEmpty()) {
            return reply.build();
        }
        if (!request.getGroup().equals(raft.group())) {
            return reply.setRefused(
                            "its directory belongs to another group. Move the directory away")
                    .build();
        }
        MetadataMember member = request.getMember();
        if (isNew) {
            // The log lacks what was written before the group began.
            var _ = RaftMember.await(raft.snapshot(), RaftMember.SNAPSHOT_MS);
            if (!raft.hasSnapshot()) {
                return reply.setRefused("the leader cannot take a snapshot; see its log").build();
            }
            peers.add(RaftPeers.peer(request.getId(), member));
        }
        try {
            var _ = RaftMember.await(raft.setMembers(peers), Long.MAX_VALUE);
        } catch (IOException e) {
            if (e.getCause() instanceof ReconfigurationTimeoutException) {
                return reply.setRefused(
                                "the leader gets no response from "
                                        + Endpoints.of(member.getHost(), member.getRaftPort()))
                        .build();
            }
            throw e;
        }
        LOG.info("{} is a member. The group has {}", member.getName(), names(peers));
        return reply.setAdded(true).build();
    }

    private RemoveMemberReply remove(String name, String caller) throws IOException {
        List<RaftPeer> all = raft.peers();
        List<RaftPeer> rest =
                all.stream().filter(peer -> !RaftPeers.name(peer).equals(name)).toList();
        if (rest.size() == all.size()) {
            return refuse(
                    Errno.ENOENT,
                    "no metadata server has the name '%s'; the members are %s"
                            .formatted(name, names(all)));
        }
        if (rest.isEmpty()) {
            return lastMember(name);
        }
        List<RaftPeer> unresponsive = rest.stream().filter(peer -> !raft.isAlive(peer)).toList();
        if (2 * unresponsive.size() >= rest.size()) {
            return refuse(
                    Errno.EBUSY,
                    "without %s no majority of the metadata servers would respond. Start or remove %s first"
                            .formatted(name, names(unresponsive)));
        }
        if (rest.stream().noneMatch(raft::isSelf)) {
            raft.handOver();
            throw new IOException("the next leader removes this one");
        }
        var _ = RaftMember.await(raft.setMembers(rest), Long.MAX_VALUE);
        LOG.info("'{}' has removed {}. The group has {}", caller, name, names(rest));
        return RemoveMemberReply.getDefaultInstance();
    }

    /** The reply to REMOVE_MEMBER from a single server, which has no group. */
    public static RemoveMemberReply removeFromSingle(String name, String own) {
        return name.equals(own)
                ? lastMember(name)
                : refuse(
                        Errno.ENOENT,
                        "no metadata server has the name '%s'; the only one is %s"
                                .formatted(name, own));
    }

    private static RemoveMemberReply lastMember(String name) {
        return refuse(Errno.EBUSY, name + " is the only metadata server");
    }

    private static RemoveMemberReply refuse(Errno errno, String message) {
        return RemoveMemberReply.newBuilder().setErrno(errno.number()).setMessage(message).build();
    }

    private static String names(List<RaftPeer> peers) {
        return peers.stream().map(RaftPeers::name).collect(Collectors.joining(", "));
    }

    @Override
    public void close() {
        var _ = changes.shutdownNow();
        var _ = progress.shutdownNow();
    }
}
