package org.keelfs.it.posix;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/** Quotas as programs and administrators see them, on three mounts. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class QuotaTest {
    private static final Duration SHELL = Duration.ofSeconds(200);

    /**
     * Functions for all scripts. They run in a directory with a quota, which {@code $B} and {@code
     * $C} name on the other mounts.
     */
    private static final String FUNCTIONS =
            """
      set -eu; export LC_ALL=C
      refused() { if said=$("$@" 2>&1) || [[ $said != *"quota exceeded"* ]]; then echo "not refused: $*: $said" >&2; exit 1; fi; }
      is() { [ "$1" = "$2" ] || { echo "line $BASH_LINENO: $1 instead of $2" >&2; exit 1; }; }
      usage() { getfattr --absolute-names --only-values -n system.keelfs.usage "$1"; }
      as() { setpriv --reuid $1 --regid $1 --clear-groups "${@:2}"; }
      """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private static Cluster cluster;

    @BeforeAll
    static void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).mounts(3).start(directory.resolve("run"));
    }

    private static String run(String name, String script) {
        String place =
                "mkdir -p '%1$s/%4$s'; cd '%1$s/%4$s'; B='%2$s/%4$s'; C='%3$s/%4$s'\n"
                        .formatted(cluster.mount(1), cluster.mount(2), cluster.mount(3), name);
        return cluster.shell(FUNCTIONS + place + script, SHELL).orThrow();
    }

    private static void quota(String arguments) {
        cluster.admin(("quota " + arguments).split(" ")).orThrow();
    }

    @Test
    void oneMountIsExactAndFreedRoomCanBeUsedAtOnce() {
        run("exact", "mkdir -p sub/deep; echo x >sub/deep/old");
        quota("set /exact --size 1M --files 8");
        run(
                "exact",
                """
        head -c 2000000 /dev/urandom >../random
        refused dd if=../random of=sub/f bs=10000
        is $(stat -c %s sub/f) 1044480
        sync sub/f; cmp -n 1044480 ../random "$B/sub/f"
        is "$(usage .)" "1048576 4"
        is "$(df --output=size,avail,itotal,iavail sub | tail -1 | xargs)" "1024 0 8 4"
        dd if=/dev/zero of=sub/f bs=4096 count=9 conv=notrunc,fsync status=none
        head -c 4094 /dev/zero >>sub/deep/old
        refused dd if=/dev/zero of=sub/deep/old bs=1 count=1 oflag=append conv=notrunc
        refused truncate -s +1 sub/f
        refused fallocate -l 1 empty
        for i in 1 2 3; do rm sub/f; dd if=../random of=sub/f bs=4096 count=255 status=none; done
        truncate -s 0 sub/f; refused cp ../random sub/f; is $(stat -c %s sub/f) 1044480
        touch a; mkdir b; ln -s a c
        refused touch d; refused mkdir d; refused ln -s a d; refused mkfifo d
        rm c; mkdir d; sync .
        """);
        assertTrue(
                cluster.admin("status")
                        .orThrow()
                        .contains(
                                "the quota of directory /exact in volume main is 90 % full or more: 1.0 MiB of 1.0 MiB and 8 of 8 files"));
        var put = cluster.admin("put", cluster.mount().resolve("random").toString(), "/exact/put");
        assertTrue(
                put.exitCode() != 0 && put.errors().contains("/exact/put: the quota"),
                put.errors());
        quota("remove /exact");
        run("exact", "cp ../random more");
    }

    @Test
    void quotasNestAndHoldAgainstRenamesLinksAndClones() {
        run(
                "outer",
                "mkdir -p inner ../free/tree/sub; truncate -s 3M inner/full; truncate -s 2M ../free/tree/sub/f; head -c 17M /dev/zero >../free/big");
        quota("set /outer --size 6M");
        quota("set /outer/inner --size 2M");
        run(
                "outer",
                """
        refused truncate -s 1 inner/new
        refused mv ../free/tree inner/; refused mv ../free/tree/sub/f inner/; refused ln ../free/tree/sub/f inner/
        mv ../free/tree .
        refused truncate -s +1025K tree/sub/f; truncate -s +1M tree/sub/f
        is "$(usage .)" "6291456 6"
        mv inner/full .; truncate -s 1M ../free/one; refused mv ../free/one inner/
        mv ../free/one full; truncate -s 2M inner/new
        mv tree ../free/; truncate -s 100M ../free/tree/sub/f
        refused cp ../free/big copy
        chmod 700 inner; is "$(as 1001 getfattr -n system.keelfs.usage inner 2>&1)" "inner: system.keelfs.usage: Permission denied"
        """);
        String inner = cluster.mount(2).resolve("outer/inner").toString();
        var mixed = cluster.keelfs("du", inner, "/proc");
        assertTrue(mixed.errors().contains("/proc is not on a mount"), mixed::toString);
        assertTrue(cluster.keelfs("du", inner).orThrow().contains("2.0 MiB      1  " + inner));
        assertTrue(
                cluster.admin("du", "--json", "/outer/inner")
                        .orThrow()
                        .contains("\"bytes\" : 2097152"));
    }

    @Test
    void theQuotasOfAUserAndAGroupFollowTheOwner() {
        quota("set --user 1001 --size 1M");
        quota("set --group 1600 --files 2");
        run(
                "owners",
                """
        chmod 777 .; as 1001 truncate -s 1M mine; refused as 1001 truncate -s 1 more
        truncate -s 1 roots; refused chown 1001 roots
        exec 3<mine; rm mine; refused chown 1001 roots; exec 3<&-
        # The kernel tells of a last close in the background.
        timeout 60 sh -c "until chown 1001 roots; do sleep 0.1; done"
        mkdir team; chgrp 1600 team; chmod 2777 team
        as 1002 touch team/a; refused as 1002 touch team/b; refused chgrp 1600 roots
        """);
        assertTrue(
                cluster.admin("quota", "list")
                        .orThrow()
                        .matches("(?s).*main +group +1600 +0 B +- +2 +2\n.*"));
    }

    /** The answer about the new owner serves many files, and the quota still stops the last one. */
    @Test
    void aChownOfManyFilesAsksForTheQuotasOfTheOwnerOnce() {
        quota("set --user 1003 --files 199");
        run("many", "touch {1..200}; sync .");
        String metric = "keelfs_rpc_calls_total{method=\"room\"";
        double before = StoreDamage.metric(cluster, "mount2", metric);
        run("many", "cd $B; chown 1003 {1..199}; refused chown 1003 200");
        double calls = StoreDamage.metric(cluster, "mount2", metric) - before;
        // An answer expires after 5 s, so a slow host asks several times.
        assertTrue(calls > 0 && calls < 50, calls + " calls");
        run("many", "is $(find . -user 1003 | wc -l) 199");
    }

    /** Holes count, so the mounts need not store a gigabyte. */
    @Test
    void eachOtherBusyMountAddsAtMost256MiBAndFsckAgreesWithTheSums() {
        run("busy", "mkdir a b c");
        quota("set /busy --size 1G");
        long bytes =
                Long.parseLong(
                        run(
                                        "busy",
                                        """
        fill() { perl -e 'open F, ">", $ARGV[0] or die; 1 while truncate F, $n += 1 << 20; $!{EDQUOT} or die $!; require IO::Handle; F->sync or die $!' "$1"; }
        fill a/f & a=$!; fill "$B/b/f" & b=$!; fill "$C/c/f"; wait $a; wait $b
        is $(usage . | cut -d' ' -f1) $(($(stat -c %s ?/f | paste -sd+)))
        usage . | cut -d' ' -f1
        """)
                                .strip());
        assertTrue(bytes >= 1L << 30 && bytes <= (1L << 30) + (512L << 20), bytes + " bytes");
        cluster.admin("fsck").orThrow();
    }

    @Test
    void aWriterLearnsInTimeThatItsFileHasComeUnderAQuota() {
        run("moved", "mkdir -p in job");
        quota("set /moved/in --size 16M");
        run(
                "moved",
                """
        grow() { perl -e 'open F, "+<", $ARGV[0] or die; syswrite F, "x"; system($ARGV[1]) == 0 or die; 1 while $n < 1 << 30 && sysseek(F, $n += 8 << 20, 0) && syswrite F, "x"; $!{EDQUOT} or die "not refused"; require IO::Handle; F->sync or die $!' "$@"; }
        touch own; ln own in/own; grow own "rm own"
        is $(stat -c %s in/own) 8388609; rm in/own
        touch job/f; grow job/f "mv '$B/job' '$B/in/'"
        is $(($(stat -c %s in/job/f) <= (16 + 256) << 20)) 1
        """);
    }

    @Test
    void theRemovalOfANameCostsNoOtherFileItsBytes() {
        run("linked", "mkdir in");
        quota("set /linked/in --size 16M");
        run(
                "linked",
                """
        touch huge; ln huge in/huge
        perl -e 'open F, ">", "in/f" or die; syswrite F, "kept" or die; truncate "huge", 4 << 30 or die; unlink "huge" or die; -s $ARGV[0] or die; require IO::Handle; F->sync or die $!' "$B/in/huge"
        is "$(cat "$B/in/f")" kept
        refused truncate -s 1M in/f
        """);
    }

    @Test
    void twoLargeCallsAtOnceDoNotBothPass() {
        run("large", "mkdir a b; touch a/f b/f");
        quota("set /large --size 10G");
        run(
                "large",
                """
        for round in $(seq 10); do
          perl -e 'pipe R, W; for $path (@ARGV) { fork and next; open F, "+<", $path or die; truncate F, 1; close W; <R>;
                     exit !(truncate F, 6 << 30 or $!{EDQUOT}) }
                   close W; wait, $? and die for @ARGV' a/f "$B/b/f"
          is $(($(stat -c %s ?/f | paste -sd+))) $(((6 << 30) + 1))
          truncate -s 0 a/f b/f; sync a/f b/f
        done
        """);
    }

    @Test
    void manyNamesAndLargeAttributesCountAsFiles() {
        run("extras", "touch f; sync .");
        quota("set /extras --files 4");
        run(
                "extras",
                """
                setfattr -n user.a -v $(printf %9000s | tr ' ' x) f
                for i in {2..31}; do ln f $i; done
                is "$(usage .)" "0 4"
                refused ln f 32; refused setfattr -n user.b -v $(printf %4000s | tr ' ' x) f
                setfattr -n user.small -v x f; setfattr -x user.a f; ln f 32
                rm *; is "$(usage .)" "0 0"
                """);
    }
}
