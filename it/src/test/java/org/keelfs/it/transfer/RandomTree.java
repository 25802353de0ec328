package org.keelfs.it.transfer;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.RenameCommand;

/**
 * Changes a small tree at random. There are few names, so they are used again all the time, for any
 * type.
 */
final class RandomTree {
    private static final Call ROOT = TransferHost.ROOT;
    private static final List<String> NAMES = List.of("a", "a b", "a.b", "c", "d");
    private static final Set<Errno> EXPECTED =
            EnumSet.of(
                    Errno.ENOENT,
                    Errno.EEXIST,
                    Errno.EINVAL,
                    Errno.EISDIR,
                    Errno.ENOTDIR,
                    Errno.ENOTEMPTY,
                    Errno.EPERM,
                    Errno.EOPNOTSUPP,
                    Errno.ENODATA,
                    Errno.EACCES);

    private final TransferHost host;
    private final FileSystem files;
    private final Random random;

    RandomTree(TransferHost host, Random random) {
        this.host = host;
        this.files = host.files;
        this.random = random;
    }

    void change(int count) {
        for (int done = 0; done < count; ) {
            try {
                changeOnce(host.walk(""));
                done++;
            } catch (FsException e) {
                assertTrue(EXPECTED.contains(e.errno()), e.toString());
            }
        }
    }

    private <T> T any(List<T> all) {
        return all.get(random.nextInt(all.size()));
    }

    private void changeOnce(Map<String, Attributes> all) {
        List<String> directories =
                all.keySet().stream().filter(path -> all.get(path).isDirectory()).toList();
        InodeId parent = all.get(any(directories)).inode();
        Name name = Name.of(any(NAMES));
        String path = any(random.nextInt(3) == 0 ? directories : List.copyOf(all.keySet()));
        Attributes file = all.get(path);
        int slash = Math.max(0, path.lastIndexOf('/'));
        InodeId from = all.get(path.substring(0, slash)).inode();
        Name old = Name.of(path.isEmpty() ? "missing" : path.substring(slash + 1));
        switch (random.nextInt(18)) {
            case 0, 1 -> files.makeDirectory(ROOT, parent, name, 0755);
            case 2, 3 ->
                    write(
                            files.makeNode(
                                            ROOT,
                                            parent,
                                            name,
                                            FileType.REGULAR.modeBits() | 0644,
                                            0)
                                    .attributes());
            case 4 -> files.symlink(ROOT, parent, name, Name.of(any(NAMES)).bytes());
            case 5 -> files.makeNode(ROOT, parent, name, FileType.FIFO.modeBits() | 0644, 0);
            case 6, 7 -> files.link(ROOT, file.inode(), parent, name);
            case 8, 9, 10 -> files.rename(ROOT, from, old, parent, name, 0);
            case 11, 12 -> files.rename(ROOT, from, old, parent, name, RenameCommand.EXCHANGE);
            case 13 -> removeTree(all, path);
            case 14 -> write(file);
            case 15 ->
                    set(
                            file,
                            new AttributeChange(
                                    any(List.of(0755, 0555, 0400, 0)),
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    0,
                                    false));
            case 16 ->
                    set(
                            file,
                            new AttributeChange(
                                    null,
                                    random.nextInt(3),
                                    random.nextInt(3),
                                    null,
                                    null,
                                    null,
                                    null,
                                    0,
                                    false));
            default -> changeXattr(file);
        }
    }

    private void removeTree(Map<String, Attributes> all, String top) {
        List<String> paths =
                all.keySet().stream().filter(path -> (path + "/").startsWith(top + "/")).toList();
        FsException.require(
                !top.isEmpty() && paths.size() < 8, Errno.ENOTEMPTY, "the tree must grow");
        for (String path : paths.reversed()) {
            InodeId parent = all.get(path.substring(0, path.lastIndexOf('/'))).inode();
            Name name = Name.of(path.substring(path.lastIndexOf('/') + 1));
            if (all.get(path).isDirectory()) {
                files.removeDirectory(ROOT, parent, name);
            } else {
                files.unlink(ROOT, parent, name);
            }
        }
    }

    /** Keeps the mtime, and often the size: neither may hide a change. */
    private void write(Attributes file) {
        FsException.require(file.isRegular(), Errno.EINVAL, "no file");
        var bytes = new byte[10];
        random.nextBytes(bytes);
        long handle = files.open(ROOT, file.inode(), OpenFlags.WRITE_ONLY).handle();
        int _ =
                files.write(
                        ROOT,
                        file.inode(),
                        handle,
                        any(List.of(0, 0, 20_000)),
                        ByteBuffer.wrap(bytes),
                        OpenFlags.WRITE_ONLY,
                        false,
                        false);
        files.release(ROOT, file.inode(), handle, 0, false);
        set(
                file,
                new AttributeChange(null, null, null, null, null, file.mtimeNs(), null, 0, false));
    }

    private void set(Attributes file, AttributeChange change) {
        var _ = files.setAttributes(ROOT, file.inode(), change);
    }

    private void changeXattr(Attributes file) {
        Name name = any(List.of(Name.of("user.a"), Acl.ACCESS, Acl.DEFAULT));
        if (files.listXattrs(ROOT, file.inode()).contains(name)) {
            files.removeXattr(ROOT, file.inode(), name);
        } else {
            files.setXattr(
                    ROOT,
                    file.inode(),
                    name,
                    Acl.ofMode(0750).withGroup(random.nextInt(9), 5).encode(),
                    0,
                    false);
        }
    }
}
