package org.keelfs.client.activity;

import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.data.BufferedFileData;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.Blocker;
import org.keelfs.wire.proto.MetadataProto.ExplainReply;

/**
 * Explains what a blocked operation is waiting for: storage nodes, the metadata server, or another
 * application. The reason is inferred on demand, from the current state of the mount and from what
 * the server reports about other mounts, so that operations have no overhead while nobody asks.
 * Thread-safe.
 */
public final class WaitReasons {
    /**
     * A mount that has not renewed its session for this long is reported as unreachable. A live
     * mount renews more often.
     */
    private static final long UNRESPONSIVE_MS = 8_000;

    private final InodeId root;
    private final Function<InodeId, String> paths;
    private final FileLocks locks;
    private final ChunkIo chunks;
    private final BufferedFileData data;
    private final Supplier<@Nullable String> resumption;
    private final Supplier<String> serverAddress;
    private final Supplier<@Nullable ExplainReply> server;

    /**
     * @param root the volume's root directory
     * @param paths gives the path of an inode, as far as it is known
     * @param resumption says what keeps the session from resuming, or null
     * @param server queries the metadata server, and returns null if it does not respond
     */
    public WaitReasons(
            InodeId root,
            Function<InodeId, String> paths,
            FileLocks locks,
            ChunkIo chunks,
            BufferedFileData data,
            Supplier<@Nullable String> resumption,
            Supplier<String> serverAddress,
            Supplier<@Nullable ExplainReply> server) {
        this.root = root;
        this.paths = paths;
        this.locks = locks;
        this.chunks = chunks;
        this.data = data;
        this.resumption = resumption;
        this.serverAddress = serverAddress;
        this.server = server;
    }

    /**
     * Returns one reason for each operation, in the same order. Waits at most one second for the
     * server.
     *
     * @param named whether files and applications appear by name rather than only as numbers
     */
    List<String> explain(List<WaitingCall> operations, boolean named) {
        ExplainReply others = operations.isEmpty() ? null : server.get();
        return operations.stream().map(operation -> explain(operation, others, named)).toList();
    }

    private String explain(WaitingCall operation, @Nullable ExplainReply others, boolean named) {
        InodeId inode = volumeInode(operation.inode());
        if (operation.isLock()) {
            int holder = locks.holderHere(inode);
            if (holder != 0) {
                return "a lock of process %d (%s) on this host"
                        .formatted(holder, program(holder, named));
            }
        }
        if (others != null && resumption.get() instanceof String reason) {
            return reason;
        }
        String unresponsive = chunks.awaitedNodes(inode);
        if (!unresponsive.isEmpty()) {
            return "storage nodes: " + unresponsive;
        }
        if (others == null) {
            return "the metadata server at " + serverAddress.get() + ", which does not respond";
        }
        return Stream.of(
                        others.getBlockersList().stream()
                                .filter(each -> each.getLock() == operation.isLock())
                                .filter(each -> concerns(each, inode))
                                .map(each -> describe(each, operation, named)),
                        Stream.ofNullable(data.writeBackFailure(inode)),
                        Stream.ofNullable(chunks.layoutDelay(inode)),
                        // The operation may be waiting for another file, or for buffer space.
                        others.getBlockersList().stream()
                                .map(each -> describe(each, operation, named)),
                        Stream.of(chunks.awaitedNodes(null))
                                .filter(nodes -> !nodes.isEmpty())
                                .map(nodes -> "storage nodes: " + nodes),
                        Stream.ofNullable(data.writeBackFailure(null)),
                        Stream.ofNullable(chunks.layoutDelay(null)))
                .flatMap(reasons -> reasons)
                .findFirst()
                .orElse("other operations of this mount");
    }

    /** Translates an inode number of the kernel, which uses 1 for the root of every mount. */
    private InodeId volumeInode(InodeId inode) {
        return inode.value() == 1 ? root : inode;
    }

    private static boolean concerns(Blocker blocker, InodeId inode) {
        return blocker.getInode() == inode.value() || blocker.getDirectory() == inode.value();
    }

    private String describe(Blocker blocker, WaitingCall operation, boolean named) {
        boolean lookedUp =
                operation.name() != null
                        && blocker.getDirectory() == volumeInode(operation.inode()).value();
        String file =
                lookedUp ? path(operation, named) : path(new InodeId(blocker.getInode()), named);
        String unresponsive =
                blocker.getSilentMs() < UNRESPONSIVE_MS
                        ? ""
                        : ", which is unreachable for %d s"
                                .formatted(blocker.getSilentMs() / 1_000);
        if (!blocker.getLock()) {
            return "the lease of %s, which is with %s%s"
                    .formatted(file, blocker.getHolder(), unresponsive);
        }
        String process = blocker.getPid() == 0 ? "" : "process " + blocker.getPid() + " on ";
        return "a lock on %s, which is with %s%s%s"
                .formatted(file, process, blocker.getHolder(), unresponsive);
    }

    /** Path of the operation's file within the volume, as far as it is known. */
    String path(WaitingCall operation, boolean named) {
        InodeId inode = volumeInode(operation.inode());
        String path = inode.equals(root) ? "/" : path(inode, named);
        if (operation.name() == null || !named) {
            return path;
        }
        return (path.endsWith("/") ? path : path + "/") + operation.name();
    }

    private String path(InodeId inode, boolean named) {
        return named ? paths.apply(inode) : inode.toString();
    }

    /**
     * Returns the name of an application, unless names are hidden. An application is named after
     * its executable, which may be a file in this volume.
     */
    static String program(int process, boolean named) {
        return named ? Processes.program(process) : "private";
    }
}
