package org.keelfs.cli.pack;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.Call;
import org.keelfs.client.pack.ChunkPlaces;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.report.Units;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs layout}. */
@Command(
        name = "layout",
        footer = "%nExample: keelfs layout /archive/monday.tar",
        description = "Shows each chunk of a file with its storage format, SHA-256 and nodes.")
public final class LayoutCommand implements Callable<Integer> {
    private static final long SECTOR = SectorRun.SECTOR_BYTES;

    /**
     * Each unreadable erasure-coded chunk (pack) costs a timeout, so the timeout is short and many
     * chunks are read concurrently.
     */
    private static final Map<String, String> SETTINGS = Map.of("operation-timeout", "15s");

    private static final int CHUNKS_AT_ONCE = 32;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(paramLabel = "FILE", description = VolumePath.HELP + ".")
    String path = "";

    @Mixin final JsonOption json = new JsonOption();

    /**
     * One chunk in the listing. The field names are part of the JSON output.
     *
     * @param replicas the nodes with replicas; if the chunk has a pack, they hold the sectors that
     *     were written after packing
     * @param classes the disk class of each of its nodes that has one
     * @param error why the chunk or its pack cannot be read, or null if it can
     */
    private record ListedChunk(
            long index,
            long offset,
            List<String> replicas,
            @Nullable ListedPack pack,
            Map<String, String> classes,
            @Nullable String error) {
        String form() {
            if (pack == null) {
                return replicas.isEmpty() ? "unknown" : Plural.of(replicas.size(), "replica");
            }
            return (replicas.isEmpty() ? "" : Plural.of(replicas.size(), "replica") + " over ")
                    + pack.parity
                    + (pack.compression > 1
                            ? String.format(Locale.ROOT, ", lz4 %.2fx", pack.compression)
                            : "")
                    + (pack.references > 1 ? ", shared by " + pack.references : "");
        }

        String nodes() {
            String above = list(replicas);
            return pack == null
                    ? above
                    : (above.isEmpty() ? "" : above + " over ") + list(pack.nodes);
        }

        private String list(List<String> nodes) {
            return nodes.stream()
                    .map(node -> classes.containsKey(node) ? node + ":" + classes.get(node) : node)
                    .collect(Collectors.joining(","));
        }
    }

    /**
     * @param compression the data divided by its size after LZ4
     * @param references chunks that share the pack
     * @param sha256 of the sectors with data; null if the pack cannot be read
     * @param nodes of the data fragments, then of the parity fragments
     */
    private record ListedPack(
            long id,
            String parity,
            long dataBytes,
            long storedBytes,
            double compression,
            int references,
            @Nullable String sha256,
            List<String> nodes) {
        static ListedPack of(PackRow row, @Nullable String sha256, List<String> nodes) {
            PackForm form = row.form();
            double compression =
                    Math.max(1, form.dataSectors())
                            / Math.max(1.0, form.streamSectors() - PackForm.INDEX_SECTORS);
            return new ListedPack(
                    row.id(),
                    form.code().toString(),
                    form.dataSectors() * SECTOR,
                    form.storedSectors() * SECTOR,
                    compression,
                    row.references(),
                    sha256,
                    nodes);
        }
    }

    @Override
    public Integer call() throws Exception {
        List<ListedChunk> chunks;
        path = options.locate(path);
        try (var session = options.open("(layout)", SETTINGS);
                Packer packer = session.packer()) {
            Attributes file = session.files().attributes(path);
            FsException.require(file.isRegular(), Errno.EINVAL, path + " is not a regular file");
            var indexes = new ArrayList<Long>();
            FileWalk.forEachChunk(session, packer, file, indexes::add);
            chunks =
                    indexes.stream()
                            .gather(
                                    Gatherers.mapConcurrent(
                                            CHUNKS_AT_ONCE,
                                            index ->
                                                    describe(
                                                            packer,
                                                            session.call(),
                                                            file.inode(),
                                                            index)))
                            .filter(
                                    chunk ->
                                            chunk.pack != null
                                                    || chunk.error != null
                                                    || !chunk.replicas.isEmpty())
                            .toList();
        } catch (FsException e) {
            throw VolumeFiles.naming(path, e);
        }
        print(chunks);
        List<ListedChunk> unreadable =
                chunks.stream().filter(chunk -> chunk.error != null).toList();
        if (!unreadable.isEmpty()) {
            throw new CliException(
                    ExitCode.UNHEALTHY,
                    "%s cannot be read; chunk %d: %s"
                            .formatted(
                                    Plural.of(unreadable.size(), "chunk"),
                                    unreadable.getFirst().index,
                                    unreadable.getFirst().error));
        }
        return ExitCode.OK;
    }

    private static ListedChunk describe(Packer packer, Call call, InodeId inode, long index) {
        var places = new ChunkPlaces(List.of(), null, List.of(), Map.of());
        String sha256 = null;
        String error = null;
        try {
            places = packer.places(call, inode, index);
            if (places.pack() != null) {
                sha256 =
                        packer.contents(call, inode, index, false)
                                .map(contents -> HexFormat.of().formatHex(contents.sha256()))
                                .orElse(null);
            }
        } catch (FsException e) {
            if (e.errno() != Errno.EIO) {
                throw e;
            }
            error = e.getMessage();
        }
        PackRow pack = places.pack();
        return new ListedChunk(
                index,
                index * packer.chunkBytes(),
                places.replicas(),
                pack == null ? null : ListedPack.of(pack, sha256, places.fragmentNodes()),
                places.classes(),
                error);
    }

    private void print(List<ListedChunk> chunks) {
        if (json.isSet()) {
            JsonOutput.print(chunks);
            return;
        }
        var table = new Table().right("CHUNK", "OFFSET").left("FORM", "SHA-256", "NODES");
        for (ListedChunk chunk : chunks) {
            String sha256 = chunk.pack == null ? null : chunk.pack.sha256;
            table.add(
                    chunk.index,
                    Units.bytes(chunk.offset),
                    chunk.form(),
                    chunk.error != null ? "unreadable" : Objects.requireNonNullElse(sha256, "-"),
                    chunk.nodes());
        }
        table.print();
    }
}
