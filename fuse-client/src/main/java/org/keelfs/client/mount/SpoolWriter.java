package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.SharedPages;
import org.keelfs.client.restart.SharedPages.DirtyPage;
import org.keelfs.client.vfs.LostFiles.LostFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.RestartProto.SpoolHead;
import org.keelfs.wire.proto.RestartProto.SpoolPart;
import org.keelfs.wire.proto.RestartProto.SpooledFile;

/** Writes changes that the servers cannot take now into the spool, for the next mount. */
final class SpoolWriter {
    static final int FORMAT = 1;

    /** A part has about 1 MiB. */
    private static final int PART_SECTORS = 256;

    private static final int PART_WORDS = 1 << 17;

    private final MountRecord record;
    private final Path stateDir;
    private final byte[] key;

    /** Returns the names and the attributes of a file, as far as they are known. */
    private final Function<InodeId, SpooledFile> described;

    /** Returns the size of a file, or more. */
    private final ToLongFunction<InodeId> sizes;

    private SpoolWriter(
            MountRecord record,
            Path stateDir,
            byte[] key,
            Function<InodeId, SpooledFile> described,
            ToLongFunction<InodeId> sizes) {
        this.record = record;
        this.stateDir = stateDir;
        this.key = key;
        this.described = described;
        this.sizes = sizes;
    }

    /** For the state of a previous process, whose sizes may be outdated. */
    private static SpoolWriter inherited(
            MountRecord record, Facts facts, Path stateDir, byte[] key) {
        Map<InodeId, SpooledFile> known = new HashMap<>();
        facts.of(Fact.LastKnown.class)
                .forEach(each -> known.put(new InodeId(each.file().getInode()), each.file()));
        return new SpoolWriter(
                record,
                stateDir,
                key,
                inode ->
                        known.getOrDefault(
                                inode, SpooledFile.newBuilder().setInode(inode.value()).build()),
                _ -> Long.MAX_VALUE);
    }

    /**
     * Ends all calls of the session, and keeps its state, so that the next mount can continue it.
     */
    static Path keepSession(SessionParts parts, Path stateDir) throws IOException {
        parts.session().freeze();
        var writer =
                new SpoolWriter(
                        parts.record(),
                        stateDir,
                        parts.keys().spoolKey(),
                        inode -> describe(parts, inode, parts.vfs().lastKnown(inode)),
                        inode ->
                                parts.vfs().lastKnown(inode) instanceof Attributes known
                                        ? known.size()
                                        : Long.MAX_VALUE);
        Path file =
                writer.writeSession(
                        parts.vfs().finalFlush().unsaved(),
                        parts.session().id(),
                        parts.session()::nextCommand);
        parts.identity().leaveSession();
        return file;
    }

    /**
     * Keeps the state of a process that has crashed, so that the next mount can continue its
     * session. Needs neither a server nor the volume's password.
     */
    static Path keepInherited(MountRecord record, Facts facts, Path stateDir) throws IOException {
        long session = facts.of(Fact.Session.class).findFirst().orElseThrow().opened().getSession();
        long next =
                facts.of(Fact.NextCommand.class)
                        .filter(fact -> fact.session() == session)
                        .mapToLong(Fact.NextCommand::sequence)
                        .max()
                        .orElse(1);
        byte[] key = facts.of(Fact.SpoolKey.class).findFirst().orElseThrow().key().toByteArray();
        Path file =
                inherited(record, facts, stateDir, key)
                        .writeSession(SessionTakeover.unsaved(record, facts), session, () -> next);
        MountIdentity.leaveSession(
                stateDir, facts.of(Fact.Identity.class).findFirst().orElseThrow());
        return file;
    }

    /**
     * Keeps the dirty pages of a process that nobody can take over from, for lost+found. Returns
     * their files.
     *
     * @param facts those of its record that can be read
     */
    static List<InodeId> keepPages(SessionParts parts, Facts facts, Path stateDir)
            throws IOException {
        SharedPages pages = parts.record().pages();
        List<DirtyPage> dirty = pages.dirty();
        if (!dirty.isEmpty()) {
            SpoolWriter writer =
                    inherited(parts.record(), facts, stateDir, parts.keys().spoolKey());
            var _ =
                    SpoolFile.write(
                            stateDir,
                            writer.key,
                            sink -> {
                                writer.writePages(sink, dirty);
                                sink.accept(head(0, 0));
                            });
            dirty.forEach(pages::discard);
        }
        return dirty.stream().map(DirtyPage::inode).distinct().toList();
    }

