package org.keelfs.metadata.restore;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.FileTrees;
import org.keelfs.crypto.BackupKey;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.BackupReply;
import org.keelfs.wire.proto.MetadataProto.BackupRequest;
import org.keelfs.wire.proto.MetadataProto.SetBackupKeyReply;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends backups to administrators, one piece for each call. A backup belongs to one connection. It
 * has a thread of its own, which makes a checkpoint, packs it, and deletes it. Thread-safe.
 */
public final class BackupService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BackupService.class);

    /** A slow link of 2 Mbit/s takes 2 s for a piece. */
    private static final int PIECE_BYTES = 512 << 10;

    /** Maximum number of concurrent backups. The timers of five metadata hosts may fire at once. */
    private static final int BACKUPS_MAX = 5;

    /**
     * A backup is abandoned after its caller has been idle this long, because a checkpoint keeps
     * deleted files on the disk.
     */
    private static final long IDLE_NS = TimeUnit.MINUTES.toNanos(2);

    /** A waiting thread notices the end of its connection after this time. */
    private static final long POLL_INTERVAL_MS = 200;

    /** Writes the files of a backup that are no part of the database. */
    @FunctionalInterface
    public interface OtherFiles {
        /** May wait for the disk. */
        void writeTo(Path directory) throws IOException;
    }

    private final Map<RpcPeer, Transfer> transfers = new ConcurrentHashMap<>();
    private final MetadataLog log;
    private final Path checkpoints;
    private final Checkpoints held;
    private final OtherFiles otherFiles;
    private final ExecutorService threads;

    /**
     * @param checkpoints a directory for temporary files, on the disk of the database
     * @param threads runs each task on a thread of its own; closed with this service
     */
    public BackupService(
            MetadataLog log,
            Path checkpoints,
            Checkpoints held,
            OtherFiles otherFiles,
            ExecutorService threads) {
        this.held = held;
        this.log = log;
        this.checkpoints = checkpoints;
        this.otherFiles = otherFiles;
        this.threads = threads;
    }

    /** Adds the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.BACKUP, this::onRequest);
        CallReplies.route(
                routes,
                Rpcs.SET_BACKUP_KEY,
                (_, request) -> setKey(request.getKey().toByteArray()));
    }

    /** Called ten times a second. */
    public void tick() {
        held.dropIfStale();
    }

    private CompletableFuture<SetBackupKeyReply> setKey(byte[] text) {
        var _ = new BackupKey(text);
        return log.submitSynced(
                tables -> {
                    tables.authority().putBackupKey(text);
                    return SetBackupKeyReply.getDefaultInstance();
                });
    }

    private void onRequest(RpcRequest rpc, BackupRequest request) {
        Transfer running = transfers.get(rpc.peer());
        if (request.getOffset() != 0) {
            if (running == null || !running.offer(rpc, request.getOffset())) {
                rpc.reply(BackupReply.newBuilder().setUnknown(true).build());
            }
        } else if (running != null) {
            running.abandoned = true;
            throw new RpcException(RpcStatus.BUSY, "the last backup of this connection ends");
        } else if (transfers.size() >= BACKUPS_MAX) {
            throw new RpcException(RpcStatus.BUSY, BACKUPS_MAX + " backups are running already");
        } else {
            var transfer = new Transfer(rpc);
            transfers.put(rpc.peer(), transfer);
            rpc.peer().onClose(() -> transfer.abandoned = true);
            threads.execute(() -> transfer.run(request));
        }
    }

    /**
     * One backup in progress. Each full piece is sent as the reply to one call, and the thread then
     * waits for the next call.
     */
    private final class Transfer extends OutputStream {
        private final RpcPeer peer;
        private final BlockingQueue<RpcRequest> calls = new ArrayBlockingQueue<>(1);
        private final ByteString.Output piece = ByteString.newOutput();
        private final BackupReply.Builder reply = BackupReply.newBuilder();
        private volatile boolean abandoned;
        private long sentBytes;
        private boolean ended;

        Transfer(RpcRequest first) {
            peer = first.peer();
            calls.add(first);
        }

        synchronized boolean offer(RpcRequest rpc, long offset) {
            return !ended && offset == sentBytes && calls.offer(rpc);
        }

        void run(BackupRequest request) {
            Path directory = null;
            try {
                directory = Files.createTempDirectory(Files.createDirectories(checkpoints), "");
                Path store = directory.resolve(BackupFile.STORE);
                reply.setHold(held.make(store, request.getNightly() ? checkpoints : null));
                otherFiles.writeTo(directory);
                for (Path file : FileTrees.list(directory)) {
                    long bytes = Files.isDirectory(file) ? 0 : Files.size(file);
                    reply.setTotalBytes(reply.getTotalBytes() + bytes);
                }
                // Read the key after the checkpoint, so that a checkpoint that contains a key is
                // never sent unencrypted.
                byte[] key = log.read(tables -> tables.authority().backupKey());
                LOG.info(
                        "'{}' fetches {} backup",
                        peer.commonName(),
                        key == null ? "an unencrypted" : "an encrypted");
                BackupFile.pack(
                        directory,
                        key == null ? null : new BackupKey(key),
                        this,
                        reply::setPackedBytes);
                reply.setLast(true);
                send();
                LOG.info("'{}' has fetched a backup of {} bytes", peer.commonName(), sentBytes);
            } catch (IOException | InterruptedException | RuntimeException e) {
                LOG.warn("The backup for '{}' has ended: {}", peer.commonName(), e.toString());
                fail(e);
            } finally {
                remove(directory);
            }
        }

        private synchronized void fail(Exception why) {
            ended = true;
            RpcRequest waiting = calls.poll();
            if (waiting != null) {
                waiting.fail(
                        why instanceof RpcException e ? e.status() : RpcStatus.FAILED,
                        "the server cannot make a backup: " + why.getMessage());
            }
        }

        private void remove(@Nullable Path directory) {
            try {
                if (directory != null) {
                    FileTrees.delete(directory);
                }
            } catch (IOException e) {
                LOG.warn("{} stays until the next start: {}", directory, e.toString());
            } finally {
                transfers.remove(peer, this);
            }
        }

        @Override
        public void write(int oneByte) throws IOException {
            write(new byte[] {(byte) oneByte}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int from, int count) throws IOException {
            piece.write(bytes, from, count);
            if (piece.size() >= PIECE_BYTES) {
                send();
            }
        }

        private void send() throws IOException {
            RpcRequest rpc = awaitCall();
            synchronized (this) {
                sentBytes += piece.size();
                ended = reply.getLast();
            }
            rpc.reply(reply.setPiece(piece.toByteString()).build());
            piece.reset();
        }

        private RpcRequest awaitCall() throws IOException {
            long beganNs = System.nanoTime();
            try {
                while (!abandoned && System.nanoTime() - beganNs < IDLE_NS) {
                    RpcRequest rpc = calls.poll(POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
                    if (rpc != null) {
                        return rpc;
                    }
                }
                throw new IOException("the caller does not ask for the next piece");
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("the server stops, or does not lead any more");
            } finally {
                // The archive writes its end also after a failure. That write must not wait again.
                abandoned |= System.nanoTime() - beganNs >= IDLE_NS;
            }
        }
    }

    /** Aborts all backups. Their threads delete the checkpoints. */
    @Override
    public void close() {
        held.drop();
        threads.shutdownNow();
    }
}
