package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.names.EncryptedFileSystem;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.NameCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.it.bench.MemoryFileSystem;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** {@link EncryptedFileSystem} above a file system in memory, which plays the malicious server. */
class EncryptedNamesTest {
    private static final Call CALL = new Call(Caller.ROOT, 1, 0, true);
    private static final InodeId ROOT = InodeId.ROOT;
    private static final int FILE = FileType.REGULAR.modeBits() | 0644;
    private static final String UNVERIFIED = ".keelfs-unverified-";

    private final FileSystem server = new MemoryFileSystem(false, 1 << 20, 1_000_000_000);
    private final VolumeKeys keys = newKeys();
    private final FileSystem files = new EncryptedFileSystem(server, keys, inode -> inode);

    private static VolumeKeys newKeys() {
        return VolumeKeys.ofPrivate(MasterKey.random(), () -> {});
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static InodeId file(FileSystem in, InodeId directory, String name) {
        return in.makeNode(CALL, directory, Name.of(name), FILE, 0).attributes().inode();
    }

    private static InodeId directory(FileSystem in, String name) {
        return in.makeDirectory(CALL, ROOT, Name.of(name), 0755).attributes().inode();
    }

    private InodeId find(InodeId directory, String name) {
        return files.lookup(CALL, directory, Name.of(name)).attributes().inode();
    }

    /** Without "." and "..". */
    private static List<String> list(FileSystem in, InodeId directory) {
        var names = new ArrayList<String>();
        in.readDirectory(
                CALL, directory, 0, 0, true, (name, _, _, _, _) -> names.add(name.toString()));
        assertEquals(List.of(".", ".."), names.subList(0, 2));
        return names.subList(2, names.size());
    }

    private static void refused(Errno errno, Executable call) {
        assertEquals(errno, assertThrows(FsException.class, call).errno());
    }

    @Test
    void theServerSeesNeitherNamesNorTheirExactLengthsNorEqualNamesOfTwoDirectories() {
        InodeId one = directory(files, "one");
        InodeId two = directory(files, "two");
        InodeId moved = file(files, one, "secret");
        file(files, one, "x".repeat(32));
        List<String> stored = list(server, one);
        assertEquals(List.of(64, 64), stored.stream().map(String::length).toList());
        assertFalse(stored.toString().contains("secret"));

        files.rename(CALL, one, Name.of("secret"), two, Name.of("secret"), 0);
        files.rename(CALL, ROOT, Name.of("two"), one, Name.of("below"), 0);
        assertNotEquals(stored.getFirst(), list(server, two).getFirst());
        assertEquals(List.of("secret"), list(files, two));
        assertEquals(moved, find(find(one, "below"), "secret"));
        assertEquals(one, find(two, ".."));
        assertEquals(0, files.lookup(CALL, two, Name.of("secret")).entryValidNs());
        refused(Errno.ENAMETOOLONG, () -> file(files, one, "x".repeat(256)));
    }

    @Test
    void plantedEntriesGetASubstituteNameAndCanBeRemoved() {
        InodeId other = directory(files, "other");
        file(files, other, "moved");
        InodeId directory = directory(files, "d");
        file(files, directory, "x".repeat(40));
        String genuine = list(server, directory).getFirst();
        List<String> planted =
                List.of(
                        "run.sh",
                        "A".repeat(64),
                        list(server, other).getFirst(),
                        genuine + "=",
                        genuine.substring(0, genuine.length() - 1));
        planted.forEach(name -> file(server, directory, name));
        file(
                new EncryptedFileSystem(server, newKeys(), inode -> inode),
                directory,
                "of another volume");

        refused(Errno.ENOENT, () -> find(directory, "run.sh"));
        refused(Errno.ENOENT, () -> find(directory, "moved"));
        List<String> shown = list(files, directory);
        assertEquals(planted.size() + 2, shown.size());
        for (String name : shown.subList(1, shown.size())) {
            assertTrue(name.matches(UNVERIFIED + "[0-9]+"), name);
            files.unlink(CALL, directory, Name.of(name));
        }
        assertEquals(List.of(genuine), list(server, directory));
    }

    @Test
    void whatFsckHasFoundCanBeGivenAName() {
        InodeId lost = file(server, directory(server, "lost+found"), "77");
        InodeId found = find(ROOT, list(files, ROOT).getFirst());
        files.rename(CALL, found, Name.of(list(files, found).getFirst()), ROOT, Name.of("back"), 0);
        files.removeDirectory(CALL, ROOT, Name.of(list(files, ROOT).getFirst()));
        assertEquals(List.of("back"), list(files, ROOT));
        assertEquals(lost, find(ROOT, "back"));
    }

    @Test
    void aNameThatLooksLikeASubstituteIsAnOrdinaryName() {
        List<String> names = IntStream.range(1, 9).mapToObj(cookie -> UNVERIFIED + cookie).toList();
        names.reversed().forEach(name -> file(files, ROOT, name));
        assertEquals(names.reversed(), list(files, ROOT));
        assertFalse(list(server, ROOT).toString().contains(UNVERIFIED));
    }

    @Test
    void aFormerMemberCannotPlantAPath() {
        NameCipher cipher = NameCipher.ofEntries(keys.master());
        for (String name : List.of("..", "../x", "a\0b", "a" + "\0".repeat(40))) {
            file(server, ROOT, cipher.encrypt(ROOT, Name.of(name)).toString());
        }
        assertEquals(
                4, list(files, ROOT).stream().filter(name -> name.startsWith(UNVERIFIED)).count());
    }

    @Test
    void aLinkHasTheSizeOfItsTargetAndAForgedOneIsNotFollowed() {
        Entry made = files.symlink(CALL, ROOT, Name.of("link"), bytes("secret"));
        InodeId link = made.attributes().inode();
        assertEquals(6, made.attributes().size());
        assertEquals(6, files.getAttributes(CALL, link).attributes().size());
        assertArrayEquals(bytes("secret"), files.readLink(CALL, link));
        assertFalse(
                new String(server.readLink(CALL, link), StandardCharsets.ISO_8859_1)
                        .contains("secret"));

        files.setXattr(CALL, ROOT, Name.of("user.a"), bytes("/tmp"), 0, false);
        byte[] value = server.getXattr(CALL, ROOT, server.listXattrs(CALL, ROOT).getFirst());
        Name stored = Name.of(list(server, ROOT).getFirst());
        for (byte[] target : List.of(bytes("/tmp"), bytes("/tmp".repeat(20)), value)) {
            files.unlink(CALL, ROOT, Name.of("link"));
            InodeId forged = server.symlink(CALL, ROOT, stored, target).attributes().inode();
            refused(Errno.EIO, () -> files.readLink(CALL, forged));
        }
    }

    @Test
    void aValueBelongsToItsNameAndItsFile() {
        InodeId file = file(files, ROOT, "f");
        Name name = Name.of("user.secret");
        files.setXattr(CALL, file, name, bytes("value"), 0, false);
        Name stored = server.listXattrs(CALL, file).getFirst();
        assertFalse(stored.toString().contains("secret"));
        assertArrayEquals(bytes("value"), files.getXattr(CALL, file, name));

        for (String planted : List.of("user.plain", "security.capability")) {
            server.setXattr(CALL, file, Name.of(planted), bytes("x"), 0, false);
            refused(Errno.ENODATA, () -> files.getXattr(CALL, file, Name.of(planted)));
        }
        assertEquals(List.of(name), files.listXattrs(CALL, file));
        refused(
                Errno.EPERM,
                () -> files.setXattr(CALL, file, Name.of("trusted.a"), bytes("x"), 0, false));

        files.setXattr(CALL, ROOT, name, bytes("other"), 0, false);
        server.setXattr(
                CALL,
                file,
                stored,
                server.getXattr(CALL, ROOT, server.listXattrs(CALL, ROOT).getFirst()),
                0,
                false);
        refused(Errno.EIO, () -> files.getXattr(CALL, file, name));
        files.removeXattr(CALL, file, name);
        assertEquals(List.of(), files.listXattrs(CALL, file));
    }

    /** The names in that directory are plain, in both directions. */
    @Test
    void noOtherDirectoryPassesAsThatOfTheSnapshots() {
        InodeId snapshots = ROOT.snapshotDirectory();
        var _ = directory(files, "docs");
        Entry forged =
                new Entry(server.getAttributes(CALL, ROOT).attributes().withInode(snapshots), 0, 0);
        FileSystem lying =
                new ForwardingFileSystem(server) {
                    @Override
                    public Entry lookup(Call call, InodeId parent, Name name) {
                        return forged;
                    }

                    @Override
                    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
                        return forged;
                    }

                    @Override
                    public CachedAttributes getAttributes(
                            Call call, InodeId inode, boolean forSize) {
                        return new CachedAttributes(forged.attributes(), 0);
                    }

                    @Override
                    public void readDirectory(
                            Call call,
                            InodeId inode,
                            long handle,
                            long position,
                            boolean plus,
                            DirectorySink sink) {
                        inner.readDirectory(
                                call,
                                inode,
                                handle,
                                position,
                                plus,
                                (name, _, type, next, _) ->
                                        sink.add(name, snapshots, type, next, null));
                    }
                };
        var victim = new EncryptedFileSystem(lying, keys, inode -> inode);
        refused(Errno.EIO, () -> victim.lookup(CALL, ROOT, Name.of("docs")));
        refused(Errno.EIO, () -> victim.lookup(CALL, snapshots, Name.of("monday")));
        refused(Errno.EIO, () -> directory(victim, "new"));
        refused(Errno.EIO, () -> victim.getAttributes(CALL, ROOT));
        refused(Errno.EIO, () -> list(victim, ROOT));
        refused(Errno.EIO, () -> new EncryptedFileSystem(server, keys, _ -> snapshots));
        assertEquals(snapshots, victim.lookup(CALL, ROOT, Name.SNAPSHOTS).attributes().inode());
    }
}
