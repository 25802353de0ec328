package org.keelfs.client.mount;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.job.ProcessTable;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.PrivateMemory;
import org.keelfs.client.restart.SharedPages;
import org.keelfs.client.restart.SharedPages.DirtyPage;
import org.keelfs.client.vfs.LostFiles.LostFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionRequest;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.keelfs.wire.proto.RestartProto.SpoolHead;
import org.keelfs.wire.proto.RestartProto.SpoolPart;
import org.keelfs.wire.proto.RestartProto.SpooledFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores what earlier mounts have left in the spool (docs/design/restart.md). A second client in
 * this process continues the session of a spool file, so that the mount need not wait for that. If
 * the session cannot be continued, the data goes to lost+found. Each file has a thread of its own.
 */
final class SpoolRestorer {
    private static final Logger LOG = LoggerFactory.getLogger(SpoolRestorer.class);

    private static final Duration RETRY = Duration.ofSeconds(2);

    /** A larger file becomes several in lost+found, so that it fits into the heap. */
    private static final int LOST_SECTORS_MAX = 16_384;

    private final MountConfig config;
    private final Path mountPoint;
    private final ClientStack mount;
    private final LostAndFound lostAndFound;
    private final Thread thread = Thread.ofVirtual().name("keelfs-spool").unstarted(this::run);
    private final long token = new SecureRandom().nextLong();

    /** The second client, and the file that it stores. */
    private record Continued(SpoolFile file, ClientStack client, LostAndFound lostAndFound) {}

    /** An element is removed under this object's monitor. */
    private final Set<Continued> continued = ConcurrentHashMap.newKeySet();

    private volatile boolean isStopped;

    /** The files whose loss is reported. */
    private final Set<InodeId> reported = ConcurrentHashMap.newKeySet();

    SpoolRestorer(
            MountConfig config, Path mountPoint, ClientStack mount, LostAndFound lostAndFound) {
        this.config = config;
        this.mountPoint = mountPoint;
        this.mount = mount;
        this.lostAndFound = lostAndFound;
    }

