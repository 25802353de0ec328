package org.keelfs.node;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.StallWatch;
import org.keelfs.base.ThrottledLog;
import org.keelfs.wire.proto.BackupProto.HoldList;
import org.keelfs.wire.proto.MetadataProto.LogMark;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.MetadataProto.Revocation;
import org.keelfs.wire.proto.MetadataProto.StoredRevocations;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state that a storage node persists on behalf of the metadata server: the last signed position
 * (mark) of the server's log, and the certificate revocations. The node presents both when it
 * registers, so that a server can detect that it was restored from an older copy. Confined to the
 * thread of {@link MetadataLink}.
 */
final class ServerState {
    private static final Logger LOG = LoggerFactory.getLogger(ServerState.class);

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final Path markFile;
    private final Path revocationsFile;
    private final StallWatch disk;
    private CompletableFuture<Boolean> writing = CompletableFuture.completedFuture(true);
    private LogMark mark;
    private StoredRevocations revocations;

    /** Reads the files in the directory of a store. */
    ServerState(Path directory, StallWatch disk) {
        this.disk = disk;
        markFile = directory.resolve("metadata-mark");
        revocationsFile = directory.resolve("revocations");
        mark = read(markFile, LogMark.parser(), LogMark.getDefaultInstance());
        revocations =
                read(
                        revocationsFile,
                        StoredRevocations.parser(),
                        StoredRevocations.getDefaultInstance());
    }

    private static <M> M read(Path file, Parser<M> parser, M none) {
        try {
            return Files.exists(file) ? parser.parseFrom(Files.readAllBytes(file)) : none;
        } catch (IOException e) {
            LOG.warn("{} cannot be read, and will be written again: {}", file, e.getMessage());
            return none;
        }
    }

    List<Revocation> revocations() {
        return revocations.getRevocationsList();
    }

    /** Returns the backup holds in the durably stored mark. */
    HoldList storedHolds() {
        return mark.getHolds();
    }

    /** Adds the mark and the revocations to a registration. */
    RegisterNodeRequest.Builder show(RegisterNodeRequest.Builder request) {
        if (!mark.getMac().isEmpty()) {
            request.setMark(mark);
        }
        return request.addAllRevocations(revocations());
    }

    /** Stores a mark durably, if the mark is new. */
    void onMark(LogMark next) {
        if (!next.equals(mark) && write(markFile, next)) {
            mark = next;
        }
    }

    /** Stores the revocations durably. Returns whether that has worked. */
    boolean onRevocations(List<Revocation> all) {
        revocations = StoredRevocations.newBuilder().addAllRevocations(all).build();
        return write(revocationsFile, revocations);
    }

    /**
     * Writes on a separate thread with a timeout, so that a hung disk does not stop the heartbeats,
     * which have to report it.
     */
    private boolean write(Path file, MessageLite content) {
        if (!writing.isDone()) {
            return false;
        }
        writing =
                CompletableFuture.supplyAsync(
                        () -> writeNow(file, content),
                        Thread.ofPlatform().daemon().name("server-state")::start);
        return writing.copy()
                .completeOnTimeout(false, StallWatch.STALL_MS, TimeUnit.MILLISECONDS)
                .join();
    }

    /**
     * Writes the file. A failure is only logged and does not abort the heartbeat, because a node
     * with a full disk needs the instructions to drop chunks.
     */
    private boolean writeNow(Path file, MessageLite content) {
        try (var _ = disk.begin()) {
            replace(file, content.toByteArray());
            return true;
        } catch (IOException e) {
            limited.say(file, "%s is not written yet: %s".formatted(file, e.getMessage()));
            return false;
        }
    }

    /**
     * Replaces the file atomically. If that fails for the mark, the old mark is overwritten in
     * place, because backups free their space only after a new mark is stored, so this must work on
     * a full disk. A torn mark is treated as missing.
     */
    private void replace(Path file, byte[] bytes) throws IOException {
        try {
            AtomicFile.write(file, bytes, "rw-------");
        } catch (IOException e) {
            if (!file.equals(markFile) || !Files.exists(file)) {
                throw e;
            }
            try (var old = new RandomAccessFile(file.toFile(), "rws")) {
                old.write(bytes);
                old.setLength(bytes.length);
                old.getFD().sync();
            }
        }
    }
}
