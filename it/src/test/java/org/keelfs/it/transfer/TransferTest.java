package org.keelfs.it.transfer;

import org.junit.jupiter.api.AfterAll;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeAll;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.io.CleanupMode;
import org.keelfs.cli.output.CliException;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import java.time.Duration;
import java.nio.file.Files;
import java.io.IOException;
import org.keelfs.model.InodeId;
import java.util.stream.IntStream;
import java.util.List;
import java.util.Map;
import org.keelfs.model.Name;
import java.nio.file.Path;
import org.keelfs.base.Plural;
import java.util.Set;
import org.keelfs.it.cluster.StoreDamage;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.TestInstance;
import java.util.concurrent.TimeUnit;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.Call;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import java.util.Random;
/** Export, import and batch. Only the first test uses the volume main, because it exports all of it. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class TransferTest {
  private static final Duration SHELL = Duration.ofSeconds(240);

  private static final String FUNCTIONS = """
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

  @BeforeAll void start() {
    cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
    cluster.environment().putAll(Map.of("LOCAL", directory.toString(), "RUN", cluster.directory().toString(), "CHECKOUT", Path.of(System.getProperty("keelfs.root")).toAbsolutePath().toString()));
    run("k volume create source --replicas 1 & k volume create target --replicas 1; wait $!");
    source = new TransferHost(cluster, "source");
    target = new TransferHost(cluster, "target");
  }

  @AfterAll void stop() {
    try (Cluster _ = cluster; TransferHost _ = source) { if (target != null) { target.close(); } }
  }

  private String run(String script) { return cluster.shell(FUNCTIONS + script, SHELL).orThrow(); }

  @Test void anOddTreeStaysEqualThroughImportExportAndGnuTar() throws IOException {
    run("""
        bash -eu "$CHECKOUT/it/src/test/resources/org/keelfs/it/transfer/odd-tree.sh" odd
        k import odd --to first; equal odd first; is_sparse first/holes
        tar -C odd -cSf "$LOCAL/gnu.tar" .
        tar -C odd -cSf "$LOCAL/pax.tar" --posix --acls --xattrs --xattrs-include='*' --xattrs-exclude='system.*' .
        """);
    try (var host = new TransferHost(cluster, "main")) {
      var _ = host.stack.snapshots().create("odd");
      host.importStream(Files.readAllBytes(directory.resolve("gnu.tar")), "gnu");
      host.importStream(Files.readAllBytes(directory.resolve("pax.tar")), "pax");
      InodeId kept = host.find("first/large").inode();
      run("truncate -s 5 first/one; touch -r odd/one first/one; chmod 0 first/large; rm first/fifo");
      host.importer(host.files, TransferHost.ROOT, "first").fromDirectory(cluster.mount().resolve("odd"));
      assertEquals(kept, host.find("first/large").inode());
    }
    run("""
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

  /** @param entries each a type of tar, a path, and the target of a link or the text of a file */
  private static byte[] tar(String... entries) throws IOException {
    var bytes = new ByteArrayOutputStream();
    try (var tar = new TarArchiveOutputStream(bytes)) {
      for (String entry : entries) {
        String[] words = entry.split(" ", -1);
        var header = new TarArchiveEntry(words[1], (byte) entry.charAt(0), true);
        byte[] text = header.getLinkFlag() == TarConstants.LF_NORMAL ? Name.of(words[2]).bytes() : new byte[0];
        header.setLinkName(text.length == 0 ? words[2] : "");
        header.setSize(text.length);
        tar.putArchiveEntry(header);
        tar.write(text);
        tar.closeArchiveEntry();
      }
    }
    return bytes.toByteArray();
  }

  @Test void noEntryLeavesItsDirectory() throws IOException {
    target.importStream(tar("0 secret text"), "walls/outside");
    String outside = target.describe("walls/outside", true);
    byte[] attack = tar("0 ../outside/secret x", "0 /absolute x", "2 link ../outside", "0 link/secret x", "5 link/new/ -", "1 a ../outside/secret", "1 b /walls/outside/secret", "1 c link/secret",
        "2 replaced ../outside/secret", "0 replaced x", "0 file x", "0 file/below x", "0 . x", "0 last x");
    var failure = assertThrows(CliException.class, () -> target.importStream(attack, "walls/inside"));
    assertEquals("9 entries are missing or incomplete", failure.getMessage());
    assertEquals(List.of("../outside/secret: the path has '..'", "/absolute: the path is absolute", "link/secret: the path passes through the symbolic link link", "link/new: the path passes through the symbolic link link",
        "a: hard link to ../outside/secret: the path has '..'", "b: hard link to /walls/outside/secret: the path is absolute", "c: hard link to link/secret: the path passes through the symbolic link link",
        "file/below: file is no directory", ".: the top of the tree must be a directory"), target.messages);
    assertEquals(List.of("", "/file", "/last", "/link", "/replaced"), List.copyOf(target.walk("walls/inside").keySet()));
    assertEquals(outside, target.describe("walls/outside", true));
  }

  @Test void aTruncatedStreamIsAnErrorAndKeepsTheOldFile() throws IOException {
    target.importStream(tar("0 file old"), "cut");
    byte[] stream = tar("0 file " + "x".repeat(300 << 10));
    for (int length : List.of(0, 100, 512, 200_000, stream.length - 1024, stream.length - 512)) {
      var failure = assertThrows(IOException.class, () -> target.importStream(Arrays.copyOf(stream, length), "cut"));
      assertEquals("the tar stream is truncated after " + Plural.of(length, "byte"), failure.getMessage());
      assertEquals(List.of("", "/file"), List.copyOf(target.walk("cut").keySet()));
      assertEquals(length > 300 << 10 ? 300 << 10 : 3, target.find("cut/file").size());
    }
    byte[] twice = ByteBuffer.allocate(2 * stream.length).put(stream).put(stream).array();
    assertThrows(IOException.class, () -> target.importStream(twice, "cut"));
  }

  @Test void aSocketIsSkippedWithAWarning() throws IOException {
    Path local = Files.createTempDirectory("keelfs-socket-");
    try (var socket = java.nio.channels.ServerSocketChannel.open(java.net.StandardProtocolFamily.UNIX)) {
      socket.bind(java.net.UnixDomainSocketAddress.of(local.resolve("s")));
      target.importer(target.files, TransferHost.ROOT, "sockets").fromDirectory(local);
    } finally {
      Files.deleteIfExists(local.resolve("s"));
      Files.delete(local);
    }
    assertEquals(List.of("s: a socket is skipped"), target.messages);
    assertEquals(Set.of(""), target.walk("sockets").keySet());
  }

  @Test void aBatchAnswersEachLineInFewRoundTrips() {
    String answers = run("""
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
    assertEquals("2 OK,3 EEXIST,4 OK,5 OK,6 ELOOP,7 OK,8 EEXIST,9 OK,10 ENOENT,11 ENOTEMPTY,12 OK,13 EINVAL,exit 1", String.join(",", answers.lines().toList()));
    assertEquals(List.of("", "/a b", "/c"), List.copyOf(target.walk("batch").keySet()));

    InodeId many = target.files.makeDirectory(TransferHost.ROOT, InodeId.ROOT, Name.of("many"), 0755).attributes().inode();
    IntStream.rangeClosed(1, 2000).forEach(i -> target.files.makeNode(TransferHost.ROOT, many, Name.of("f" + i), 0644, 0));
    target.close();
    target = new TransferHost(cluster, "target");
    double before = serverCalls();
    assertEquals("2000\n", run("seq 2000 | sed 's|.*|rename many/f& many/g&|' | k batch --volume target - | grep -c ' OK$'"));
    double calls = serverCalls() - before;
    assertTrue(calls > 0 && calls < 500, calls + " calls");
    System.out.println("CALLS " + calls);
  }

  private double serverCalls() { return StoreDamage.metric(cluster, "metadata1", "keelfs_rpc_requests_total"); }
}
