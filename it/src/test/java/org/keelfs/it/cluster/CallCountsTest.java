package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Pins the FUSE requests and RPCs of common jobs, as {@code keelfs trace} shows them. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 240, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.ALONE)
final class CallCountsTest {
    private static final int TIMES = 200;

    /** For each time: the first files of a run, renewals, and replicas that answer late. */
    private static final double OTHERS = 0.4;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
    }

    private String run(String script) {
        return cluster.shell(
                        "set -e; A='%s' B='%s' T='%s' K='%s/scripts/keelfs'; %s"
                                .formatted(
                                        cluster.mount(1),
                                        cluster.mount(2),
                                        directory,
                                        System.getProperty("keelfs.root"),
                                        script),
                        Duration.ofMinutes(2))
                .orThrow();
    }

    /**
     * Runs Perl with $_ from 1 to {@link #TIMES}. Returns the calls for each time, by names such as
     * "B rpc LOOKUP".
     */
    private Map<String, Double> trace(String mounts, String perl) {
        String sums =
                run(
                        """
                        trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
                        for m in %s; do
                            : >$T/said; $K trace ${!m} --summary >$T/$m 2>$T/said &
                            until grep -q tracing $T/said; do kill -0 $!; sleep 0.1; done
                        done
                        perl -MIO::Handle -e '($A, $B) = @ARGV;
                            sub put { open(my $f, ">:unix", $_[0]) or die; syswrite($f, "x" x 3000); $f->sync if $_[1] }
                            sub pause { select(undef, undef, undef, 0.004) }
                            sub get { open(my $f, "<:unix", $_[0]) or die; sysread($f, my $x, 3000) == 3000 or die }
                            for (1..%d) { %s }' $A $B
                        kill $(jobs -p); wait
                        for m in %1$s; do awk -v m=$m '/^(fuse|rpc|lease)/ { print m, $1, $2 "=" $3 }' $T/$m; done
                        """
                                .formatted(mounts, TIMES, perl));
        var calls = new TreeMap<String, Double>();
        sums.lines()
                .map(line -> line.split("=", 2))
                .forEach(sum -> calls.put(sum[0], Double.parseDouble(sum[1]) / TIMES));
        return calls;
    }

    /**
     * @param expected each call of one time, as often as it may occur; no other call may
     */
    private static void assertAtMost(Map<String, Double> calls, String layer, String expected) {
        assertTrue(
                expected.isEmpty()
                        || calls.keySet().stream().anyMatch(call -> call.startsWith(layer)),
                calls.toString());
        calls.forEach(
                (call, count) -> {
                    long allowed =
                            Stream.of(expected.split(" "))
                                    .filter(name -> call.equals(layer + " " + name))
                                    .count();
                    assertTrue(
                            !call.startsWith(layer) || count <= allowed + OTHERS,
                            call + " in " + calls);
                });
    }

    @Test
    void aHandOff() {
        // After this change, B's kernel caches no entry of the root for KernelNames.QUIET_NS.
        run("mkdir queue; ls $B/queue; sleep 1");
        var calls = trace("A B", "put(qq($A/queue/$_)); get(qq($B/queue/$_))");
        assertAtMost(calls, "A fuse", "LOOKUP GETATTR CREATE WRITE FLUSH RELEASE");
        assertAtMost(calls, "A rpc", "SUBMIT SECTORS SECTORS SECTORS SUBMIT RETURN_LEASE");
        assertAtMost(calls, "B fuse", "GETATTR LOOKUP OPEN READ FLUSH RELEASE");
        // A replica that answers too late for the hand-over costs a seal.
        calls.merge("B rpc SECTORS", -6 * calls.getOrDefault("B rpc SEALED", 0.0), Double::sum);
        assertAtMost(calls, "B rpc", "RETURN_LEASE GET_INODE LOOKUP SECTORS");
    }

    /** So the data is not among the calls for which the reader waits. No recall comes here. */
    @Test
    void aNewFileInAWatchedDirectoryIsStoredAtItsCloseInASpareChunk() {
        run("mkdir watched");
        var calls = trace("A", "put(qq($A/watched/$_)); stat(qq($B/watched/none))");
        assertTrue(calls.getOrDefault("A rpc SECTORS", 0.0) > 3 * (1 - OTHERS), calls.toString());
        assertTrue(calls.getOrDefault("A rpc LAYOUT", 0.0) < OTHERS, calls.toString());
    }

    @Test
    void aCreateInASharedDirectory() {
        run("mkdir outputs");
        var calls =
                trace(
                        "A",
                        "for $m ($A, $B) { open(F, q(>:unix), qq($m/outputs/$_) . ($m eq $A)) or die; close(F); pause }");
        assertTrue(calls.containsKey("A lease PERMISSIONS"), calls.toString());
        assertAtMost(calls, "A rpc", "LOOKUP SUBMIT");
    }

    /** Both hosts create a file and rename it, which adds one lookup of the new name. */
    @Test
    void aRenameBetweenSharedDirectories() {
        run("mkdir tmp new");
        var calls =
                trace(
                        "A",
                        "for $m ($A, $B) { $n = qq($_.) . ($m eq $A); open(F, q(>:unix), qq($m/tmp/$n)) or die; close(F);"
                                + " rename(qq($m/tmp/$n), qq($m/new/$n)) or die; pause }");
        assertAtMost(calls, "A rpc", "LOOKUP SUBMIT LOOKUP SUBMIT");
    }

    /** Each of the two phases goes to three replicas. 0x5002 is O_RDWR, O_DSYNC and O_DIRECT. */
    @Test
    void aDirectWriteBesideAnotherHost() {
        run("head -c 1M /dev/zero >disk; sync disk");
        var calls =
                trace(
                        "A",
                        "if ($_ == 1) { sysopen(F, qq($A/disk), 0x5002) && sysopen(G, qq($B/disk), 0x5002) or die }"
                                + " syswrite(F, q(a) x 4096) == 4096 && syswrite(G, q(b) x 4096) == 4096 or die");
        assertTrue(calls.containsKey("A lease DIRECT"), calls.toString());
        assertAtMost(calls, "A rpc", "SECTORS SECTORS SECTORS SECTORS SECTORS SECTORS");
    }

    /**
     * Two hosts run the loop of ctdb's {@code ping_pong -rw FILE 3}, and count their turns in the
     * file. 7 is F_SETLKW, 1 is F_WRLCK and 2 is F_UNLCK.
     */
    @Test
    void aTurnOnALockedFile() {
        run("printf 000 >turns; sync turns");
        var calls =
                trace(
                        "A",
                        """
                        sub byte { fcntl(F, 7, my $l = pack(q(s s x4 q q i x4), $_[0], 0, $_[1] % 3, 1, 0)) or die }
                        if ($_ == 1) {
                            open(F, q(+<:unix), qq($A/turns)) && pipe(R, W) or die; byte(1, 0);
                            if (!fork) { $at = 1; open(F, q(+<:unix), qq($B/turns)) or die; byte(1, 1) }
                            close(W); <R>;
                        }
                        byte(1, $at + $_);
                        sysseek(F, 0, 0); sysread(F, $x, 3) == 3 or die;
                        sysseek(F, 0, 0); syswrite(F, sprintf(q(%03d), $x + 1));
                        byte(2, $at + $_ - 1);
                        close(F) && wait if $_ == 200
                        """);
        assertEquals("" + 2 * TIMES, run("cat turns").strip());
        assertAtMost(
                calls, "A rpc", "LOCK ACQUIRE_LEASE SECTORS SECTORS SECTORS SECTORS SUBMIT LOCK");
    }

    /**
     * The kernel keeps its pages between the writes, and yet stat(2) shows the time of the last.
     */
    @Test
    void cachedReadsBetweenWrites() {
        run("head -c 1M /dev/urandom >table; touch -d @1000000000 table; sync table");
        var calls =
                trace(
                        "A",
                        "if ($_ == 1) { open(F, q(+<:unix), qq($A/table)); sysread(F, $x, 1 << 20) }"
                                + " sysseek(F, 0, 0); syswrite(F, q(a) x 4096); sysread(F, $x, 4096) == 4096 or die;"
                                + " $_ < 200 or (stat F)[9] > 1000000000 or die");
        assertAtMost(calls, "A fuse", "WRITE GETATTR GETXATTR");
    }

    @Test
    void aColdReadOfScatteredFiles() {
        run(
                "mkdir -p cold/{1..200}; for d in cold/*; do printf %3000s >$d/f; done; sync cold/*/f; stat $B/cold/*");
        run("sleep 1"); // See aHandOff.
        var calls = trace("B", "get(qq($B/cold/$_/f))");
        assertAtMost(calls, "B fuse", "LOOKUP LOOKUP GETATTR OPEN READ FLUSH RELEASE");
        assertAtMost(calls, "B rpc", "LOOKUP SECTORS");
        Cluster.await(
                Duration.ofMinutes(1),
                "each read in the audit log",
                () ->
                        cluster.admin("audit", "show", "--path", "/cold")
                                        .output()
                                        .lines()
                                        .filter(line -> line.contains(" read "))
                                        .count()
                                >= TIMES);
    }

    @Test
    void aColdReadOfListedFilesThatAreTooLargeToPrefetch() {
        run(
                "mkdir set; for f in set/{0..199}; do printf %110000s >$f; done; sync set/*; ls -l $B/set");
        var calls = trace("B", "get(qq($B/set/) . $_ * 77 % 200)");
        assertAtMost(calls, "B rpc", "SECTORS SECTORS");
    }

    @Test
    void aCachedReadOfAFileThatIsOpenForWriting() {
        run("head -c 1M /dev/urandom >database; sync database");
        var calls =
                trace(
                        "A",
                        "open(F, q(+<:unix), qq($A/database)) if $_ == 1; sysread(F, $x, 4096) == 4096 or die");
        assertEquals(1.0 / TIMES, calls.get("A fuse OPEN"));
        assertAtMost(calls, "A", "");
    }

    /** A mount gets the leases in batches, and queues the changes. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "chmod -R g+w t",
                "chown -R 7:7 t",
                "touch t/*",
                "setfattr -n user.a -v b t/*",
                "setfattr -x user.old t/*",
                "chattr -R +d t",
                "cp -al t u",
                "rm -r t"
            })
    void changesOfAllFilesThatAnotherMountMade(String tool) {
        String tree = "tree" + Integer.toHexString(tool.hashCode());
        run(
                "mkdir -p %1$s/t; cd %1$s; touch t/{1001..1200}; setfattr -n user.old t/*; sync t"
                        .formatted(tree));
        var calls =
                trace(
                        "B",
                        "if ($_ == 1) { system(qq(set -e; cd $B/%s; %s; sync .)) == 0 or die }"
                                .formatted(tree, tool));
        assertTrue(calls.containsKey("B rpc SUBMIT"), calls.toString());
        assertAtMost(calls, "B rpc", "");
    }

    @Test
    void aNewFileWithFsync() {
        run("mkdir synced");
        var calls = trace("A", "put(qq($A/synced/$_), 1)");
        assertAtMost(calls, "A fuse", "LOOKUP GETATTR CREATE WRITE FSYNC FLUSH RELEASE");
        assertAtMost(calls, "A rpc", "SUBMIT LAYOUT SECTORS SECTORS SECTORS SUBMIT");
    }

    @Test
    void anotherUserCannotTrace() {
        assertEquals(
                "1\n",
                run(
                        "set +o pipefail; LC_ALL=C setpriv --reuid 1234 getfattr -n system.keelfs.trace.0 . 2>&1 | grep -c 'trace.0: Permission denied'"));
    }
}
