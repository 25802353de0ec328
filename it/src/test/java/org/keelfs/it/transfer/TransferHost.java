package org.keelfs.it.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.transfer.SnapshotExport;
import org.keelfs.client.transfer.TransferReport;
import org.keelfs.client.transfer.TreeImport;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** A client of one volume in the test's JVM. */
final class TransferHost implements AutoCloseable {
    static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);

    final ClientStack stack;
    final FileSystem files;

    /** The warnings and refusals of the last import. */
    final List<String> messages = new CopyOnWriteArrayList<>();

    TransferHost(Cluster cluster, String volume) {
        Path state = cluster.directory().resolveSibling("host-" + volume);
        var settings =
                Map.of(
                        "KEELFS_STATE_DIR",
                        state.toString(),
                        "KEELFS_METRICS_PORT",
                        "0",
                        "KEELFS_VOLUME",
                        volume);
        stack =
                ClientStack.open(
                        ConfigFile.load(cluster.config("mount1"), MountConfig.class, settings),
                        volume);
        files = stack.fileSystem();
    }

    TreeImport importer(FileSystem through, Call call, String to) {
        messages.clear();
        return new TreeImport(
                through,
                call,
                to,
                () -> assertEquals(List.of(), stack.flush()),
                new TransferReport(messages::add, new TerminalLine()),
                () -> Executors.newFixedThreadPool(16));
    }

    void importStream(byte[] stream, String to) throws IOException {
        importer(files, ROOT, to).fromStream(new ByteArrayInputStream(stream), false, false);
    }

    /**
     * Takes a snapshot, and exports it. With an empty {@code since} the stream has the whole
     * snapshot.
     */
    byte[] export(String snapshot, String since) throws IOException {
        var _ = stack.snapshots().create(snapshot);
        var out = new ByteArrayOutputStream();
        var export =
                new SnapshotExport(
                        files,
                        ROOT,
                        snapshot,
                        new TransferReport(messages::add, new TerminalLine()),
                        () -> Executors.newFixedThreadPool(16));
        if (since.isEmpty()) {
            export.writeTo(out);
        } else {
            export.writeChangesTo(out, since, stack.snapshots());
        }
        return out.toByteArray();
    }

    Attributes find(String path) {
        Attributes at = files.getAttributes(ROOT, InodeId.ROOT).attributes();
        for (Name name : VolumeFiles.components(path)) {
            at = files.lookup(ROOT, at.inode(), name).attributes();
        }
        return at;
    }

    /** The paths below a directory, each with a slash in front, and "" for the directory. */
    SortedMap<String, Attributes> walk(String top) {
        var all = new TreeMap<String, Attributes>();
        walk("", find(top), all);
        return all;
    }

    private void walk(String path, Attributes at, Map<String, Attributes> all) {
        all.put(path, at);
        if (!at.isDirectory()) {
            return;
        }
        var names = new ArrayList<Name>();
        long handle = files.openDirectory(ROOT, at.inode(), OpenFlags.READ_ONLY).handle();
        files.readDirectory(
                ROOT, at.inode(), handle, 0, false, (name, _, _, _, _) -> names.add(name));
        files.releaseDirectory(ROOT, at.inode(), handle);
        for (Name name : names.subList(2, names.size())) {
            walk(path + "/" + name, files.lookup(ROOT, at.inode(), name).attributes(), all);
        }
    }

    /** One line for each path, with all that an export carries but the access time. */
    String describe(String top, boolean withOwners) {
        var firstPaths = new HashMap<InodeId, String>();
        var lines = new StringJoiner("\n");
        walk(top)
                .forEach(
                        (path, file) -> {
                            var line =
                                    new StringJoiner(" ")
                                            .add(path)
                                            .add(Integer.toOctalString(file.stMode()))
                                            .add(Long.toString(file.mtimeNs()));
                            line.add("links=" + file.linkCount())
                                    .add(firstPaths.computeIfAbsent(file.inode(), _ -> path));
                            line.add(withOwners ? file.uid() + ":" + file.gid() : "");
                            files.listXattrs(ROOT, file.inode())
                                    .forEach(
                                            name ->
                                                    line.add(
                                                            name
                                                                    + "="
                                                                    + HexFormat.of()
                                                                            .formatHex(
                                                                                    files.getXattr(
                                                                                            ROOT,
                                                                                            file
                                                                                                    .inode(),
                                                                                            name))));
                            byte[] bytes =
                                    file.isRegular()
                                            ? read(file)
                                            : file.type() == FileType.SYMLINK
                                                    ? files.readLink(ROOT, file.inode())
                                                    : new byte[0];
                            lines.add(
                                    line.add(bytes.length + " bytes " + Arrays.hashCode(bytes))
                                            .toString());
                        });
        return lines.toString();
    }

    private byte[] read(Attributes file) {
        var bytes = new byte[Math.toIntExact(file.size())];
        long handle = files.open(ROOT, file.inode(), OpenFlags.READ_ONLY).handle();
        assertEquals(
                bytes.length,
                files.read(ROOT, file.inode(), handle, 0, ByteBuffer.wrap(bytes), false));
        files.release(ROOT, file.inode(), handle, 0, false);
        return bytes;
    }

    @Override
    public void close() {
        stack.close();
    }
}