    /** Begins, and waits for at most this time. */
    void start(Duration patience) {
        thread.start();
        try {
            boolean _ = thread.join(patience);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Whether this process has changes that its record lacks. */
    boolean isContinuingSession() {
        return !continued.isEmpty();
    }

    /** Writes the sessions that are not stored yet back to the spool. */
    synchronized void stop() {
        isStopped = true;
        for (Continued now : continued) {
            if (!now.client.takeover().hasSession()) {
                continue;
            }
            continued.remove(now);
            try {
                var _ = now.lostAndFound.stop();
                var _ = SpoolWriter.keepSession(now.client.parts(), config.stateDir());
                now.file.delete();
            } catch (IOException | FsException e) {
                LOG.error(
                        "The next mount keeps the data of {} in lost+found: {}",
                        now.file.path(),
                        e.getMessage());
            }
        }
    }

    /**
     * Stores the files side by side. Until a session is continued, its files show their old
     * contents, so it must not wait for another that waits for storage nodes.
     */
    private void run() {
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (SpoolFile file : SpoolFile.all(config.stateDir(), mount.parts().keys())) {
                threads.execute(() -> restore(file));
            }
        } catch (IOException e) {
            LOG.error("The spool cannot be read: {}", e.toString());
        }
    }

    private void restore(SpoolFile file) {
        boolean wasInterrupted = file.isClaimed();
        while (!isStopped) {
            try {
                var image = new Image();
                boolean isWhole = file.read(image::add);
                SpoolHead head = image.head;
                if (head.getFormat() > SpoolWriter.FORMAT) {
                    throw new IOException("a later release has written it");
                }
                if (!isWhole) {
                    LOG.error(
                            "The spool file {} is damaged, and only its intact data is kept",
                            file.path());
                    mount.vfs().onLostEarlier(InodeId.ROOT);
                }
                boolean isOwn = wasInterrupted || tryClaim(head);
                if (isOwn && isWhole && !wasInterrupted && tryContinueSession(file, image)) {
                    return;
                }
                rescue(file, head.getSession() != 0 || !isWhole);
                if (isOwn) {
                    // Otherwise the session would keep its leases for days.
                    mount.parts().session().closeFormer(head.getSession());
                }
                file.delete();
                return;
            } catch (IOException e) {
                LOG.error(
                        "The spool file {} is kept, and not stored: {}",
                        file.path(),
                        e.getMessage());
                return;
            } catch (FsException e) {
                LOG.warn("The spool file {} is not stored yet: {}", file.path(), e.getMessage());
                Poll.pause(RETRY);
            }
        }
    }

    /** What a file contains, in the form in which a crash would have left it. */
    private static final class Image {
        final MountRecord record = new MountRecord(new PrivateMemory());
        final List<SpooledFile> files = new ArrayList<>();
        final ByteArrayOutputStream words = new ByteArrayOutputStream();
        SpoolHead head = SpoolHead.getDefaultInstance();
        int pages;

        void add(SpoolPart part) throws IOException {
            head = part.hasHead() ? part.getHead() : head;
            part.getRecord().writeTo(words);
        }

        void addPages(SpoolPart part) {
            if (part.hasFile()) {
                var inode = new InodeId(part.getFile().getInode());
                files.add(part.getFile().toBuilder().clearSectors().build());
                part.getFile()
                        .getSectorsMap()
                        .forEach(
                                (offset, bytes) ->
                                        record.pages()
                                                .write(
                                                        new DirtyPage(
                                                                pages++,
                                                                inode,
                                                                offset / SharedPages.PAGE_BYTES),
                                                        bytes.toByteArray()));
            }
        }

        void load(SpoolFile file) throws IOException {
            var all = new long[words.size() / Long.BYTES];
            ByteBuffer.wrap(words.toByteArray()).asLongBuffer().get(all);
            record.load(all);
            boolean _ = file.read(this::addPages);
        }
    }

    private boolean tryClaim(SpoolHead head) {
        var claim =
                ClaimSessionRequest.newBuilder()
                        .setSession(head.getSession())
                        .setSequence(head.getNextCommand())
                        .setToken(token)
                        .build();
        return head.getSession() != 0
                && mount.parts().session().call(Rpcs.CLAIM_SESSION, _ -> claim).getClaimed();
    }

    private boolean tryContinueSession(SpoolFile file, Image image) throws IOException {
        SpoolHead head = image.head;
        file.onClaimed();
        image.load(file);
        var adapter =
                new AdapterParts(
                        new Activity(List::of),
                        KernelCache.NONE,
                        new Jobs(ProcessTable.NONE, "", image.record),
                        image.record,
                        true,
                        () -> true,
                        false);
        ClientStack client =
                ClientStack.open(config, ClientKind.DAEMON, mountPoint.toString(), adapter);
        Facts facts;
        try {
            facts = client.takeover().takeRecord(null);
        } catch (FsException e) {
            LOG.error("The session of {} cannot be continued: {}", file.path(), e.getMessage());
            client.close();
            return false;
        }
        for (SpooledFile each : image.files) {
            each.getNamesList().forEach(mount.parts().cache()::sawAt);
            client.vfs().lostFiles().expect(each);
        }
        var claimed = new Fact.NextCommand(head.getSession(), head.getNextCommand() + 1);
        store(
                new Continued(
                        file,
                        client,
                        new LostAndFound(client, KernelCache.NONE, config.stateDir())),
                new Facts(Stream.concat(facts.all().stream(), Stream.of(claimed)).toList()));
        return true;
    }

    private void store(Continued now, Facts facts) throws IOException {
        LOG.info("Storing the changes that an earlier mount has left in {}", now.file.path());
        ClientStack client = now.client;
        now.lostAndFound.start();
        continued.add(now);
        client.takeover().takeOver(0, facts, ReleasedSession.getDefaultInstance(), () -> {});
        while (!isStopped && !isStored(client)) {
            Poll.pause(RETRY);
        }
        synchronized (this) {
            if (!isStopped) {
                continued.remove(now);
                now.lostAndFound.awaitKept();
                var _ = now.lostAndFound.stop();
                client.vfs().conflicts().all().forEach(mount.vfs().conflicts()::add);
                client.vfs().finalFlush().lost().forEach(mount.vfs()::onLostEarlier);
                now.file.delete();
                client.close();
                LOG.info("The changes of the earlier mount are stored");
            }
        }
    }

    private static boolean isStored(ClientStack client) {
        try {
            client.vfs().finalFlush().flushAll();
            return true;
        } catch (FsException e) {
            LOG.debug("The spool is not stored yet: {}", e.getMessage());
            return false;
        }
    }

    /**
     * @param isNew whether no earlier mount has reported the loss
     */
    private void rescue(SpoolFile file, boolean isNew) throws IOException {
        List<LostFile> last = new ArrayList<>(1);
        boolean _ =
                file.read(
                        part -> {
                            SpooledFile spooled = part.getFile();
                            var inode = new InodeId(spooled.getInode());
                            if (!last.isEmpty()
                                    && (!last.getFirst().inode().equals(inode)
                                            || last.getFirst().sectors().size()
                                                    >= LOST_SECTORS_MAX)) {
                                keep(last.removeFirst(), isNew);
                            }
                            if (part.hasFile()) {
                                spooled.getNamesList().forEach(mount.parts().cache()::sawAt);
                                if (last.isEmpty()) {
                                    last.add(
                                            new LostFile(
                                                    inode,
                                                    spooled.hasAttributes()
                                                            ? AttributesCodec.decode(
                                                                    spooled.getAttributes())
                                                            : null,
                                                    new TreeMap<>(),
                                                    Instant.now()));
                                }
                                NavigableMap<Long, byte[]> sectors = last.getFirst().sectors();
                                spooled.getSectorsMap()
                                        .forEach(
                                                (offset, bytes) ->
                                                        sectors.put(offset, bytes.toByteArray()));
                            }
                        });
        last.forEach(lost -> keep(lost, isNew));
    }

    private void keep(LostFile lost, boolean isNew) {
        if (lost.known() instanceof Attributes known && known.linkCount() == 0) {
            return;
        }

        if (isNew && reported.add(lost.inode())) {
            LOG.error(
                    "Changes of an earlier mount are not applied to {}",
                    Printable.of(mount.path(lost.inode())));
            mount.vfs().onLostEarlier(lost.inode());
        }
        while (!lost.sectors().isEmpty() && !lostAndFound.tryKeep(lost)) {
            Poll.pause(RETRY);
        }
    }
}
