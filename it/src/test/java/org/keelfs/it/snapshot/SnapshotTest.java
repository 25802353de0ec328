package org.keelfs.it.snapshot;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** Programs on two mounts change files, and read their snapshots. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class SnapshotTest {
    private static final Duration SHELL = Duration.ofSeconds(120);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private SnapshotHost host;

    @BeforeAll
    void start() throws IOException {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
        cluster.environment()
                .putAll(
                        Map.of(
                                "TWINS",
                                directory.toString(),
                                "OTHER",
                                cluster.mount(2).toString()));
        host = new SnapshotHost(cluster, "snapshots");
        try (var text = SnapshotTest.class.getResourceAsStream("/posix/handles.c")) {
            Files.copy(Objects.requireNonNull(text), directory.resolve("handles.c"));
        }
        sh("gcc -O1 -o $TWINS/handles $TWINS/handles.c");
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster;
                SnapshotHost _ = host) {
            // Closes what has started.
        }
    }

    @AfterEach
    void leavesCleanTables() {
        host.deleteAll();

        // A replica may have missed the last write. The mount reports that, and the server
        // repairs it.
        Shell.Result checked = cluster.admin("fsck");
        assertTrue(
                checked.output()
                        .lines()
                        .filter(line -> line.startsWith("left "))
                        .allMatch(line -> line.endsWith("has another version")),
                checked::output);
        assertTrue(
                checked.exitCode() == 0 || checked.output().contains("has another version"),
                checked::toString);
    }

    private String sh(String script) {
        return cluster.shell(
                        "set -euo pipefail; trap 'echo \"failed: $BASH_COMMAND\" >&2' ERR; fails() { ! LC_ALL=C \"${@:2}\" 2>$TWINS/said && grep -q \"$1\" $TWINS/said; }; "
                                + script,
                        SHELL)
                .orThrow();
    }

    @Test
    void keepsATreeThroughAllKindsOfChanges() {
        sh(
"""
mkdir -p $TWINS/first/{a/b,empty,many}; cd $TWINS/first; head -c 3000001 /dev/urandom >big; seq 999 >a/small; ln a/small a/b/link; ln -s ../big a/symlink
for i in $(seq 600); do echo $i >many/$i; done; truncate -s 300M sparse; for i in 1 70 140 210 280; do echo $i | dd of=sparse bs=1M seek=$i conv=notrunc status=none; done
cd - >/dev/null; cp -a $TWINS/first tree; setfattr -n user.k -v old tree/big
""");
        SnapshotValue first = host.create("first");
        sh(
"""
cp -a $TWINS/first $TWINS/second
for tree in $TWINS/second $PWD/tree; do ( cd $tree
  printf over | dd of=big bs=1 seek=70000 conv=notrunc,fsync status=none; echo more >>a/b/link; mv a/b b; rm a/symlink many/*1; rmdir empty; truncate -s 2M sparse; echo new >many/new
) done; setfattr -n user.k -v new tree/big
""");
        host.create("second");
        String both =
"""
cd $OTHER; diff -r $TWINS/second .snapshots/second/tree; [ $(getfattr --only-values -n user.k .snapshots/second/tree/big) = new ]
""";
        sh(
                "rm -r tree; cd $OTHER; diff -r $TWINS/first .snapshots/first/tree; [ $(getfattr --only-values -n user.k .snapshots/first/tree/big) = old ]");
        assertEquals("first second\n", sh("echo $(ls .snapshots); ! ls -a | grep snapshots"));
        assertTrue(host.stack.snapshots().list(true).getSnapshots(1).getHeldBytes() > 3_000_000);
        host.delete(first);
        sh("fails 'No such file' ls $OTHER/.snapshots/first; " + both);
    }

    @Test
    void runsNoPrivilegedProgram() {
        sh(
"""
mkdir -m 755 bin; cd bin; for name in plain setuid setgid capable; do cp /usr/bin/id $name; done
chmod u+s setuid; chmod g+s setgid; setfattr -n security.capability -v 0x0100000200200000000000000000000000000000 capable
""");
        host.create("first");
        sh(
"""
as_user() { setpriv --reuid 1234 --regid 1234 --clear-groups "$@"; }
cd $OTHER/bin; as_user ./setuid >/dev/null
cd ../.snapshots/first/bin; [ $(as_user ./plain -u) = 1234 ]; [ $(stat -c %a setuid) = 4755 ]; cmp setuid plain
for name in setuid setgid capable; do fails 'Permission denied' as_user ./$name; done
""");
    }

    @Test
    void opensNoDeviceForUsers() {
        sh("mkdir -m 755 dev; mknod -m 666 dev/zero c 1 5");
        host.create("first");
        sh(
"""
as_user() { setpriv --reuid 1234 --regid 1234 --clear-groups "$@"; }
cd $OTHER/dev; as_user head -c 1 zero >/dev/null; rm zero
cd ../.snapshots/first/dev; ls -l >/dev/null; [ $(stat -c %a zero) = 666 ]; [ $(as_user stat -c %a zero) = 666 ]
fails 'Permission denied' as_user head -c 1 zero
""");
    }

    @Test
    void isReadOnly() {
        sh("mkdir kept; echo x >kept/file");
        host.create("now");
        sh(
"""
S=.snapshots/now/kept; fails exists mkdir .snapshots; fails Read-only mkdir .snapshots/x; fails Read-only mv .snapshots x
for change in "touch $S/new" "rm $S/file" "chmod 0 $S/file" "truncate -s 0 $S/file" "mv $S/file $S/x" "setfattr -n user.a -v b $S/file"; do fails Read-only $change; done
flock -s $S/file cat $S/file; [ "$(cd $S/../.. && pwd -P)" = $PWD/.snapshots ]; [ ! -e .snapshots/now/.snapshots ]; mkdir kept/.snapshots; stat -f $S
""");
        assertEquals(
                Errno.EEXIST, assertThrows(FsException.class, () -> host.create("now")).errno());
        assertEquals(
                Errno.EINVAL, assertThrows(FsException.class, () -> host.create("../x")).errno());
    }

    /** An NFS server opens files by handles, also when the kernel knows none of their names. */
    @Test
    void handlesOutliveTheMountButNotTheSnapshot() {
        sh("mkdir -p h/sub; echo old >h/sub/file");
        host.create("kept");
        SnapshotValue gone = host.create("gone");
        sh(
                """
     rm -r h
     for f in kept/h/sub kept/h/sub/file . gone/h gone/h/sub/file; do $TWINS/handles save $OTHER .snapshots/$f $TWINS/handle.${f//\\//-}; done
     """);
        cluster.stop("mount2");
        host.delete(gone);
        cluster.up();
        assertEquals(
                "old\nfile\nkept\nESTALE\nESTALE\n",
                sh(
                        "for f in kept-h-sub-file kept-h-sub . gone-h gone-h-sub-file; do $TWINS/handles show $OTHER $TWINS/handle.$f; done"));
        assertEquals("", sh("find $OTHER -maxdepth 1 -name .snapshots"));
    }

    @Test
    @Tag(Tags.COMMANDS)
    void whatIsLeftOfADeletedSnapshotStaysStaleWhenItsSlotIsReused() throws IOException {
        sh("mkdir -p r/sub $TWINS/one; echo old >r/sub/file; echo old >r/open; touch r/gone");
        host.create("kept");
        SnapshotValue old = host.create("now");
        Path one = directory.resolve("one");
        String run = cluster.directory().toString();
        var _ =
                cluster.background(
                        "mount", "main", one.toString(), "--dir", run, "-o", "snapshot=now");
        await().atMost(Duration.ofSeconds(60)).until(() -> Files.exists(one.resolve("r")));
        try (var open = FileChannel.open(cluster.mount(2).resolve(".snapshots/now/r/open"))) {
            sh(
"""
for f in r r/sub/file; do $TWINS/handles save $OTHER .snapshots/now/$f $TWINS/old.${f##*/}; done
cat $OTHER/.snapshots/now/r/{open,sub/file}; ls -l $OTHER/.snapshots/now/r $TWINS/one/r; echo new >r/sub/file; echo new >r/open; rm r/gone
""");
            host.delete(old);
            // The first attempt finds leases in the slot, and recalls them.
            assertFalse(createsInSlotOf(old));
            await().atMost(SHELL).pollInSameThread().until(() -> createsInSlotOf(old));

            assertThrows(IOException.class, () -> open.read(ByteBuffer.allocate(4), 0));
            sh(
"""
stale() { for f in r file; do [ $($TWINS/handles show $OTHER $TWINS/old.$f) = ESTALE ]; done; fails Stale ls $TWINS/one; fails Stale cat $TWINS/one/r/open; }
stale; N=$OTHER/.snapshots/now; diff -r r $N/r; stale; [ $(cat $OTHER/.snapshots/kept/r/open) = old ]
$TWINS/handles save $OTHER .snapshots/now/r/sub/file $TWINS/new; [ $($TWINS/handles show $OTHER $TWINS/new) = new ]
""");
            // The lookups have made the kernel give up the old inode.
            assertThrows(IOException.class, () -> open.read(ByteBuffer.allocate(4), 0));
            assertThrows(IOException.class, open::close);
        } finally {
            cluster.keelfs("umount", one.toString()).orThrow();
        }

        String changes = cluster.admin("export", "now", "--since", "kept").orThrow();
        assertTrue(
                Pattern.compile("snapshot now/\\w+-\\w+-\\d+\n").matcher(changes).find(), changes);
        sh("echo newer >r/open");
        cluster.admin("restore", "/r", "--from", "now").orThrow();
        assertEquals("new\n", sh("cat r/open"));
    }

    /** Makes the snapshot "now" anew after the numbers have wrapped to just before "kept". */
    private boolean createsInSlotOf(SnapshotValue old) throws IOException {
        host.stack.snapshots().list(false).getSnapshotsList().stream()
                .skip(1)
                .forEach(host::delete);
        host.awaitCount(1);
        cluster.stop("metadata1");
        try (var store =
                RocksStore.open(cluster.data("metadata1").resolve("store"), StoreBudget.SMALL)) {
            var _ =
                    store.change(
                            tables -> {
                                int volume = tables.volumes().getFirst().id();
                                int ahead =
                                        old.getNumber() - 2 - tables.snapshots().lastNumber(volume);
                                return tables.snapshots()
                                        .drawNumbers(
                                                volume,
                                                Math.floorMod(ahead, InodeId.SLOT_MAX)
                                                        + InodeId.SLOT_MAX);
                            });
            store.sync();
        }
        cluster.startServer("metadata1");
        return InodeId.slotOf(host.create("now").getNumber()) == InodeId.slotOf(old.getNumber());
    }

    @Test
    void aCopyOfAnOldFileSharesItsChunks() {
        sh("head -c 17M /dev/urandom >$TWINS/image; cp $TWINS/image image");
        host.create("image");
        sh(
"""
rm image; python3 -c 'import os; s=os.open(".snapshots/image/image",0); t=os.open("back",os.O_CREAT|os.O_WRONLY); assert os.copy_file_range(s,t,1<<30)==17<<20'
printf x | dd of=back conv=notrunc,fsync status=none; cmp $TWINS/image $OTHER/.snapshots/image/image
""");
        host.deleteAll();
        sh("printf x | dd of=$TWINS/image conv=notrunc status=none; cmp $TWINS/image $OTHER/back");
    }

    /**
     * Each number is durable in one file before it goes to the next, and the writer keeps its
     * leases.
     */
    @Test
    void cutsAWriterAtOneMoment() throws Exception {
        var writer =
                CompletableFuture.supplyAsync(
                        () ->
                                sh(
"""
python3 -c '
import os
files = [os.open(name, os.O_CREAT | os.O_RDWR | os.O_DIRECT) for name in ("lead", "follow")]
import mmap; page = mmap.mmap(-1, 4096); n = 0
while not os.path.exists(os.environ["TWINS"] + "/stop"):
    n += 1; page[:8] = b"%08d" % n
    for f in files:
        os.pwrite(f, page, 0); os.fsync(f); assert os.preadv(f, [page], 0) == 4096 and page[:8] == b"%08d" % n
    open(os.environ["TWINS"] + "/%d" % n, "w").close()
'"""));
        try {
            for (int i = 1; i <= 8; i++) {
                long before = count();
                await().atMost(SHELL)
                        .pollInterval(Duration.ofMillis(10))
                        .until(() -> writer.isDone() || count() > before + 2);
                host.create("cut" + i);
            }
        } finally {
            Files.createFile(directory.resolve("stop"));
        }
        writer.get();
        long last = 0;
        for (int i = 1; i <= 8; i++) {
            String at = "head -c 8 $OTHER/.snapshots/cut" + i;
            long lead = Long.parseLong(sh(at + "/lead"));
            long follow = Long.parseLong(sh(at + "/follow"));
            assertTrue(
                    follow > last && (lead == follow || lead == follow + 1),
                    "cut " + i + ": " + lead + " and " + follow + " after " + last);
            last = follow;
        }
    }

    private long count() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.count();
        }
    }

    @Test
    void theCommandsMakeReadAndDeleteASnapshot() {
        sh("mkdir cli; echo old >cli/file");
        assertEquals("by-hand\n", cluster.admin("snapshot", "create", "by-hand").orThrow());
        sh("rm cli/file; sync cli");
        assertEquals("old\n", cluster.admin("get", ".snapshots/by-hand/cli/file", "-").orThrow());
        String listed =
                cluster.keelfs("snapshot", "list", "--config", cluster.config("mount1").toString())
                        .orThrow();
        assertTrue(listed.matches("(?s).*by-hand +\\S+Z +command +\\S+ \\S*B +ready.*"), listed);
        assertTrue(
                cluster.admin("du", ".snapshots/by-hand")
                        .errors()
                        .contains("snapshots keep no sums"));
        cluster.admin("snapshot", "remove", "by-hand").orThrow();
        sh("fails 'No such file' ls .snapshots/by-hand");
    }
}
