package org.keelfs.node;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.store.TestSectors;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ValueRun;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.PushTags;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.NodeProto.Capability;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.RelayProto.PushReply;
import org.keelfs.wire.proto.RelayProto.PushRequest;

/** A real node stores pushed bytes only if their client names them. */
@Timeout(60)
final class PushTest {
    private int pushes;

    private static final ChunkId CHUNK = new ChunkId(42);
    private static final long EPOCH = 5;
    private static final SectorRun RUN = new SectorRun(0, 256);
    private static final int OTHER = 8;

    @TempDir Path directory;
    private TestCluster cluster;
    private Capability capability;
    private final PayloadBuffer bytes = TestSectors.of(RUN.count(), 1);

    @BeforeEach
    void start() throws Exception {
        cluster = new TestCluster(directory);
        capability = cluster.capability(CHUNK, EPOCH).toBuilder().addMembers(OTHER).build();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private PushReply push(
            RpcClient from, Capability allowed, PayloadBuffer pushed, int... targets) {
        var push = PushRequest.newBuilder().setCapability(cluster.sign(allowed));
        push.setId(ByteString.copyFromUtf8("" + ++pushes));
        for (int target : targets) {
            push.addTargetsBuilder().setNode(target);
        }
        return from.call(Rpcs.PUSH, push.build(), List.of(pushed.retain()), 10_000)
                .join()
                .decode(PushReply.parser());
    }

    private SectorBatchReply write(RpcClient from) {
        var write =
                new RegisterRequest.Write(
                        CHUNK, EPOCH, RUN, new Timestamp(EPOCH, 1, TestCluster.SESSION), bytes);
        var frame =
                RegisterCodec.encodeRequests(
                        List.of(cluster.sign(capability)),
                        List.of(new RegisterCodec.Operation(0, write)))
                        .message()
                        .toBuilder();
        frame.setPushTag(PushTags.of(ByteString.copyFromUtf8("1"), bytes.bytes()));
        return from.call(Rpcs.SECTORS, frame.build(), List.of(), 10_000)
                .join()
                .decode(SectorBatchReply.parser());
    }

    private List<ValueRun> stored() throws Exception {
        return cluster.ask(new RegisterRequest.Read(CHUNK, EPOCH, RUN)).getFirst()
                        instanceof RegisterReply.Values(var values)
                ? values
                : List.of();
    }

    private static void assertFails(RpcStatus status, Executable call) {
        assertEquals(
                status,
                ((RpcException) assertThrows(CompletionException.class, call).getCause()).status());
    }

    @Test
    void bytesFromAnotherNodeAreStoredWhenTheClientNamesThem() throws Exception {
        push(cluster.connect("node2", Role.NODE), capability, bytes);
        assertEquals(List.of(), stored());

        assertEquals(RUN.count(), write(cluster.calls()).getResults(0).getStored());
        assertArrayEquals(
                TestSectors.bytes(bytes), TestSectors.bytes(stored().getFirst().payload()));
        assertTrue(write(cluster.calls()).getNoBytes(), "the write has freed the bytes");
    }

    /** The changed sectors have good checksums. */
    @Test
    void bytesThatARelayHasChangedAreNotStored() throws Exception {
        push(cluster.connect("node2", Role.NODE), capability, TestSectors.of(RUN.count(), 2));
        assertTrue(write(cluster.calls()).getNoBytes());
        assertEquals(List.of(), stored());
    }

    @Test
    void aRelayCannotWriteWithTheCapabilityThatItPassesOn() throws Exception {
        RpcClient relay = cluster.connect("node2", Role.NODE);
        push(relay, capability, bytes);
        assertTrue(write(relay).getNoBytes());
        assertEquals(List.of(), stored());
        assertFalse(write(cluster.calls()).getNoBytes(), "the bytes still wait for their client");
    }

    @Test
    void aPushNeedsTheRightToWriteAndGoesOnlyToReplicas() throws Exception {
        RpcClient client = cluster.calls();
        RpcClient stranger = cluster.connect("client2", Role.CLIENT);
        RpcClient node = cluster.connect("node2", Role.NODE);
        Capability reader = capability.toBuilder().setRights(CapabilityPermissions.READ).build();
        assertFails(RpcStatus.REFUSED, () -> push(client, reader, bytes));
        assertFails(RpcStatus.REFUSED, () -> push(stranger, capability, bytes));
        assertFails(RpcStatus.REFUSED, () -> push(client, capability, bytes, OTHER + 1));
        assertFails(RpcStatus.REFUSED, () -> push(client, capability, bytes, OTHER, OTHER));
        assertFails(RpcStatus.REFUSED, () -> push(node, capability, bytes, OTHER));
        assertFails(RpcStatus.REFUSED, () -> push(client, capability, TestSectors.of(1, 1)));
        assertTrue(write(client).getNoBytes());
    }

    @Test
    void aTargetWithoutAnAddressIsNotReached() {
        assertEquals(List.of(), push(cluster.calls(), capability, bytes, OTHER).getReachedList());
        assertFalse(write(cluster.calls()).getNoBytes());
    }

    @Test
    void oneClientParksLessThanSixteenMebibytes() {
        for (int i = 1; i <= 15; i++) {
            push(cluster.calls(), capability, TestSectors.of(RUN.count(), i));
        }
        assertFails(
                RpcStatus.BUSY,
                () -> push(cluster.calls(), capability, TestSectors.of(RUN.count(), 16)));
        assertFalse(write(cluster.calls()).getNoBytes());
        push(cluster.calls(), capability, TestSectors.of(RUN.count(), 16));
    }
}
