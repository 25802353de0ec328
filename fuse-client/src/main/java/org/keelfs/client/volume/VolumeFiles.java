package org.keelfs.client.volume;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.Opened;
import org.keelfs.client.pack.PackCheck;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;

/**
 * Reads and stores whole files of a {@link Volume}, by the paths that a user has typed. Does not
 * follow symbolic links. Used by one thread.
 */
public final class VolumeFiles {
    /** The end of the message if a copy would take a file away from its owner or its group. */
    public static final String OWNER_NOT_KEPT =
            " exists, and you may not give a new file its owner and group: remove it first";

    private static final int BLOCK_BYTES = 1 << 20;
    private static final int O_RDONLY = 0;

    /** Mode of new directories, before the umask or a default ACL removes bits. */
    private static final int DIRECTORY_MODE = 0777;

    /**
     * The character that Java substitutes for every byte that is not valid UTF-8. Paths that
     * contain it are rejected, because different names would become identical.
     */
    private static final char UNDECODED = '\uFFFD';

    private final FileSystem files;
    private final Call call;
    private final Volume volume;

    public VolumeFiles(FileSystem files, Call call) {
        this.files = files;
        this.call = call;
        this.volume = new Volume(files, call);
    }

    /** The volume, for calls by inode and name. */
    public Volume volume() {
        return volume;
    }

    /**
     * One entry of a listing.
     *
     * @param raw its name with one char per byte, because names need not be UTF-8
     */
    public record Listed(String raw, Attributes attributes) {
        public String name() {
            return EntryPath.shown(raw);
        }
    }

    /** Writes the contents of a new file. */
    public interface FileFiller {
        void fill(VolumeFile file) throws IOException;
    }

    /** Attributes of the file at a path. */
    public Attributes attributes(String path) {
        return resolve(components(path), path);
    }

    /** The value of {@link MountQuotas#USAGE}. */
    public String usage(String path) {
        return new String(
                files.getXattr(call, attributes(path).inode(), MountQuotas.USAGE),
                StandardCharsets.US_ASCII);
    }

    /**
     * Returns the entries of a directory sorted by name, or the file itself if the path is not a
     * directory.
     */
    public List<Listed> list(String path) {
        Attributes at = attributes(path);
        if (!at.isDirectory()) {
            return List.of(new Listed(EntryPath.raw(path.getBytes(StandardCharsets.UTF_8)), at));
        }
        var names = new TreeSet<Name>();
        volume.list(at.inode()).forEachRemaining(names::add);
        var listed = new ArrayList<Listed>();
        for (Name name : names) {
            if (volume.lookup(at.inode(), name) instanceof Attributes entry) {
                listed.add(new Listed(EntryPath.raw(name.bytes()), entry));
            }
        }
        return listed;
    }

    /**
     * Copies a file's contents to a channel, and verifies the SHA-256 of its erasure-coded chunks
     * (packs).
     *
     * @param onCopied receives the number of bytes copied so far
     */
    public void read(String path, WritableByteChannel to, Packer packer, LongConsumer onCopied)
            throws IOException {
        Attributes at = attributes(path);
        if (at.isDirectory()) {
            throw new FsException(Errno.EISDIR, path + " is a directory");
        }
        if (!at.isRegular()) {
            throw new FsException(Errno.EINVAL, path + " is not a regular file");
        }
        Opened opened = files.open(call, at.inode(), O_RDONLY);
        try {
            ByteBuffer block = ByteBuffer.allocateDirect(BLOCK_BYTES);
            var check = new PackCheck(packer, call, at);
            long offset = 0;
            while (true) {
                int length =
                        files.read(call, at.inode(), opened.handle(), offset, block.clear(), false);
                if (length <= 0) {
                    check.endChunk();
                    return;
                }
                check.add(block.position(0).limit(length));
                while (block.hasRemaining()) {
                    to.write(block);
                }
                offset += length;
                onCopied.accept(offset);
            }
        } finally {
            files.release(call, at.inode(), opened.handle(), 0, false);
        }
    }

