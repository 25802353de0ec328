package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Two mounts of which one stands still, and a metadata server that is killed below both. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class MountFaultTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final int TERM_MS = 4_000;

    /** Waits for a file, 60 s at most. */
    private static final String FUNCTIONS =
            "await() { for i in $(seq 1200); do [ -e \"$1\" ] && return 0; sleep 0.05; done; return 1; }\n";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;
    private String variables = "";

    @BeforeAll
    void start() throws java.io.IOException {
        Path local = Files.createDirectories(directory.resolve("local"));
        cluster =
                Cluster.builder()
                        .mounts(2)
                        .termMs(TERM_MS)
                        .setting("lease-margin", "1s")
                        .setting("renew", "500ms")
                        .setting("heartbeat", "500ms")
                        .setting("dirty-age", "20s")
                        .start(directory.resolve("run"));
        // Scripts start in the first mount, so it is the second that is stopped.
        variables =
                "A=%s\nB=%s\nLOCAL=%s\n".formatted(cluster.mount(2), cluster.mount(1), local)
                        + FUNCTIONS;
    }

    @BeforeEach
    void startWhatIsMissing() {
        cluster.up();
    }

    private Shell.Result shell(String script) {
        return cluster.shell(variables + script, SHELL);
    }

    private Background inBackground(String script) {
        return cluster.inBackground(variables + script, SHELL);
    }

    @Test
    void aStoppedWriterIsWaitedOutAndItsProgramsAreToldWhatIsLost() throws InterruptedException {
        shell("echo kept > $A/kept; sync $A/kept; echo base > $A/f; sync $A/f").orThrow();
        shell("head -c 3M /dev/zero > $A/big; chown 1001:1002 $A/big; sync $A/big").orThrow();
        // The pages of f and big are dirty in mount 2 when it stops.
        Background program =
                inBackground(
                        """
                        exec 4<$A/kept
                        # A child that ends closes what it inherits: that takes the error from nobody. Each open
                        # file description is told once, also the one opened after the loss.
                        perl -MIO::Handle -e 'open(F, "+<", "$ARGV[0]/f"); syswrite(F, "lost");
                            open(BIG, "+<", "$ARGV[0]/big"); sysseek(BIG, 5000, 0); syswrite(BIG, "mine");
                            sysseek(BIG, 0, 2); syswrite(BIG, "end");
                            open(R, ">", "$ARGV[1]/ready"); close(R);
                            for (1..1200) { last if -e "$ARGV[1]/go"; select(undef, undef, undef, 0.05); }
                            if (fork() == 0) { exit; } wait; open(G, ">>", "$ARGV[0]/f");
                            for my $file (*F, *F, *G, *G) {
                                print $file->sync ? "synced\\n" : "errno ".($!+0)."\\n" }' $A $LOCAL
                        cat <&4; cat $A/f
                        # No fsync has reported the loss of big, so the job's next change does.
                        echo again > $A/g || echo refused
                        echo again > $A/g; sync $A/g; cat $B/g
                        """);
        Cluster.await(
                SHELL,
                "the program",
                () -> Files.exists(directory.resolve("local").resolve("ready")));
        cluster.pause("mount2");
        long waitedMs;
        try {
            Background others = inBackground("echo on > $B/others; sync $B/others; cat $B/others");
            long beganNs = System.nanoTime();
            shell("echo new > $B/f; sync $B/f").orThrow();
            waitedMs = (System.nanoTime() - beganNs) / 1_000_000;
            shell("echo theirs | dd of=$B/big conv=notrunc,fsync status=none").orThrow();
            assertEquals("on\n", others.join(SHELL).orThrow());
        } finally {
            cluster.resume("mount2");
        }
        assertTrue(
                waitedMs > TERM_MS / 2, "the stopped writer was waited out, " + waitedMs + " ms");
        shell("touch $LOCAL/go").orThrow();
        assertEquals(
                "errno 5\nsynced\nerrno 5\nsynced\nkept\nnew\nrefused\nagain\n",
                program.join(SHELL).orThrow());
        assertEquals("new\nnew\n", shell("cat $A/f $B/f").orThrow());
        assertTrue(cluster.log("metadata1").contains("is suspended"), "a suspension in the log");
        bothSidesOfTheConflictExist();
    }

    /** The resumed mount waits for the names itself: its kernel must not keep their absence. */
    private void bothSidesOfTheConflictExist() {
        Cluster.await(
                SHELL, "lost+found", () -> shell("ls $A/lost+found/*/*-{f,big}").exitCode() == 0);
        String kept =
                shell(
                                """
                cd $B/lost+found/$(uname -n)-*Z; stat -c '%a %u' .. .; cat *-f
                stat -c '%a %u:%g %s %b' *-big; tr -d '\\0' < *-big; echo; tr -d '\\0' < $B/big
                getfattr -d *-big | grep ^user
                """)
                        .orThrow();
        assertEquals(
                """
                700 0
                700 0
                lost
                600 1001:1002 3145731 16
                mineend
                theirs
                user.keelfs.path="/big"
                user.keelfs.ranges="4096+4096 3145728+3"
                """,
                kept);
    }

    /** Ctrl-C during {@code command > file}, while the metadata server does not respond. */
    @Test
    void aKilledTruncationLeavesOneContentForAllMounts() {
        // Only a file of more than one chunk makes the mount wait for the server.
        shell("head -c 4000000 /dev/urandom > $A/t; truncate -s 65M $A/t; sync $A/t").orThrow();
        cluster.pause("metadata1");
        try {
            String kill =
                    "perl -e 'open(F, \">\", $ARGV[0])' $A/t & sleep 1; kill -9 $!; wait $! || true";
            // Without the kill, the call would wait for the paused server.
            inBackground(kill).join(Duration.ofSeconds(20)).orThrow();
        } finally {
            cluster.resume("metadata1");
        }
        shell(
                        """
                        echo new | dd of=$A/t bs=4 seek=2048 conv=notrunc,fsync status=none
                        cmp $A/t $B/t
                        grep -aq new $B/t
                        echo more >> $A/t; sync $A/t; cmp $A/t $B/t""")
                .orThrow();
    }

    /** What was answered survives. The mounts send again what the server had not answered. */
    @Test
    void aMetadataServerThatIsKilledUnderLoadLosesNothingAnswered() {
        shell("mkdir $A/load; rm -f $LOCAL/stop; echo open > $A/open").orThrow();
        Background holder =
                inBackground(
                        "exec 5<>$A/open; rm $B/open; touch $LOCAL/held; await $LOCAL/stop; cat <&5");
        String load =
                """
                cd $%s/load; w=%s; i=0
                until [ -e $LOCAL/stop ]; do
                    i=$((i + 1)); n=$w$i
                    mkdir d$n; echo $n > d$n/f; mv d$n e$n; ln e$n/f e$n/g; rm e$n/f
                    echo $n >> $LOCAL/done.$w
                done
                """;
        List<Background> loads =
                List.of(
                        inBackground(load.formatted("A", "a")),
                        inBackground(load.formatted("B", "b")));
        for (int i = 0; i < 2; i++) {
            cluster.kill9("metadata1");
            cluster.up();
        }
        // A mount whose JVM is cold has done little by now.
        shell(
                        """
                        await $LOCAL/held
                        for i in $(seq 1200); do
                            if [ $(cat $LOCAL/done.* | wc -l) -gt 4 ]; then break; fi
                            sleep 0.05
                        done
                        touch $LOCAL/stop
                        """)
                .orThrow();
        loads.forEach(each -> each.join(SHELL).orThrow());
        assertEquals("open\n", holder.join(SHELL).orThrow());
        String check =
                """
                for w in a b; do
                    if [ $w = a ]; then cd $B/load; else cd $A/load; fi
                    while read -r n; do
                        test "$(cat e$n/g)" = $n; test "$(ls e$n)" = g; test ! -e d$n; test $(stat -c %h e$n/g) = 1
                    done < $LOCAL/done.$w
                done
                test $(cat $LOCAL/done.* | wc -l) -gt 4; test ! -e $A/open
                """;
        shell(check).orThrow();
        cluster.down();
        cluster.up();
        shell(check).orThrow();
    }
}
