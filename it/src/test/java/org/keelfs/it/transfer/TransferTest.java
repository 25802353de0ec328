package org.keelfs.it.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Plural;
import org.keelfs.client.api.Call;
import org.keelfs.client.transfer.ImportOption;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Export, import and batch. Only the first test uses the volume main, because it exports all of it.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class TransferTest {
    private static final Duration SHELL = Duration.ofSeconds(240);

    static final String FUNCTIONS =
            """
      trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
      k() { "$CHECKOUT/scripts/keelfs" "$@" --dir "$RUN"; }
      equal() { local differences=$(rsync -aHAXSnci --delete --modify-window=-1 $1/ $2/ 2>&1); [ -z "$differences" ] || { echo "$2: $differences" >&2; false; }; }
      is_sparse() { sync $1; [ $(stat -c %b $1) -lt 200 ]; }
      """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private TransferHost source;
    private TransferHost target;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
        cluster.environment().putAll(environment(cluster, directory));
        run("k volume create source --replicas 1 & k volume create target --replicas 1; wait $!");
        source = new TransferHost(cluster, "source");
        target = new TransferHost(cluster, "target");
    }

    static Map<String, String> environment(Cluster cluster, Path local) {
        return Map.of(
                "LOCAL",
                local.toString(),
                "RUN",
                cluster.directory().toString(),
                "CHECKOUT",
                Path.of(System.getProperty("keelfs.root")).toAbsolutePath().toString(),
                "XDG_CONFIG_HOME",
                local.resolve("login").toString());
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster;
                TransferHost _ = source) {
            if (target != null) {
                target.close();
            }
        }
    }

    private String run(String script) {
        return cluster.shell(FUNCTIONS + script, SHELL).orThrow();
    }

    @Test
    void anOddTreeStaysEqualThroughImportExportAndGnuTar() throws IOException {
        run(
                """
        bash -eu "$CHECKOUT/it/src/test/resources/org/keelfs/it/transfer/odd-tree.sh" odd
        if k import odd --to "$PWD/first" 2>"$LOCAL/said"; then false; fi; grep -q 'give --volume main --to /first$' "$LOCAL/said"
        k import odd --to first; equal odd first; is_sparse first/holes
        tar -C odd -cSf "$LOCAL/gnu.tar" .
        tar -C odd -cSf "$LOCAL/pax.tar" --posix --acls --xattrs --xattrs-include='*' --xattrs-exclude='system.*' .
        """);
        try (var host = new TransferHost(cluster, "main")) {
            var _ = host.stack.snapshots().create("odd");
            host.importStream(Files.readAllBytes(directory.resolve("gnu.tar")), "gnu");
            host.importStream(Files.readAllBytes(directory.resolve("pax.tar")), "pax");
            InodeId kept = host.find("first/large").inode();
            run(
                    "truncate -s 5 first/one; touch -r odd/one first/one; chmod 0 first/large; rm first/fifo");
            host.importer(host.files, TransferHost.ROOT, "first")
                    .fromDirectory(cluster.mount().resolve("odd"));
            assertEquals(kept, host.find("first/large").inode());
        }
        run(
                """
        equal odd first; equal odd pax; is_sparse pax/holes
        [ -z "$(rsync -rlHDSncpogi odd/ gnu/)" ]; is_sparse gnu/holes
        k export odd | tee "$LOCAL/odd.tar" | k import --to again
        equal .snapshots/odd again; equal odd again/first; is_sparse again/first/holes
        [ $(stat -c %s "$LOCAL/odd.tar") -lt 4000000 ]
        mkdir extracted
        tar -C extracted -xpf "$LOCAL/odd.tar" --numeric-owner --acls --xattrs --xattrs-include='*' --warning=no-timestamp 2>"$LOCAL/said"
        diff /dev/null "$LOCAL/said" >&2; equal odd extracted/first
        """);
    }

    @Test
    void anImportLeavesPackRulesOut() throws IOException {
        run("mkdir \"$LOCAL/ruled\"; setfattr -n security.keelfs.pack -v '[]' \"$LOCAL/ruled\"");
        try (var host = new TransferHost(cluster, "main")) {
            host.importer(host.files, TransferHost.ROOT, "unruled")
                    .fromDirectory(directory.resolve("ruled"));
        }
        assertEquals("", run("getfattr -d -m security.keelfs unruled"));
    }

    /**
     * @param entries each a type of tar, a path, and the target of a link or the text of a file
     */
    private static byte[] tar(String... entries) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var tar = new TarArchiveOutputStream(bytes)) {
            tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
            for (String entry : entries) {
                String[] words = entry.split(" ", -1);
                var header = new TarArchiveEntry(words[1], (byte) entry.charAt(0), true);
                byte[] text =
                        header.getLinkFlag() == TarConstants.LF_NORMAL
                                ? Name.of(words[2]).bytes()
                                : new byte[0];
                header.setLinkName(text.length == 0 ? words[2] : "");
                header.setSize(text.length);
                tar.putArchiveEntry(header);
                tar.write(text);
                tar.closeArchiveEntry();
            }
        }
        return bytes.toByteArray();
    }

    @Test
    void noEntryLeavesItsDirectory() throws IOException {
        target.importStream(tar("0 secret text"), "walls/outside");
        String outside = target.describe("walls/outside", true);
        byte[] attack =
                tar(
                        "0 ../outside/secret x",
                        "0 /absolute x",
                        "2 link ../outside",
                        "0 link/secret x",
                        "5 link/new/ -",
                        "1 a ../outside/secret",
                        "1 b /walls/outside/secret",
                        "1 c link/secret",
                        "2 replaced ../outside/secret",
                        "0 replaced x",
                        "0 file x",
                        "0 file/below x",
                        "0 . x",
                        "0 last x");
        var failure =
                assertThrows(
                        TransferException.class, () -> target.importStream(attack, "walls/inside"));
        assertEquals("9 entries are missing or incomplete", failure.getMessage());
        assertEquals(
                List.of(
                        "../outside/secret: the path has '..' (at byte 0)",
                        "/absolute: the path is absolute (at byte 1024)",
                        "link/secret: the path passes through the symbolic link link",
                        "link/new: the path passes through the symbolic link link",
                        "a: hard link to ../outside/secret: the path has '..' (at byte 4096)",
                        "b: hard link to /walls/outside/secret: the path is absolute (at byte 4608)",
                        "c: hard link to link/secret: the path passes through the symbolic link link",
                        "file/below: file is not a directory",
                        ".: the top of the tree must be a directory"),
                target.messages);
        assertEquals(
                List.of("", "/file", "/last", "/link", "/replaced"),
                List.copyOf(target.walk("walls/inside").keySet()));
        assertEquals(outside, target.describe("walls/outside", true));
    }

    @Test
    void aTruncatedStreamIsAnErrorAndKeepsTheOldFile() throws IOException {
        target.importStream(tar("0 file old"), "cut");
        byte[] stream = tar("0 file " + "x".repeat(300 << 10));
        for (int length :
                List.of(0, 100, 512, 200_000, stream.length - 1024, stream.length - 512)) {
            var failure =
                    assertThrows(
                            IOException.class,
                            () -> target.importStream(Arrays.copyOf(stream, length), "cut"));
            assertEquals(
                    "the tar stream is truncated after " + Plural.of(length, "byte"),
                    failure.getMessage().replaceFirst(", (in|behind) .+$", ""));
            assertEquals(List.of("", "/file"), List.copyOf(target.walk("cut").keySet()));
            assertEquals(length > 300 << 10 ? 300 << 10 : 3, target.find("cut/file").size());
        }
        byte[] twice = ByteBuffer.allocate(2 * stream.length).put(stream).put(stream).array();
        assertThrows(IOException.class, () -> target.importStream(twice, "cut"));
    }

    @Test
    void aSocketIsSkippedWithAWarning() throws IOException {
        Path local = Files.createTempDirectory("keelfs-socket-");
        try (var socket =
                java.nio.channels.ServerSocketChannel.open(java.net.StandardProtocolFamily.UNIX)) {
            socket.bind(java.net.UnixDomainSocketAddress.of(local.resolve("s")));
            target.importer(target.files, TransferHost.ROOT, "sockets").fromDirectory(local);
        } finally {
            Files.deleteIfExists(local.resolve("s"));
            Files.delete(local);
        }
        assertEquals(List.of("s: a socket is skipped"), target.messages);
        assertEquals(Set.of(""), target.walk("sockets").keySet());
    }

    @Test
    void aBatchAnswersEachLineInFewRoundTrips() {
        String answers =
                run(
                        """
        k batch --volume target - <<'END' || echo "exit $?"
        # A comment.
        mkdir batch
        mkdir /batch
        create batch/a\\x20b
        symlink .. batch/up
        create batch/up/escaped
        link batch/a\\x20b batch/c
        noreplace batch/c batch/up
        exchange batch/c batch/up
        rename batch/missing batch/x
        rmdir batch
        unlink batch/up
        create batch/../x
        END
        """);
        assertEquals(
                "2 OK,3 EEXIST,4 OK,5 OK,6 ELOOP,7 OK,8 EEXIST,9 OK,10 ENOENT,11 ENOTEMPTY,12 OK,13 EINVAL,exit 1",
                String.join(",", answers.lines().toList()));
        assertEquals(List.of("", "/a b", "/c"), List.copyOf(target.walk("batch").keySet()));

        InodeId many =
                target.files
                        .makeDirectory(TransferHost.ROOT, InodeId.ROOT, Name.of("many"), 0755)
                        .attributes()
                        .inode();
        IntStream.rangeClosed(1, 2000)
                .forEach(
                        i ->
                                target.files.makeNode(
                                        TransferHost.ROOT, many, Name.of("f" + i), 0644, 0));
        target.close();
        target = new TransferHost(cluster, "target");
        double before = serverCalls();
        assertEquals(
                "2000\n",
                run(
                        "seq 2000 | sed 's|.*|rename many/f& many/g&|' | k batch --volume target - | grep -c ' OK$'"));
        double calls = serverCalls() - before;
        assertTrue(calls > 0 && calls < 500, calls + " calls");
    }

    @Test
    void aChainOfInterruptedImportsKeepsACopyEqual() throws IOException {
        long seed = Long.getLong("keelfs.transfer.seed", 1);
        var random = new Random(seed);
        var tree = new RandomTree(source, random);
        var user = new Call(new Caller(1000, 1000, new int[0]), 1, 022, true);
        var _ = target.files.makeDirectory(TransferHost.ROOT, InodeId.ROOT, Name.of("chain"), 0777);
        tree.change(60);
        for (int round = 0; round < Integer.getInteger("keelfs.transfer.rounds", 12); round++) {
            byte[] stream = source.export("s" + round, round == 0 ? "" : "s" + (round - 1));
            target.importWithInterruptions(stream, TransferHost.ROOT, "chain/root", random);
            target.importWithInterruptions(stream, user, "chain/user", random);
            String where = "seed %d, round %d".formatted(seed, round);
            assertEquals(
                    source.describe(".snapshots/s" + round, true),
                    target.describe("chain/root", true),
                    where);
            assertEquals(
                    source.describe(".snapshots/s" + round, false),
                    target.describe("chain/user", false),
                    where);
            tree.change(1 + random.nextInt(25));
        }
    }

    @Test
    void aStreamOfChangesIsSmallAndFitsOneStateOnly() throws IOException {
        run("k volume create small --replicas 1");
        try (var small = new TransferHost(cluster, "small")) {
            small.importStream(tar("0 dir/large " + "x".repeat(200_000), "0 gone x"), "/");
            byte[] whole = small.export("a", "");
            InodeId large = small.find("dir/large").inode();
            small.files.rename(
                    TransferHost.ROOT,
                    InodeId.ROOT,
                    Name.of("dir"),
                    InodeId.ROOT,
                    Name.of("moved"),
                    0);
            var _ = small.files.link(TransferHost.ROOT, large, InodeId.ROOT, Name.of("link"));
            small.files.setXattr(
                    TransferHost.ROOT, large, Name.of("user.a"), new byte[1], 0, false);
            small.files.unlink(TransferHost.ROOT, InodeId.ROOT, Name.of("gone"));
            var _ = small.stack.snapshots().create("b");
            run(
                    "k export b --since a --volume small >$LOCAL/b.tar; tar -tf $LOCAL/b.tar 2>&1 | xargs | grep -qx './ ./link ./moved/ ./moved/large ./'");
            byte[] toB = Files.readAllBytes(directory.resolve("b.tar"));
            assertTrue(toB.length <= 10_240, toB.length + " bytes");
            byte[] toC = small.export("c", "b");

            assertRefused(toB, "is not a copy of a snapshot");
            target.importStream(whole, "copy");
            assertRefused(toC, "is a copy of snapshot 'a'");
            InodeId copy = target.find("copy").inode();
            target.files.rename(
                    TransferHost.ROOT, copy, Name.of("gone"), copy, Name.of("aside"), 0);
            assertRefused(toB, "has changed since its last import");
            target.importStream(whole, "copy", ImportOption.DELETE);
            assertThrows(
                    IOException.class,
                    () -> target.importStream(Arrays.copyOf(toB, 5_000), "copy"));
            assertRefused(toC, "has an unfinished import of snapshot 'b'");
            target.importStream(toB, "copy");
            target.importStream(toC, "copy");
            assertRefused(toB, "is a copy of snapshot 'c'");
            assertEquals(small.describe("", true), target.describe("copy", true));

            byte[] toD = small.export("d", "c");
            target.importStream(tar("0 foreign x"), "copy");
            assertRefused(toD, "is not a copy of a snapshot");
            target.importer(target.files, TransferHost.ROOT, "copy")
                    .fromStream(new ByteArrayInputStream(toD), Set.of(ImportOption.FORCE));
            aHugeSparseFileStaysSmall(small);
        }
    }

    /** The size needs more than the octal digits of a header. */
    private void aHugeSparseFileStaysSmall(TransferHost small) throws IOException {
        run("cd $LOCAL; truncate -s 20G huge; echo end >>huge; tar -cSf huge.tar huge; rm huge");
        small.importStream(Files.readAllBytes(directory.resolve("huge.tar")), "/");
        byte[] stream = small.export("e", "d");
        target.importStream(stream, "copy");
        assertEquals((20L << 30) + 4, target.find("copy/huge").size());
        Files.write(directory.resolve("huge.tar"), stream);
        assertEquals(
                "21474836484 end\n",
                run(
                        "cd $LOCAL; tar -xf huge.tar ./huge; echo $(stat -c %s huge) $(tail -c 4 huge); rm huge"));
    }

    private void assertRefused(byte[] stream, String why) {
        String message =
                assertThrows(TransferException.class, () -> target.importStream(stream, "copy"))
                        .getMessage();
        assertTrue(String.valueOf(message).contains(why), message);
    }

    private double serverCalls() {
        return StoreDamage.metric(cluster, "metadata1", "keelfs_rpc_requests_total");
    }

    /** GNU tar writes such a link, without xattrs, for a file that it is given twice. */
    @Test
    void aLinkToItselfChangesNoFile() throws IOException {
        target.importStream(tar("0 outside text", "1 inside/file outside"), "self");
        target.files.setXattr(
                TransferHost.ROOT,
                target.find("self/outside").inode(),
                Name.of("user.a"),
                new byte[1],
                0,
                false);
        String before = target.describe("self/outside", true);
        target.importStream(tar("1 file file"), "self/inside");
        assertEquals(before, target.describe("self/outside", true));
    }

    /** The memory for the steps of a path grows with the square of its length. */
    @Test
    void aHugePathIsRefused() throws IOException {
        byte[] stream = tar("0 " + ("d".repeat(200) + "/").repeat(100) + "file x", "0 last x");
        assertThrows(TransferException.class, () -> target.importStream(stream, "huge"));
        assertEquals(List.of("", "/last"), List.copyOf(target.walk("huge").keySet()));
    }
}