    /**
     * Stores a file, creating its directories if necessary. The file gets its name only when all of
     * it is durable, and then replaces any older file.
     *
     * @param mode permission bits of the file, unless it inherits those of an older one
     */
    public void createAtomically(String path, int mode, FileFiller filler) throws IOException {
        List<Name> components = components(path);
        if (components.isEmpty()) {
            throw new FsException(Errno.EISDIR, path + " is a directory");
        }
        InodeId parent = InodeId.ROOT;
        int depth = 0;
        for (;
                depth < components.size() - 1
                        && volume.lookup(parent, components.get(depth)) instanceof Attributes next;
                depth++) {
            parent = requireDirectory(next, components.get(depth), path);
        }
        List<Name> missing = components.subList(depth, components.size());
        if (missing.size() == 1
                && volume.lookup(parent, missing.getFirst()) instanceof Attributes older
                && older.isDirectory()) {
            throw new FsException(Errno.EISDIR, path + " is a directory");
        }
        // The missing directories can be created last, because they would pass on the same group
        // and default ACL.
        try (VolumeFile file = volume.createUnnamed(parent, mode)) {
            // The first call refuses before a long copy. The second one sees what has changed
            // since.
            inheritPermissions(file.inode(), parent, missing, path);
            filler.fill(file);
            inheritPermissions(file.inode(), parent, missing, path);
            file.fsync();
            nameBelow(file.inode(), parent, missing, path);
        }
    }

    /**
     * Gives a file the owner, group, ACL and mode of the regular file that it will replace, if
     * there is one.
     */
    private void inheritPermissions(InodeId file, InodeId parent, List<Name> rest, String path) {
        if (rest.size() > 1
                || !(volume.lookup(parent, rest.getFirst()) instanceof Attributes older)) {
            return;
        }
        // In place of a link, a file would lack the permissions of the link's target.
        FsException.require(
                older.isRegular(),
                Errno.EEXIST,
                path
                        + " is not a regular file, and links are not followed: name the target, or remove it");
        byte[] acl = aclOf(older.inode());
        Attributes now = volume.attributes(file);
        try {
            if (now.uid() != older.uid() || now.gid() != older.gid()) {
                var _ =
                        files.setAttributes(
                                call, file, AttributeChange.ofOwner(older.uid(), older.gid()));
            }
        } catch (FsException e) {
            if (e.errno() != Errno.EPERM) {
                throw e;
            }
            if (now.uid() != older.uid() || acl != null || groupMatters(older.mode())) {
                throw new FsException(Errno.EEXIST, path + OWNER_NOT_KEPT);
            }
        }
        if (acl != null) {
            files.setXattr(call, file, Acl.ACCESS, acl, 0, false);
            return;
        }
        if (aclOf(file) != null) {
            files.removeXattr(call, file, Acl.ACCESS);
        }
        if (now.mode() != (older.mode() & 0777)) {
            volume.chmod(file, older.mode() & 0777);
        }
    }

    /** Whether a mode gives the members of the file's group other permissions than everybody. */
    public static boolean groupMatters(int mode) {
        return ((mode >> 3) & 7) != (mode & 7);
    }

    private byte @Nullable [] aclOf(InodeId file) {
        try {
            return files.getXattr(call, file, Acl.ACCESS);
        } catch (FsException e) {
            if (e.errno() == Errno.ENODATA) {
                return null;
            }
            throw e;
        }
    }

