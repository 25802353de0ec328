package org.keelfs.client.transfer;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.transfer.TreeSource.Contents;
import org.keelfs.client.transfer.TreeSource.Sourced;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Writes imported entries into a directory tree of a volume. A single thread calls this class and
 * creates all directory entries in source order, while worker threads write the files' data in
 * parallel.
 *
 * <p>An existing file is replaced by a rename once the new one is complete. A new file gets its
 * name in the same way if its data can be verified only at the end. The temporary name is derived
 * from the final one, so that the next run removes what an interrupted run left behind.
 */
final class TreeWriter implements AutoCloseable {

    /**
     * Maximum number of files waiting for a worker. Each holds at most 256 KiB or a file
     * descriptor.
     */
    private static final int WAITING_MAX = 128;

    private static final ByteBuffer ZEROS =
            ByteBuffer.allocate(TreeSource.DataRange.BLOCK_BYTES).asReadOnlyBuffer();

    /** Where the entries come from. */
    enum SourceKind {
        /**
         * A local directory. As with rsync(1), a file with the same size and mtime is considered
         * already copied.
         */
        DIRECTORY,
        TAR,
        /**
         * A Keelfs export. The top directory loses the xattrs that the source lacks, like all other
         * directories, and inode flags do not protect an existing entry.
         */
        EXPORT
    }

    private final Volume tree;
    private final FileSystem files;
    private final Call call;
    private final TransferReport report;
    private final SourceKind kind;
    private final PatchBases patches;
    private final AttributeWriter attributes;
    private final ExecutorService workers;

    /** The unfinished work of the workers, the oldest first. */
    private final SequencedMap<EntryPath, CompletableFuture<Void>> pending = new LinkedHashMap<>();

    /**
     * Directories that get their attributes at the end, because each new entry changes the
     * directory's mtime.
     */
    private final Map<InodeId, TreeEntry> directories = new LinkedHashMap<>();

    /** The inode flags for {@link #setFlags}. Worker threads also change this map. */
    private final Map<EntryPath, Integer> flags = new ConcurrentSkipListMap<>();

    private EntryPath lastPath = EntryPath.TOP;
    private InodeId lastDirectory;

    /**
     * A directory entry being created: its final name, and the possibly temporary name under which
     * it is created.
     */
    private record Spot(InodeId parent, Name name, Name madeAs) {}

    private interface EntryStep {
        void run() throws IOException;
    }

    TreeWriter(
            Volume tree,
            TransferReport report,
            SourceKind kind,
            PatchBases patches,
            ExecutorService workers) {
        this.workers = workers;
        this.tree = tree;
        this.files = tree.files();
        this.call = tree.call();
        this.report = report;
        this.kind = kind;
        this.patches = patches;
        this.attributes = new AttributeWriter(tree, report);
        this.lastDirectory = tree.top();
    }

    /**
     * Writes one entry. Reports an entry that is refused, and throws on a failure that must abort
     * the import.
     */
    void write(Sourced sourced) {
        TreeEntry entry = sourced.entry();
        EntryStep rest = () -> {};
        try {
            await(entry.path());
            EntryStep begun = begin(entry, sourced.contents());
            rest =
                    () -> {
                        begun.run();
                        noteFlags(entry);
                    };
        } catch (FsException e) {
            report.onFailure(entry.path(), e);
        }
        EntryStep step = rest;
        Runnable work =
                () -> {
                    try (Contents _ = sourced.contents()) {
                        run(entry.path(), step);
                    }
                };
        if (sourced.contents().isInStream() || entry.type() == FileType.DIRECTORY) {
            work.run();
        } else {
            start(entry.path(), work);
        }
        report.onCopied(1, 0);
    }

    private void noteFlags(TreeEntry entry) {
        boolean hasFlags =
                entry.stat().flags() != 0
                        && (entry.type() == FileType.REGULAR || entry.type() == FileType.DIRECTORY);
        if (hasFlags) {
            flags.put(entry.path(), entry.stat().flags());
        } else {
            flags.remove(entry.path());
        }
    }

    /** Lets an export change an entry of its copy. The entry gets its flags back if it stays. */
    private void unprotect(EntryPath path, @Nullable Attributes old) {
        if (kind == SourceKind.EXPORT && old != null && FileFlags.of(old) != 0) {
            FileFlags.clear(tree, old);
            flags.put(path, FileFlags.of(old));
        }
    }

