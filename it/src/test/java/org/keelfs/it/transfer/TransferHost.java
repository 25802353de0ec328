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
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.pack.PackImage;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.transfer.ImportOption;
import org.keelfs.client.transfer.RestoreOptions;
import org.keelfs.client.transfer.SnapshotExport;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.client.transfer.TransferReport;
import org.keelfs.client.transfer.TreeImport;
import org.keelfs.client.transfer.TreeRestore;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Xattrs;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** A client of one volume in the test's JVM. */
final class TransferHost implements AutoCloseable {
    static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);

    final ClientStack stack;
    final FileSystem files;

    /** The warnings and refusals of the last import. */
    final List<String> messages = new CopyOnWriteArrayList<>();

    TransferHost(Cluster cluster, String volume) {
        this(cluster, volume, volume);
    }

    TransferHost(Cluster cluster, String volume, String name) {
        Path state = cluster.directory().resolveSibling("host-" + name);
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
                stack,
                through,
                call,
                to,
                () -> assertEquals(List.of(), stack.flush()),
                new TransferReport(messages::add, new TerminalLine()),
                () -> Executors.newFixedThreadPool(16));
    }

    void importStream(byte[] stream, String to, ImportOption... options) throws IOException {
        importer(files, ROOT, to).fromStream(new ByteArrayInputStream(stream), Set.of(options));
    }

    /**
     * Each attempt dies later than the one before: from some call on, all its calls fail. The last
     * run repeats a finished one.
     */
    void importWithInterruptions(byte[] stream, Call call, String to, Random random)
            throws IOException {
        for (int calls = random.nextInt(40); ; calls += 1 + random.nextInt(10 + calls)) {
            var left = new AtomicInteger(calls);
            FileSystem dying =
                    new ForwardingFileSystem(files) {
                        @Override
                        protected Call admit(Call admitted) {
                            FsException.require(left.getAndDecrement() > 0, Errno.EINTR, "killed");
                            return admitted;
                        }
                    };
            try {
                importer(dying, call, to).fromStream(new ByteArrayInputStream(stream), Set.of());
                break;
            } catch (FsException e) {
                assertEquals(Errno.EINTR, e.errno(), e.toString());
            } catch (TransferException e) {
                throw new AssertionError(messages.toString(), e);
            }
        }
        importer(files, call, to).fromStream(new ByteArrayInputStream(stream), Set.of());
    }

    /**
     * Takes a snapshot, and exports it. With an empty {@code since} the stream has the whole
     * snapshot.
     */
    byte[] export(String snapshot, String since, String... excluded) throws IOException {
        var _ = stack.snapshots().create(snapshot);
        var out = new ByteArrayOutputStream();
        SnapshotExport export =
                exporter(files, snapshot)
                        .excluding(Stream.of(excluded).map(EntryPath::parse).toList());
        if (since.isEmpty()) {
            export.writeTo(out);
        } else {
            export.writeChangesTo(out, since, stack.snapshots(), stack.chunkMaps());
        }
        return out.toByteArray();
    }

    SnapshotExport exporter(FileSystem through, String snapshot) {
        return new SnapshotExport(
                through,
                ROOT,
                snapshot,
                new TransferReport(messages::add, new TerminalLine()),
                () -> Executors.newFixedThreadPool(16));
    }

    /** Removes all files and snapshots of the volume. */
    void empty() {
        clearFlags();
        var volume = new Volume(files, ROOT);
        for (var entry : walk("").tailMap("/").reversed().entrySet()) {
            var path = EntryPath.parse("." + entry.getKey());
            volume.remove(
                    volume.directory(path.parent()), path.name(), entry.getValue().isDirectory());
        }
        volume.xattrs(InodeId.ROOT)
                .keySet()
                .forEach(name -> files.removeXattr(ROOT, InodeId.ROOT, name));
        volume.chmod(InodeId.ROOT, 0777);
        files.setXattr(ROOT, InodeId.ROOT, Xattrs.IMPORT_STATE, new byte[0], 0, false);
        stack.snapshots().list(false).getSnapshotsList().stream()
                .filter(each -> !each.getDeleting())
                .forEach(stack.snapshots()::delete);
    }

    void clearFlags() {
        walk("").values().stream()
                .filter(file -> file.flags() != 0)
                .forEach(file -> files.setInodeFlags(ROOT, file.inode(), 0));
    }

    VolumeFile open(InodeId inode) {
        return new VolumeFile(
                files, ROOT, inode, files.open(ROOT, inode, OpenFlags.READ_WRITE).handle());
    }

    /** Packs a chunk, if the file has it. */
    void pack(InodeId inode, long index) {
        assertEquals(List.of(), stack.flush());
        try (Packer packer = stack.packer();
                PackImage image = packer.newImage()) {
            var options = new PackOptions(ErasureCode.XOR, false, false, 0, DiskClass.NONE);
            var _ = packer.pack(ROOT, inode, index, options, image);
        }
    }

    void write(String path, String text) {
        write(path, 0, EntryPath.bytes(text));
    }

    /** Writes into a file, which is created if necessary. Does not sync it. */
    void write(String path, long offset, byte[] bytes) {
        var at = EntryPath.parse(path);
        var volume = new Volume(files, ROOT);
        InodeId parent = volume.makeDirectories(at.parent());
        Attributes old = volume.lookup(parent, at.name());
        InodeId inode =
                (old != null
                                ? old
                                : files.makeNode(ROOT, parent, at.name(), 0100644, 0).attributes())
                        .inode();
        long handle = files.open(ROOT, inode, OpenFlags.WRITE_ONLY).handle();
        new VolumeFile(files, ROOT, inode, handle).writeFully(offset, ByteBuffer.wrap(bytes));
        files.release(ROOT, inode, handle, 0, false);
    }

    /** Restores a path in place, as root does. */
    void restore(FileSystem through, String path, String snapshot, SnapshotValue undo) {
        messages.clear();
        var at = EntryPath.parse(path);
        var order =
                new RestoreOptions(
                        VolumeSnapshots.named(stack.snapshots().list(false), snapshot),
                        at,
                        at,
                        undo,
                        false);
        var old = new Volume(through, ROOT, find(".snapshots/" + snapshot).inode());
        try (var restore =
                new TreeRestore(
                        stack,
                        old,
                        order,
                        new TransferReport(messages::add, new TerminalLine()),
                        Executors.newFixedThreadPool(4))) {
            restore.run();
        }
    }

    SnapshotValue snapshot(String name) {
        return stack.snapshots().create(name).getSnapshot();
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
        return describe(walk(top), withOwners, true);
    }

    /** Without link counts, the lines still show which of these paths are the same inode. */
    String describe(
            SortedMap<String, Attributes> tree, boolean withOwners, boolean withLinkCounts) {
        var firstPaths = new HashMap<InodeId, String>();
        var lines = new StringJoiner("\n");
        tree.forEach(
                (path, file) -> {
                    var line =
                            new StringJoiner(" ")
                                    .add(path)
                                    .add(Integer.toOctalString(file.stMode()))
                                    .add(Long.toString(file.mtimeNs()))
                                    .add("flags=" + file.flags());
                    line.add(withLinkCounts ? "links=" + file.linkCount() : "")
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
                                                                                    file.inode(),
                                                                                    name))));
                    byte[] bytes =
                            file.isRegular()
                                    ? read(file)
                                    : file.type() == FileType.SYMLINK
                                            ? files.readLink(ROOT, file.inode())
                                            : new byte[0];
                    lines.add(
                            line.add(bytes.length + " bytes " + Arrays.hashCode(bytes)).toString());
                });
        return lines.toString();
    }

    byte[] read(Attributes file) {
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
