package org.keelfs.it.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.transfer.TransferHost.ROOT;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.transfer.ImportOption;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.InodeEdit;

/** An import or a restore gives an equal tree, or says that it does not. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class FaithfulCopyTest {
    private static final Call USER = new Call(new Caller(1000, 1000, new int[0]), 1, 022, true);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private TransferHost source;
    private TransferHost target;

    /** A second host of the target's volume. */
    private TransferHost other;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
        cluster.environment().putAll(TransferTest.environment(cluster, directory));
        run("k volume create source --replicas 1 & k volume create target --replicas 1; wait $!");
        source = new TransferHost(cluster, "source");
        target = new TransferHost(cluster, "target");
        other = new TransferHost(cluster, "target", "other");
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster;
                TransferHost _ = source;
                TransferHost _ = target) {
            if (other != null) {
                other.close();
            }
        }
    }

    @BeforeEach
    void empty() {
        source.empty();
        target.empty();
    }

    private static void chattr(TransferHost host, String path, int flags) {
        host.files.setInodeFlags(ROOT, host.find(path).inode(), flags);
    }

    private String run(String script) {
        return cluster.shell(TransferTest.FUNCTIONS + script, Duration.ofSeconds(240)).orThrow();
    }

    private void assertEqual(String snapshot, String copy) {
        assertEquals(source.describe(".snapshots/" + snapshot, true), target.describe(copy, true));
    }

    private void assertRefused(byte[] stream, String to, String why) {
        String message =
                assertThrows(TransferException.class, () -> target.importStream(stream, to))
                        .getMessage();
        assertTrue(String.valueOf(message).contains(why), message);
    }

    private long importSnapshots() {
        return target.stack.snapshots().list(false).getSnapshotsList().stream()
                .filter(each -> !each.getDeleting() && each.getName().startsWith("keelfs-import-"))
                .count();
    }

    /** The target's file system, which runs an action before each call. */
    private FileSystem beforeEachCall(Runnable action) {
        return new ForwardingFileSystem(target.files) {
            @Override
            protected Call admit(Call call) {
                action.run();
                return call;
            }
        };
    }

    @Test
    void aDamagedFileNeverHasItsName() throws IOException {
        source.write("large", "x".repeat(3 << 20));
        byte[] stream = source.export("a", "");
        stream[100_000] ^= 1;
        var volume = new Volume(target.files, ROOT);
        var importer =
                target.importer(
                        beforeEachCall(
                                () ->
                                        assertEquals(
                                                null,
                                                volume.lookup(InodeId.ROOT, Name.of("large")))),
                        ROOT,
                        "/");
        var failure =
                assertThrows(
                        IOException.class,
                        () -> importer.fromStream(new ByteArrayInputStream(stream), Set.of()));
        assertTrue(
                String.valueOf(failure.getMessage())
                        .endsWith("in ./large: a checksum does not match"),
                failure::toString);
        assertEquals(Set.of(""), target.walk("").keySet());
    }

    /** A whole volume is compared with a snapshot, and a directory with a digest. */
    @ParameterizedTest
    @ValueSource(strings = {"", "part"})
    void aChangedCopyIsRefused(String to) throws IOException {
        String file = "./" + to + "/dir/file";
        String inVolume = EntryPath.parse(file).raw();
        source.write("dir/file", "text");
        source.write("counter", "0");
        byte[] whole = source.export("a", "");
        source.write("counter", "1");
        byte[] changes = source.export("b", "a");
        assertRefused(changes, "typo", "does not exist");
        assertThrows(FsException.class, () -> target.find("typo"));
        target.importStream(whole, to);
        assertEquals(to.isEmpty() ? 1 : 0, importSnapshots());
        List<Consumer<InodeId>> edits =
                List.of(
                        _ -> other.write(file, "next"),
                        inode -> {
                            long mtimeNs = other.find(inVolume).mtimeNs();
                            other.write(file, "next");
                            other.files.setAttributes(
                                    ROOT,
                                    inode,
                                    new AttributeChange(
                                            null, null, null, null, null, mtimeNs, null, 0, false));
                        },
                        inode -> other.files.setAttributes(ROOT, inode, AttributeChange.ofMode(0)),
                        inode ->
                                other.files.setXattr(
                                        ROOT, inode, Name.of("user.a"), new byte[1], 0, false),
                        inode -> other.files.setInodeFlags(ROOT, inode, InodeEdit.IMMUTABLE),
                        _ -> other.write(file + "2", "new"),
                        _ ->
                                other.files.unlink(
                                        ROOT, other.find(to + "/dir").inode(), Name.of("file")));
        for (Consumer<InodeId> edit : edits) {
            edit.accept(other.find(inVolume).inode());
            assertRefused(changes, to, "has changed since its last import");
            assertRefused(whole, to, "has changed since its last import");
            assertEquals("0", EntryPath.raw(target.read(target.find(to + "/counter"))));
            if (to.isEmpty()) {
                target.importStream(changes, to, ImportOption.ROLLBACK);
                assertEqual("b", to);
            }
            target.importStream(whole, to, ImportOption.DELETE);
            assertEqual("a", to);
        }
        assertEquals(to.isEmpty() ? 1 : 0, importSnapshots());
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "part"})
    void aRestoredCopyIsRefusedUntilItIsRolledBack(String to) throws IOException {
        source.write("file", "a");
        target.importStream(source.export("a", ""), to, ImportOption.ROLLBACK);
        var _ = target.snapshot("old");
        source.write("file", "b");
        byte[] toB = source.export("b", "a");
        target.importStream(toB, to, ImportOption.ROLLBACK);
        source.write("more", "c");
        byte[] toC = source.export("c", "b");
        target.restore(target.files, to, "old", target.snapshot("undo"));
        assertRefused(toB, to, "(file differs): add --rollback");
        assertRefused(toC, to, "(file differs): add --rollback");
        if (!to.isEmpty()) {
            other.write("outside", "no part of the copy");
        }
        target.importStream(toC, to, ImportOption.ROLLBACK);
        assertEqual("c", to);
        assertEquals(to.isEmpty() ? 3 : 5, target.walk("").size());
        assertEquals(1, importSnapshots());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aChangeDuringAnUnfinishedImportIsNoticed(boolean restores) throws IOException {
        source.write("kept", "a");
        source.write("old", "a");
        target.importStream(source.export("a", ""), "");
        var _ = target.snapshot("old");
        source.files.rename(ROOT, InodeId.ROOT, Name.of("old"), InodeId.ROOT, Name.of("new"), 0);
        source.write("large", "x".repeat(500_000));
        byte[] stream = source.export("b", "a");
        assertThrows(
                IOException.class, () -> target.importStream(Arrays.copyOf(stream, 300_000), ""));
        if (restores) {
            target.restore(target.files, "", "old", target.snapshot("undo"));
        } else {
            other.write("kept", "b");
        }
        assertRefused(stream, "", "has changed during this import");
        target.importStream(stream, "", ImportOption.ROLLBACK);
        assertEqual("b", "");
    }

    @Test
    void aVolumeWithAllItsSnapshotsIsStillChecked() throws IOException {
        for (int i = 0; i < 256; i++) {
            var _ = target.snapshot("s" + i);
        }
        source.write("file", "a");
        target.importStream(source.export("a", ""), "");
        target.importStream(source.export("b", "a"), "");
        other.write("file", "b");
        assertRefused(source.export("c", "b"), "", "no snapshot to roll back to");
    }

    /**
     * The flags are cleared around each change, so that flagged files are also moved and linked.
     */
    @Test
    void aChainOfInterruptedImportsCarriesFlags() throws IOException {
        var random = new Random(Long.getLong("keelfs.transfer.seed", 1));
        var tree = new RandomTree(source, random);
        int[] flags = {0, 0, InodeEdit.IMMUTABLE, InodeEdit.APPEND_ONLY | 0x40};
        for (int round = 0; round < Integer.getInteger("keelfs.transfer.rounds", 8); round++) {
            source.clearFlags();
            tree.change(round == 0 ? 60 : 1 + random.nextInt(25));
            for (var file : source.walk("").values()) {
                if (file.isRegular() || file.isDirectory()) {
                    source.files.setInodeFlags(
                            ROOT,
                            file.inode(),
                            flags[Math.floorMod(file.inode().value() + round / 5, flags.length)]);
                }
            }
            byte[] stream = source.export("s" + round, round == 0 ? "" : "s" + (round - 1));
            target.importWithInterruptions(stream, ROOT, "", random);
            assertEqual("s" + round, "");
        }
        assertEquals(1, importSnapshots());
    }

    @Test
    void aUserIsToldOfLostFlagsAndKeepsHerCopyUpToDate() throws IOException {
        source.write("file", "a");
        chattr(source, "file", InodeEdit.IMMUTABLE);
        var whole = new ByteArrayInputStream(source.export("a", ""));
        assertThrows(
                TransferException.class,
                () -> target.importer(target.files, USER, "hers").fromStream(whole, Set.of()));
        assertEquals("file: inode flags: operation not permitted", target.messages.getLast());
        source.write("more", "b");
        target.importer(target.files, USER, "hers")
                .fromStream(new ByteArrayInputStream(source.export("b", "a")), Set.of());
    }

    @Test
    void commandsKeepFlags() {
        assertEquals(
                "a i i a i i\n",
                run(
                        """
                        mkdir -p tree/dir; echo 1 >tree/dir/fixed; ln tree/dir/fixed tree/link; echo 2 >tree/log
                        chattr +i tree/dir/fixed tree/dir; chattr +a tree/log; k snapshot create flags >/dev/null
                        k import tree --to imported; k restore tree --from flags --to restored
                        for copy in imported restored; do lsattr -d $copy/{log,link,dir}; done | cut -d ' ' -f 1 | tr -d - | xargs
                        """));
    }

    @Test
    void aRestoreLeavesAnImmutableFile() {
        target.write("file", "old");
        var _ = target.snapshot("old");
        chattr(target, "file", InodeEdit.IMMUTABLE);
        target.restore(target.files, "file", "old", target.snapshot("undo"));
        assertEquals(
                List.of("file: it is immutable or append-only, and is left as it is"),
                target.messages);
    }

    /**
     * The other host writes before the first call of the restore, then before the second, and so
     * on.
     */
    @Test
    void aRestoreLosesNoConcurrentWrite() {
        target.write("file", "old");
        var _ = target.snapshot("old");
        for (int calls = 0; ; calls++) {
            target.write("file", "longer");
            var left = new AtomicInteger(calls);
            FileSystem racing =
                    beforeEachCall(
                            () -> {
                                if (left.getAndDecrement() == 0) {
                                    other.write("file", "!");
                                }
                            });
            target.restore(racing, "file", "old", target.snapshot("undo" + calls));
            String text = EntryPath.raw(target.read(target.find("file")));
            if (left.get() >= 0) {
                assertEquals("old", text);
                return;
            }
            assertEquals(target.messages.isEmpty() ? "!ld" : "!onger", text, "call " + calls);
        }
    }

    @Test
    void aRestoreKeepsAConcurrentChmod() {
        target.write("dir/file", "old");
        var _ = target.snapshot("old");
        var undo = target.snapshot("undo");
        for (String path : List.of("dir", "dir/file")) {
            new Volume(other.files, ROOT).chmod(other.find(path).inode(), 0700);
        }
        target.restore(target.files, "dir", "old", undo);
        assertEquals(2, target.messages.size(), target.messages::toString);
        target.walk("dir").values().forEach(file -> assertEquals(0700, file.mode()));
    }

    @Test
    void oneBusyFileStopsNoOther() throws IOException {
        List.of("busy", "last").forEach(name -> source.write(name, "new"));
        FileSystem busy =
                new ForwardingFileSystem(target.files) {
                    @Override
                    public Entry lookup(Call call, InodeId parent, Name name) {
                        FsException.require(
                                parent.isInSnapshot() || !name.equals(Name.of("busy")),
                                Errno.EBUSY,
                                "in use");
                        return super.lookup(call, parent, name);
                    }
                };
        var stream = new ByteArrayInputStream(source.export("a", ""));
        assertThrows(
                TransferException.class,
                () -> target.importer(busy, ROOT, "").fromStream(stream, Set.of()));
        assertEquals(List.of("busy: in use"), target.messages);
        target.write("busy", "old");
        var _ = target.snapshot("old");
        target.write("last", "bad");
        target.restore(busy, "", "old", target.snapshot("undo"));
        assertEquals(List.of("busy: in use"), target.messages);
        assertEquals("new", EntryPath.raw(target.read(target.find("last"))));
    }

    @Test
    void aLocalFileThatChangesMeanwhileIsReported() throws IOException {
        Path local = Files.createDirectory(directory.resolve("local"));
        Path file = Files.writeString(local.resolve("log"), "x");
        FileSystem appending =
                beforeEachCall(
                        () -> {
                            try {
                                Files.writeString(file, "x", StandardOpenOption.APPEND);
                            } catch (IOException e) {
                                throw new UncheckedIOException(e);
                            }
                        });
        assertThrows(
                TransferException.class,
                () -> target.importer(appending, ROOT, "").fromDirectory(local));
        assertEquals(List.of("log: the file changed while it was read"), target.messages);
    }
}
