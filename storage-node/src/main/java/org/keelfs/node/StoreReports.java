package org.keelfs.node;

import com.google.protobuf.ByteString;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.keelfs.base.Release;
import org.keelfs.base.StallWatch;
import org.keelfs.node.heal.RecentCopies;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.SectorStore;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.NonVotingCodec;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;

/**
 * Builds the registration and heartbeat messages that describe the store to the metadata server.
 *
 * @param port the port on which the node listens
 * @param fileSystemId see {@link StorageNodeConfig#fileSystemId}
 * @param disk adds the state of the disk to a heartbeat
 */
record StoreReports(
        StorageNodeConfig config,
        int port,
        long fileSystemId,
        SectorStore store,
        ChunkIndex index,
        StallWatch diskCalls,
        RecentCopies copies,
        Consumer<HeartbeatRequest.Builder> disk) {
    RegisterNodeRequest.Builder registration() {
        var identity = store.identity();
        return RegisterNodeRequest.newBuilder()
                .setName(config.name())
                .setHost(config.reachableHost())
                .setPort(port)
                .setRack(config.rack())
                .setDiskClass(config.diskClass())
                .setHostname(config.failsWith())
                .setStoreIdentity(ByteString.copyFrom(identity.identity()))
                .setTotalBytes(store.totalBytes())
                .setFreeBytes(store.freeBytes())
                .setLogDamaged(identity.logDamaged())
                .addAllStarts(identity.starts())
                .setLogEnd(store.logEnd())
                .setChunks(index.chunkCount())
                .setLastNode(identity.node())
                .setRegistration(identity.registration())
                .setNewStore(config.newStore())
                .setNonVoting(NonVotingCodec.encode(identity.nonVoting()));
    }

    HeartbeatRequest.Builder heartbeat() {
        var request =
                HeartbeatRequest.newBuilder()
                        .setRelease(Release.VERSION)
                        .setStoreIdentity(ByteString.copyFrom(store.identity().identity()))
                        .setTotalBytes(store.totalBytes())
                        .setFreeBytes(store.freeBytes())
                        .setFileSystemId(fileSystemId)
                        .setStoredBytes(store.liveBytes())
                        .setChunks(index.chunkCount())
                        .addAllDamaged(index.damagedChunks(MessageLimits.TOLD_CHUNKS_MAX))
                        .setStart(store.identity().start())
                        .setReserveLow(!store.hasSpaceToShare(0, false))
                        .setLogEnd(store.logEnd());
        disk.accept(request);
        return request;
    }

    /** The ids of at most {@code limit} chunks from this id on, ascending. */
    List<Long> chunksFrom(long first, int limit) {
        return Arrays.stream(index.chunksFrom(first, limit)).boxed().toList();
    }
}