    /** Keeps data that lost+found cannot take now. */
    static Path keep(SessionParts parts, LostFile lost, Path stateDir) throws IOException {
        return SpoolFile.write(
                stateDir,
                parts.keys().spoolKey(),
                sink -> {
                    for (var some :
                            lost.sectors().entrySet().stream()
                                    .gather(Gatherers.windowFixed(PART_SECTORS))
                                    .toList()) {
                        SpooledFile.Builder file =
                                describe(parts, lost.inode(), lost.known()).toBuilder();
                        some.forEach(
                                sector ->
                                        file.putSectors(
                                                sector.getKey(),
                                                ByteString.copyFrom(sector.getValue())));
                        sink.accept(SpoolPart.newBuilder().setFile(file).build());
                    }
                    sink.accept(head(0, 0));
                });
    }

    private Path writeSession(Collection<InodeId> unsaved, long session, LongSupplier nextCommand)
            throws IOException {
        return SpoolFile.write(
                stateDir,
                key,
                sink -> {
                    // Each file is named apart from its data, so that a damaged part is no silent
                    // loss.
                    for (InodeId inode : unsaved) {
                        sink.accept(SpoolPart.newBuilder().setFile(described.apply(inode)).build());
                    }
                    // A page that is stored meanwhile does no harm, whereas the record must be the
                    // newer one.
                    writePages(sink, record.pages().dirty());
                    long[] words = record.copy();
                    for (int from = 0; from < words.length; from += PART_WORDS) {
                        int count = Math.min(PART_WORDS, words.length - from);
                        var bytes = ByteBuffer.allocate(count * Long.BYTES);
                        bytes.asLongBuffer().put(words, from, count);
                        sink.accept(
                                SpoolPart.newBuilder()
                                        .setRecord(ByteString.copyFrom(bytes))
                                        .build());
                    }
                    sink.accept(head(session, nextCommand.getAsLong()));
                });
    }

    private static SpoolPart head(long session, long nextCommand) {
        return SpoolPart.newBuilder()
                .setHead(
                        SpoolHead.newBuilder()
                                .setFormat(FORMAT)
                                .setSession(session)
                                .setNextCommand(nextCommand))
                .build();
    }

    private void writePages(SpoolFile.PartSink sink, List<DirtyPage> dirty) throws IOException {
        SharedPages pages = record.pages();
        Map<InodeId, List<DirtyPage>> byFile = new LinkedHashMap<>();
        dirty.forEach(
                page -> byFile.computeIfAbsent(page.inode(), _ -> new ArrayList<>()).add(page));
        for (var each : byFile.entrySet()) {
            long size = sizes.applyAsLong(each.getKey());
            for (List<DirtyPage> some :
                    each.getValue().stream().gather(Gatherers.windowFixed(PART_SECTORS)).toList()) {
                SpooledFile.Builder file = described.apply(each.getKey()).toBuilder();
                for (DirtyPage page : some) {
                    long offset = page.sector() * SharedPages.PAGE_BYTES;
                    int bytes = Math.clamp(size - offset, 0, SharedPages.PAGE_BYTES);
                    if (bytes > 0 && pages.read(page) instanceof byte[] sector) {
                        file.putSectors(offset, ByteString.copyFrom(sector, 0, bytes));
                    }
                }
                sink.accept(SpoolPart.newBuilder().setFile(file).build());
            }
        }
    }

    private static SpooledFile describe(
            SessionParts parts, InodeId inode, @Nullable Attributes known) {
        var file =
                SpooledFile.newBuilder()
                        .setInode(inode.value())
                        .addAllNames(parts.cache().namesOf(List.of(inode)));
        return (known == null ? file : file.setAttributes(AttributesCodec.encode(known))).build();
    }
}
