package org.keelfs.client.mount;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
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
record SpoolWriter(SessionParts parts, Path stateDir) {
    static final int FORMAT = 1;

    /** A part has about 1 MiB. */
    private static final int PART_SECTORS = 256;

    private static final int PART_WORDS = 1 << 17;

    /**
     * Ends all calls of the session, and keeps its state, so that the next mount can continue it.
     */
    Path keepSession() throws IOException {
        parts.session().freeze();
        SpoolFile file =
                SpoolFile.write(
                        stateDir,
                        parts.keys(),
                        sink -> {
                            // A page that is stored meanwhile does no harm, whereas the record must
                            // be the newer one.
                            writePages(sink, parts.record().pages().dirty());
                            long[] words = parts.record().copy();
                            for (int from = 0; from < words.length; from += PART_WORDS) {
                                int count = Math.min(PART_WORDS, words.length - from);
                                var bytes = ByteBuffer.allocate(count * Long.BYTES);
                                bytes.asLongBuffer().put(words, from, count);
                                sink.accept(
                                        SpoolPart.newBuilder()
                                                .setRecord(ByteString.copyFrom(bytes))
                                                .build());
                            }
                            sink.accept(head(parts.session().id(), parts.session().nextCommand()));
                        });
        parts.identity().leaveSession();
        return file.path();
    }

    /**
     * Keeps the dirty pages of a process that nobody can take over from, for lost+found. Returns
     * their files.
     */
    List<InodeId> keepPages() throws IOException {
        SharedPages pages = parts.record().pages();
        List<DirtyPage> dirty = pages.dirty();
        if (!dirty.isEmpty()) {
            var _ =
                    SpoolFile.write(
                            stateDir,
                            parts.keys(),
                            sink -> {
                                writePages(sink, dirty);
                                sink.accept(head(0, 0));
                            });
            dirty.forEach(pages::discard);
        }
        return dirty.stream().map(DirtyPage::inode).distinct().toList();
    }

    /** Keeps data that lost+found cannot take now. */
    Path keep(LostFile lost) throws IOException {
        return SpoolFile.write(
                        stateDir,
                        parts.keys(),
                        sink -> {
                            for (var some :
                                    lost.sectors().entrySet().stream()
                                            .gather(Gatherers.windowFixed(PART_SECTORS))
                                            .toList()) {
                                SpooledFile.Builder file = describe(lost.inode(), lost.known());
                                some.forEach(
                                        sector ->
                                                file.putSectors(
                                                        sector.getKey(),
                                                        ByteString.copyFrom(sector.getValue())));
                                sink.accept(SpoolPart.newBuilder().setFile(file).build());
                            }
                            sink.accept(head(0, 0));
                        })
                .path();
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
        SharedPages pages = parts.record().pages();
        Map<InodeId, List<DirtyPage>> byFile = new LinkedHashMap<>();
        dirty.forEach(
                page -> byFile.computeIfAbsent(page.inode(), _ -> new ArrayList<>()).add(page));
        // Each file is named apart from its data, so that a damaged part is no silent loss.
        for (InodeId inode : parts.vfs().finalFlush().unsaved()) {
            sink.accept(
                    SpoolPart.newBuilder()
                            .setFile(describe(inode, parts.vfs().lastKnown(inode)))
                            .build());
        }
        for (var each : byFile.entrySet()) {
            Attributes known = parts.vfs().lastKnown(each.getKey());
            for (List<DirtyPage> some :
                    each.getValue().stream().gather(Gatherers.windowFixed(PART_SECTORS)).toList()) {
                SpooledFile.Builder file = describe(each.getKey(), known);
                for (DirtyPage page : some) {
                    long offset = page.sector() * SharedPages.PAGE_BYTES;
                    int bytes =
                            Math.clamp(
                                    known == null ? Long.MAX_VALUE : known.size() - offset,
                                    0,
                                    SharedPages.PAGE_BYTES);
                    if (bytes > 0 && pages.read(page) instanceof byte[] sector) {
                        file.putSectors(offset, ByteString.copyFrom(sector, 0, bytes));
                    }
                }
                sink.accept(SpoolPart.newBuilder().setFile(file).build());
            }
        }
    }

    private SpooledFile.Builder describe(InodeId inode, @Nullable Attributes known) {
        var file =
                SpooledFile.newBuilder()
                        .setInode(inode.value())
                        .addAllNames(parts.cache().namesOf(List.of(inode)));
        return known == null ? file : file.setAttributes(AttributesCodec.encode(known));
    }
}