    /**
     * Creates the directories of a relative path, and links the file there. After a failure the new
     * directories are removed.
     */
    private void nameBelow(InodeId inode, InodeId parent, List<Name> rest, String path) {
        Name name = rest.getFirst();
        if (rest.size() == 1) {
            name(inode, parent, name);
            return;
        }
        boolean isNew = volume.lookup(parent, name) == null;
        InodeId directory =
                requireDirectory(
                        volume.findOrMakeDirectory(parent, name, DIRECTORY_MODE), name, path);
        try {
            nameBelow(inode, directory, rest.subList(1, rest.size()), path);
        } catch (FsException e) {
            try {
                if (isNew) {
                    volume.remove(parent, name, true);
                    files.fsyncDirectory(call, parent, 0, false);
                }
            } catch (FsException later) {
                e.addSuppressed(later);
            }
            throw e;
        }
    }

    /** Names an unnamed file, durably. Replaces an older file with this name. */
    private void name(InodeId inode, InodeId parent, Name name) {
        long tag =
                new SplittableRandom(System.nanoTime() ^ ProcessHandle.current().pid()).nextLong();
        Name temporary = Name.of(".put-" + HexFormat.of().toHexDigits(tag));
        files.link(call, inode, parent, temporary);
        try {
            files.rename(call, parent, temporary, parent, name, 0);
        } catch (FsException e) {
            files.unlink(call, parent, temporary);
            throw e;
        }
        // Use no handle, because the user may lack permission to read the directory.
        files.fsyncDirectory(call, parent, 0, false);
    }

    /**
     * Copies a channel into a file. Skips blocks of zeros, so that the holes of a sparse file take
     * no space in the volume.
     */
    public void copy(ReadableByteChannel from, VolumeFile file, LongConsumer onCopied)
            throws IOException {
        ByteBuffer block = ByteBuffer.allocateDirect(BLOCK_BYTES);
        ByteBuffer zeros = ByteBuffer.allocateDirect(BLOCK_BYTES);
        long offset = 0;
        long written = 0;
        boolean end = false;
        while (!end) {
            block.clear();
            while (block.hasRemaining() && !end) {
                end = from.read(block) < 0;
            }
            block.flip();
            int length = block.remaining();
            if (!block.equals(zeros.slice(0, length))) {
                file.writeFully(offset, block);
                written = offset + length;
            }
            offset += length;
            onCopied.accept(offset);
        }
        if (written < offset) {
            file.writeFully(offset - 1, zeros.slice(0, 1));
        }
    }

    private static InodeId requireDirectory(Attributes found, Name name, String path) {
        FsException.require(
                found.isDirectory(), Errno.ENOTDIR, path + ": " + name + " is not a directory");
        return found.inode();
    }

    private Attributes resolve(List<Name> components, String path) {
        Attributes at = files.getAttributes(call, InodeId.ROOT).attributes();
        for (Name name : components) {
            Attributes next = at.isDirectory() ? volume.lookup(at.inode(), name) : null;
            if (next == null) {
                throw new FsException(Errno.ENOENT, "no such file or directory: " + path);
            }
            at = next;
        }
        return at;
    }

    /**
     * Splits a path, relative to the root, into its components. A leading slash makes no
     * difference.
     */
    public static List<Name> components(String path) {
        if (path.indexOf(UNDECODED) >= 0) {
            throw new FsException(Errno.EINVAL, "the path is not UTF-8; use a mount: " + path);
        }
        var names = new ArrayList<Name>();
        for (String part : path.split("/")) {
            if (part.equals("..")) {
                throw new FsException(Errno.EINVAL, "no '..' in the path of a volume: " + path);
            }
            if (!part.isEmpty() && !part.equals(".")) {
                Name name = Name.of(part);
                FsException.require(
                        name.length() <= Name.BYTES_MAX,
                        Errno.ENAMETOOLONG,
                        "a name has more than 255 bytes");
                names.add(name);
            }
        }
        return names;
    }

    /** Adds the path to a permission or quota error, because the file system knows only inodes. */
    public static Exception naming(String path, FsException e) {
        if (!EnumSet.of(Errno.EACCES, Errno.EPERM, Errno.EROFS, Errno.EDQUOT).contains(e.errno())) {
            return e;
        }
        var named = new FileSystemException(path);
        named.initCause(e);
        return named;
    }
}
