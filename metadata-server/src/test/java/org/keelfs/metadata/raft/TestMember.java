package org.keelfs.metadata.raft;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.keelfs.metadata.TestPorts;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/** A member of a Raft group in this process, with its real transport and files. */
final class TestMember implements AutoCloseable {
    final Path directory;
    private final TlsIdentity identity;
    private final MetadataMember self;
    private final Consumer<Throwable> onFatal;
    private MemberFile file;
    private RaftMember raft;
    private RaftLink link;

    TestMember(
            CertificateAuthority authority,
            String name,
            Path directory,
            Consumer<Throwable> onFatal)
            throws IOException {
        this.directory = directory;
        this.onFatal = onFatal;
        identity = authority.issue(name, Role.METADATA, List.of());
        self =
                MetadataMember.newBuilder()
                        .setName(name)
                        .setHost("127.0.0.1")
                        .setPort(1)
                        .setRaftPort(TestPorts.next())
                        .build();
    }

    RaftMember raft() {
        return raft;
    }

    Path storage() {
        return file.storage(directory);
    }

    /** Makes a group of one, and returns its log. */
    RatisLog found() throws IOException {
        store(
                new MemberFile(
                        MemberFile.newId(self.getName()),
                        UUID.randomUUID(),
                        MemberFile.Stage.FOUNDING));
        start();
        return awaitLeader(this).getValue();
    }

    /** Starts another member, and adds it to this leader's group. */
    void add(TestMember other) throws IOException {
        other.store(
                new MemberFile(
                        MemberFile.newId(other.self.getName()),
                        file.group(),
                        MemberFile.Stage.JOINING));
        other.start();
        snapshot();
        List<RaftPeer> peers = new ArrayList<>(raft.peers());
        peers.add(RaftPeers.peer(other.file.id(), other.self));
        RaftMember.await(raft.setMembers(peers), RaftMember.SNAPSHOT_MS);
        store(file.at(MemberFile.Stage.MEMBER));
        other.store(other.file.at(MemberFile.Stage.MEMBER));
    }

    /** Sends one file of a snapshot that never ends, as a leader whose link keeps breaking. */
    InstallSnapshotResult sendChunk(TestMember to, long term, String attempt, int index)
            throws IOException {
        var group = RaftGroupId.valueOf(file.group()).toByteString();
        var request = InstallSnapshotRequestProto.newBuilder().setLeaderTerm(term);
        request.getServerRequestBuilder()
                .setRequestorId(ByteString.copyFromUtf8(file.id()))
                .setReplyId(ByteString.copyFromUtf8(to.file.id()))
                .getRaftGroupIdBuilder()
                .setId(group);
        var chunk = request.getSnapshotChunkBuilder().setRequestId(attempt).setRequestIndex(index);
        chunk.getTermIndexBuilder().setTerm(term).setIndex(1_000_000);
        chunk.addFileChunksBuilder()
                .setFilename("sm/" + index)
                .setData(ByteString.copyFromUtf8("rows"));
        return link.installSnapshot(request.build()).getResult();
    }

    void snapshot() throws IOException {
        RaftMember.await(raft.snapshot(), RaftMember.SNAPSHOT_MS);
    }

    private void store(MemberFile next) throws IOException {
        file = next;
        file.write(directory);
    }

    void start() throws IOException {
        link = new RaftLink(identity, new InetSocketAddress(self.getHost(), self.getRaftPort()));
        var host =
                new RaftMember.Setup(
                        self,
                        directory,
                        directory.resolve("store"),
                        StoreBudget.SMALL,
                        _ -> Executors.newSingleThreadScheduledExecutor(),
                        () -> false,
                        () -> 0,
                        () -> 0,
                        () -> {},
                        onFatal);
        try {
            raft = new RaftMember(host, file, link);
        } catch (IOException e) {
            link.close();
            throw e;
        }
    }

    /** The first of these members that begins a term, with its log. */
    static Map.Entry<TestMember, RatisLog> awaitLeader(TestMember... members) {
        return await().pollInterval(Duration.ofMillis(20))
                .atMost(Duration.ofSeconds(30))
                .until(
                        () -> {
                            for (TestMember each : members) {
                                RatisLog log =
                                        each.raft.beginTerm(Thread.ofPlatform().daemon().factory());
                                if (log != null) {
                                    return Map.entry(each, log);
                                }
                            }
                            return null;
                        },
                        Objects::nonNull);
    }

    @Override
    public void close() throws IOException {
        if (raft != null) {
            raft.close();
            raft = null;
        }
    }
}
