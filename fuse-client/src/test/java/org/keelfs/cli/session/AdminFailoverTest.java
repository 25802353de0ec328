package org.keelfs.cli.session;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.admin.FsckCommand;
import org.keelfs.config.ConfigFile;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FsckReply;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine;

/** The leader goes silent in the middle of a command, and a second server takes over. */
@Timeout(60)
final class AdminFailoverTest {
    @TempDir Path directory;

    private final List<RpcTransport> servers = new ArrayList<>();
    private final List<MetadataMember> members = new CopyOnWriteArrayList<>();

    /** The answers of the first leader. It goes silent at the call after them. */
    private final Queue<MessageLite> before = new ConcurrentLinkedQueue<>();

    /** The answers of the second leader. */
    private final Queue<MessageLite> after = new ConcurrentLinkedQueue<>();

    private final List<Long> checkRuns = new CopyOnWriteArrayList<>();
    private volatile int leader = 1;
    private Path config;

    @BeforeEach
    void start() throws IOException {
        Path pki = directory.resolve("pki");
        var authority = CertificateAuthority.create(pki);
        for (int number : List.of(1, 2)) {
            String name = "metadata" + number;
            String host = "127.0.0." + number;
            servers.add(
                    new RpcTransport(
                            authority.issue(name, Role.METADATA, List.of()), RpcConfig.DEFAULT));
            var port =
                    servers.getLast()
                            .listen(
                                    new InetSocketAddress(host, 0),
                                    (_, _) -> true,
                                    call -> answer(number, call));
            members.add(
                    MetadataMember.newBuilder()
                            .setName(name)
                            .setHost(host)
                            .setPort(port.address().getPort())
                            .build());
        }
        var _ = authority.issue("admin", Role.ADMIN, List.of());
        String text =
                "metadata-port: %d\nca: %2$s/ca.crt\ncert: %2$s/admin.crt\nkey: %2$s/admin.key\n";
        config = Files.createDirectories(directory.resolve("conf")).resolve("admin.yaml");
        Files.writeString(config, text.formatted(members.getFirst().getPort(), pki));
    }

    private void answer(int server, RpcRequest call) {
        if (server < leader) {
            return;
        }
        if (call.method() == Rpcs.FIND_LEADER) {
            call.reply(
                    FindLeaderReply.newBuilder()
                            .addAllMembers(members)
                            .setGroup("g")
                            .setIncarnation(server == leader ? server : 0)
                            .build());
            return;
        }
        if (call.method() == Rpcs.FSCK) {
            checkRuns.add(call.decode(FsckRequest.parser()).getRun());
        }
        MessageLite answer = (server == 1 ? before : after).poll();
        if (answer == null) {
            int next = leader + 1; // One thread writes.
            leader = next;
        } else {
            call.reply(answer);
        }
    }

    @AfterEach
    void stop() {
        servers.forEach(RpcTransport::close);
    }

    private AdminConnection connect() throws IOException {
        return new AdminConnection(ConfigFile.load(config, AdminConfig.class));
    }

    @Test
    void aVolumeThatTheOldLeaderHasCreatedIsNoConflict() throws Exception {
        var ours =
                VolumeInfo.newBuilder()
                        .setName("v")
                        .setKeyring(ByteString.copyFromUtf8("1"))
                        .build();
        var exists = VolumeReply.newBuilder().setErrno(Errno.EEXIST.number()).build();
        var info = VolumeReply.newBuilder().addVolumes(ours).build();
        after.addAll(List.of(exists, info, exists, info));
        try (var admin = connect()) {
            assertEquals(info, admin.volume(VolumeRequest.newBuilder().setCreate(ours).build()));
            assertEquals("127.0.0.2", admin.host());

            var second =
                    VolumeRequest.newBuilder()
                            .setCreate(ours.toBuilder().setKeyring(ByteString.copyFromUtf8("2")))
                            .build();
            assertEquals(
                    Errno.EEXIST,
                    assertThrows(FsException.class, () -> admin.volume(second)).errno());
        }
    }

    @Test
    void aNodeThatTheOldLeaderHasRemovedIsRemoved() throws Exception {
        var missing = NodeReply.newBuilder().setErrno(Errno.ENOENT.number()).build();
        var node = NodeStatus.newBuilder().setNode(4).setName("node4");
        before.add(StatusReply.newBuilder().addNodes(node).build());
        after.addAll(List.of(missing, StatusReply.getDefaultInstance(), missing));
        var request = RemoveNodeRequest.newBuilder().setNode("node4").build();
        try (var admin = connect()) {
            assertEquals(4, admin.removeNode(request).getNode());
            assertEquals(
                    Errno.ENOENT,
                    assertThrows(FsException.class, () -> admin.removeNode(request)).errno());
        }
    }

    @Test
    void aCheckBeginsAgain() {
        before.add(FsckReply.newBuilder().setRun(7).build());
        after.add(FsckReply.newBuilder().setBeginAgain(true).build());
        after.add(FsckReply.newBuilder().setRun(8).setDone(true).build());
        assertEquals(0, new CommandLine(new FsckCommand()).execute("--dir", directory.toString()));
        assertEquals(List.of(0L, 7L, 7L, 0L), checkRuns);
    }
}