    private void run(EntryPath path, EntryStep step) {
        try {
            step.run();
        } catch (FsException e) {
            report.onFailure(path, e);
        } catch (TreeSource.PaddedException _) {
            // The old file stays.
        } catch (LocalFiles.LocalException e) {
            report.onLeftOut(path, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void start(EntryPath path, Runnable work) {
        await(path);
        if (pending.size() == WAITING_MAX) {
            await(pending.firstEntry().getKey());
        }
        pending.put(path, CompletableFuture.runAsync(work, workers));
    }

    private void await(EntryPath path) {
        CompletableFuture<Void> work = pending.remove(path);
        try {
            if (work != null) {
                work.join();
            }
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Creates the directory entry, and returns the remaining work. */
    private EntryStep begin(TreeEntry entry, Contents contents) {
        EntryPath path = entry.path();
        if (entry.type() == FileType.DIRECTORY) {
            directories.put(makeDirectory(path), entry);
            return () -> {};
        }
        FsException.require(!path.isTop(), Errno.EISDIR, "the top of the tree must be a directory");
        Attributes linked = entry.linkTo() instanceof EntryPath first ? linkTarget(first) : null;
        InodeId parent = parentOf(path);
        Attributes old = tree.find(parent, path.name());
        unprotect(path, old);
        if (old != null && linked != null && old.inode().equals(linked.inode())) {
            // Other tar programs write a hard link to itself for a file that they encounter twice.
            return kind == SourceKind.EXPORT && path.equals(entry.linkTo())
                    ? () -> attributes.apply(entry, old.inode(), false)
                    : () -> {};
        }
        if (old != null && linked == null && isCopied(entry, old)) {
            return () -> attributes.apply(entry, old.inode(), false);
        }
        Spot spot = clear(parent, path.name(), old, contents.isVerifiedLast() || entry.isPatch());
        if (linked != null) {
            unprotect(path, linked);
            var _ = files.link(call, linked.inode(), parent, spot.madeAs());
            return () -> complete(spot, () -> {});
        }
        if (entry.type() == FileType.REGULAR) {
            Created created =
                    files.create(
                            call,
                            parent,
                            spot.madeAs(),
                            0600,
                            OpenFlags.WRITE_ONLY | OpenFlags.EXCLUSIVE);
            return () -> complete(spot, () -> fill(entry, contents, created));
        }
        InodeId made =
                (entry.type() == FileType.SYMLINK
                                ? files.symlink(
                                        call,
                                        parent,
                                        spot.madeAs(),
                                        EntryPath.bytes(entry.target()))
                                : files.makeNode(
                                        call,
                                        parent,
                                        spot.madeAs(),
                                        entry.type().modeBits() | 0600,
                                        entry.rdev()))
                        .attributes()
                        .inode();
        return () -> complete(spot, () -> attributes.apply(entry, made, false));
    }

    /**
     * Returns whether an earlier run has already copied the file. A file's size never covers data
     * that is not stored, so an interrupted copy has a different size.
     */
    private boolean isCopied(TreeEntry entry, Attributes old) {
        return kind == SourceKind.DIRECTORY
                && entry.type() == FileType.REGULAR
                && old.isRegular()
                && old.size() == entry.size()
                && old.mtimeNs() == entry.stat().mtimeNs();
    }

    private Attributes linkTarget(EntryPath first) {
        first.steps().forEach(this::await);
        try {
            return tree.get(first);
        } catch (FsException e) {
            throw TransferReport.at("hard link to " + first, e);
        }
    }

    private InodeId parentOf(EntryPath path) {
        EntryPath parent = path.parent();
        if (!parent.equals(lastPath)) {
            parent.steps().forEach(this::await);
            lastDirectory = tree.makeDirectories(parent);
            lastPath = parent;
        }
        return lastDirectory;
    }

    private InodeId makeDirectory(EntryPath path) {
        InodeId parent = parentOf(path);
        Attributes old = path.isTop() ? tree.attributes(parent) : tree.find(parent, path.name());
        unprotect(path, old);
        if (old != null && old.isDirectory()) {
            boolean _ = tree.grantOwnerAccess(old);
            return old.inode();
        }
        if (old != null) {
            files.unlink(call, parent, path.name());
        }
        return files.makeDirectory(call, parent, path.name(), 0700).attributes().inode();
    }

    /**
     * Chooses a free name under which to create a new inode. An empty directory at the final name
     * is removed.
     */
    private Spot clear(InodeId parent, Name name, @Nullable Attributes old, boolean isUnverified) {
        if (old != null && old.isDirectory()) {
            files.removeDirectory(call, parent, name);
            directories.remove(old.inode());
        }
        if ((old == null || old.isDirectory()) && !isUnverified) {
            return new Spot(parent, name, name);
        }
        Name temporary =
                Name.of(
                        ".keelfs-import-"
                                + HexFormat.of()
                                        .formatHex(Sha256.begin().digest(name.bytes()), 0, 16));
        if (tree.find(parent, temporary) != null) {
            files.unlink(call, parent, temporary);
        }
        return new Spot(parent, name, temporary);
    }

    /**
     * Completes a new inode and gives it its final name. After a failure the old file is kept and
     * the new one is removed.
     */
    private void complete(Spot spot, EntryStep step) throws IOException {
        try {
            step.run();
            if (!spot.madeAs().equals(spot.name())) {
                files.rename(call, spot.parent(), spot.madeAs(), spot.parent(), spot.name(), 0);
            }
        } catch (IOException | FsException e) {
            try {
                files.unlink(call, spot.parent(), spot.madeAs());
            } catch (FsException later) {
                e.addSuppressed(later);
            }
            throw e;
        }
    }

    /** Writes a file's data and attributes. Blocks of zeros become holes. */
    private void fill(TreeEntry entry, Contents contents, Created created) throws IOException {
        InodeId inode = created.entry().attributes().inode();
        long handle = created.opened().handle();
        var file = new VolumeFile(files, call, inode, handle);
        try {
            long cloned = entry.isPatch() ? beginPatch(entry, file) : 0;
            contents.copyTo(
                    (offset, bytes) -> {
                        int count = bytes.remaining();
                        if (!bytes.equals(ZEROS.slice(0, count))) {
                            file.writeFully(offset, bytes.slice(bytes.position(), count));
                        } else if (offset < cloned) {
                            punch(file, offset, count);
                        }
                        report.onCopied(0, count);
                    });
            if (tree.attributes(inode).size() < entry.size()) {
                var _ =
                        files.setAttributes(
                                call, inode, AttributeChange.ofSize(entry.size(), handle));
            }
            files.flush(call, inode, handle, 0);
            if (entry.isPatch()) {
                // The next run may need this file as its base.
                file.fsync();
            }
            attributes.apply(entry, inode, false);
        } finally {
            files.release(call, inode, handle, 0, false);
        }
    }

    /** Gives a new file the part of its base that a patch keeps. Returns the file's size. */
    private long beginPatch(TreeEntry patch, VolumeFile file) {
        long size = patches.cloneInto(patch, file.inode());
        if (tree.attributes(file.inode()).size() > size) {
            file.truncate(size);
        }
        Objects.requireNonNull(patch.patchHoles())
                .forEach(hole -> punch(file, hole.offset(), hole.length()));
        return size;
    }

    private void punch(VolumeFile file, long offset, long length) {
        if (length > 0) {
            int mode = OpenFlags.FALLOC_PUNCH_HOLE | OpenFlags.FALLOC_KEEP_SIZE;
            files.fallocate(call, file.inode(), file.handle(), mode, offset, length);
        }
    }

    /** Waits for the files. */
    void awaitFiles() {
        List.copyOf(pending.keySet()).forEach(this::await);
    }

    /** Waits for the files, and gives the directories their attributes. */
    void finish() {
        awaitFiles();
        directories.forEach(
                (inode, entry) ->
                        start(
                                entry.path(),
                                () -> run(entry.path(), () -> finishDirectory(entry, inode))));
        awaitFiles();
    }

    /**
     * Applies a directory's attributes. The top directory is special because it existed before: it
     * may belong to another user, and may have erasure-coding (pack) rules.
     */
    private void finishDirectory(TreeEntry entry, InodeId inode) {
        boolean isTop = entry.path().isTop();
        try {
            attributes.apply(entry, inode, isTop && kind != SourceKind.EXPORT);
        } catch (FsException e) {
            if (!isTop || e.errno() != Errno.EPERM) {
                throw e;
            }
        }
    }

    /** Sets the inode flags. All files must be durable, because an immutable one takes no data. */
    void setFlags() {
        flags.forEach(
                (path, wanted) ->
                        report.attempt(
                                path,
                                () -> {
                                    Attributes file = tree.get(path);
                                    FileFlags.set(tree, file, FileFlags.of(file) | wanted);
                                }));
    }

    /** Waits for the workers. */
    @Override
    public void close() {
        workers.close();
    }
}
