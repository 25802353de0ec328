package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Counts what it costs to use a file that another mount has just written. Calls are counted, not
 * time: a busy host changes nothing.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.ALONE)
final class RoundTripsTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    /** Each in a directory of its own, so that no file comes with another one. */
    private static final int FILES = 50;

    /** Renewals of the session and heartbeats come in between. */
    private static final double OTHERS = 0.4;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
    }

    private double sum(String metric, String... parts) {
        return Stream.of(parts)
                .mapToDouble(part -> StoreDamage.metric(cluster, part, metric))
                .sum();
    }

    /** Calls of the second mount to the metadata server, and its rounds to the nodes. */
    private double roundTrips() {
        double all =
                sum("keelfs_rpc_calls_total", "mount2")
                        + sum("keelfs_quorum_round_seconds_count", "mount2");
        return all
                - sum("keelfs_rpc_calls_total{method=\"sectors\"", "mount2")
                - sum("keelfs_rpc_calls_total{method=\"renew\"", "mount2");
    }

    private double syncedWrites() {
        return sum("keelfs_store_fsync_seconds_count", "node1", "node2", "node3");
    }

    /**
     * Runs a command at the second mount for each file that the first one has just written. The
     * first round trip of each looks up the directory.
     *
     * @param synced synced writes of all nodes together, with those of the first mount
     */
    private void check(String name, String command, int roundTrips, int synced) {
        String make = "mkdir -p %s/{1..%d}; for i in {1..%2$d}; do echo hello > %1$s/$i/f; done";
        cluster.shell(make.formatted(name, FILES), SHELL).orThrow();
        double tripsBefore = roundTrips();
        double syncedBefore = syncedWrites();
        String each = "cd '%s/%s'; for i in {1..%d}; do f=$i/f; %s || exit 1; done";
        cluster.shell(each.formatted(cluster.mount(2), name, FILES, command), SHELL).orThrow();
        double trips = (roundTrips() - tripsBefore) / FILES;
        double syncs = (syncedWrites() - syncedBefore) / FILES;
        assertTrue(trips <= roundTrips + OTHERS, name + ": " + trips + " round trips");
        assertTrue(syncs <= synced + OTHERS, name + ": " + syncs + " synced writes");
    }

    @Test
    void aFileOfAnotherMountTakesFewRoundTrips() {
        check("stat", "stat $f", 2, 3);
        // Sometimes a replica has answered too late to be handed over: then the reader seals.
        check("read", "cat $f", 5, 6);
        check("unlink", "rm $f", 3, 3);
        check("truncate", ": > $f", 4, 6);
        // The close begins the write-back: a layout, a write to three nodes, and the size.
        check("overwrite", "echo more > $f", 7, 9);
        String append = "echo more | dd of=$f oflag=append conv=notrunc,fsync status=none";
        check("append", append, 10, 10);
    }

    /** The first mount goes on with what it has cached. */
    @Test
    void accessTimesRecallNoLease() {
        String make = "mkdir seen; for i in {1..%d}; do echo hello > seen/$i; done";
        cluster.shell(make.formatted(FILES), SHELL).orThrow();
        // stat(2) moves the leases and changes no access time. After a read, the access times may
        // be at the server before the counters are taken.
        cluster.shell("stat '%s'/seen/* > /dev/null".formatted(cluster.mount(2)), SHELL).orThrow();
        double recalls = sum("keelfs_metadata_recalls_total", "metadata1");
        double commands = sum("keelfs_metadata_commands_total", "metadata1");
        cluster.shell("cat '%s'/seen/* > /dev/null".formatted(cluster.mount(2)), SHELL).orThrow();
        Cluster.await(
                SHELL,
                "access times",
                () -> sum("keelfs_metadata_commands_total", "metadata1") >= commands + FILES);
        double more = sum("keelfs_metadata_recalls_total", "metadata1") - recalls;
        assertTrue(more < OTHERS * FILES, more + " recalls");
    }

    @Test
    void aReaderOfManyFilesGetsThemAhead() {
        String make = "mkdir many; for i in {100..299}; do echo hello > many/$i; done";
        cluster.shell(make, SHELL).orThrow();
        double before = sum("keelfs_rpc_calls_total", "mount2");
        String read =
                "cd '%s/many'; for i in {100..299}; do read a < $i; [ $a = hello ] || exit 1; done";
        cluster.shell(read.formatted(cluster.mount(2)), SHELL).orThrow();
        double calls = (sum("keelfs_rpc_calls_total", "mount2") - before) / 200;
        // One by one, each file takes six calls.
        assertTrue(calls < 2, calls + " calls for each file");
    }

    /** As cp, rsync and git do. One by one, each file takes three calls or more. */
    @Test
    void aReaderThatSortsTheNamesGetsTheFilesTogether() {
        String make = "mkdir sorted; for i in {299..100}; do echo hello > sorted/$i; done";
        cluster.shell(make, SHELL).orThrow();
        double calls = callsForEach(2, "[ $(cat sorted/* | grep -c hello) = 200 ]");
        assertTrue(calls < 2, calls + " calls for each file");
    }

    /** As git status and make do. One by one, each name takes a call. */
    @Test
    void aProgramThatKnowsTheNamesGetsThemTogether() {
        cluster.shell(
                        "mkdir -p known/{10..19} && touch known/{10..19}/{10..29} && sync known",
                        SHELL)
                .orThrow();
        double calls = callsForEach(2, "[ $(stat -c %s known/{10..19}/{10..29} | wc -l) = 200 ]");
        assertTrue(calls < OTHERS, calls + " calls for each name");
        cluster.shell("rm known/10/10 && touch known/10/30", SHELL).orThrow();
        double _ = callsForEach(2, "[ ! -e known/10/10 ] && [ -e known/10/30 ]");
    }

    /**
     * A directory takes its listing, its lease and the leases of its entries. Nothing else waits
     * for the server.
     */
    @Test
    void aTreeOfAnotherMountIsRemovedByThisOne() {
        String make =
                "mkdir -p small/{10..59}; for d in small/*; do touch $d/{a,b}; ln -s /c /d $d; done; sync small";
        cluster.shell(make, SHELL).orThrow();
        // A listing brings the attributes of subdirectories only while the server expects a walk
        // (Neighbours). Otherwise each takes a GET_INODE, and that sends the queue first.
        double _ = callsForEach(2, "stat small/* > /dev/null");
        String submits = "keelfs_rpc_calls_total{method=\"submit\"";
        double before = sum(submits, "mount2");
        double _ = callsForEach(2, "rm -r small");
        double each = (sum(submits, "mount2") - before) / 50;
        assertTrue(each < 1, each + " calls with commands for each directory");
        cluster.shell("[ ! -e small ]", SHELL).orThrow();
    }

    /**
     * A listing does not wait for the commands of other directories. It must not undo them in the
     * cache.
     */
    @Test
    void aListingShowsAChangeThatCameThroughAnotherName() {
        cluster.shell(
                        "mkdir -p linked/{a,b{1..20}} && touch linked/a/f && for d in linked/b*; do ln linked/a/f $d; done",
                        SHELL)
                .orThrow();
        // The write gets the lease, so that this mount decides each chown.
        String look =
                "cd '%s/linked'; echo > a/f; for i in {1..20}; do chown $i a/f; [ $(find b$i -type f -printf %%U) = $i ] || exit 1; done";
        cluster.shell(look.formatted(cluster.mount(2)), SHELL).orThrow();
    }

    /** Reads and listings change access times, which the server need not know first. */
    @Test
    void anOwnTreeIsReadAndRemovedWithoutTheServer() {
        cluster.shell(
                        "mkdir -p own/{1..200} && for d in own/*; do echo hello | tee $d/{a,b,c,d}; done && sync own/*",
                        SHELL)
                .orThrow();
        double calls = callsForEach(1, "grep -r hello own && rm -r own");
        assertTrue(calls < OTHERS, calls + " calls for each directory");
    }

    /** As dd does by default. One by one, each sector takes two calls. */
    @Test
    void anOverwriteInSmallPiecesReadsTheOldSectorsTogether() {
        cluster.shell("head -c 800K /dev/zero | tr '\\0' a > image && sync image", SHELL).orThrow();
        double calls =
                callsForEach(
                        2, "dd if=/dev/zero of=image count=1599 conv=notrunc,fsync status=none");
        assertTrue(calls < OTHERS, calls + " calls for each sector");
        assertEquals("512", cluster.shell("tr -d '\\0' < image | wc -c", SHELL).orThrow().strip());
    }

    /** Like a write beyond the end. The server hears of many new sizes in one call. */
    @Test
    void aNewSizeWaitsForNoServer() {
        double before = sum("keelfs_rpc_calls_total", "mount1");
        String grow = "mkdir long; for i in {1..%d}; do truncate -s 64M long/$i || exit 1; done";
        cluster.shell(grow.formatted(FILES * 4), SHELL).orThrow();
        double calls = (sum("keelfs_rpc_calls_total", "mount1") - before) / (FILES * 4);
        assertTrue(calls < OTHERS, calls + " calls for each file");
        String sizes = "stat -c %%s '%s'/long/* | uniq -c".formatted(cluster.mount(2));
        String all = "%d %d".formatted(FILES * 4, 64 << 20);
        assertEquals(all, cluster.shell(sizes, SHELL).orThrow().strip());
    }

    /** One by one, each file takes a call. */
    @Test
    void aLongListingGetsAttributesTogether() {
        String make = "mkdir -p listed; for i in {100..299}; do echo %s > listed/$i; done";
        for (String text : List.of("new", "changed")) {
            cluster.shell(make.formatted(text), SHELL).orThrow();
            double before = sum("keelfs_rpc_calls_total", "mount2");
            String list = "ls -l '%s'/listed | grep -c ' %d '";
            String size = list.formatted(cluster.mount(2), text.length() + 1);
            assertEquals("200\n", cluster.shell(size, SHELL).orThrow());
            double calls = sum("keelfs_rpc_calls_total", "mount2") - before;
            assertTrue(calls < 30, calls + " calls for 200 files");
        }
    }

    /** Calls of a mount for each of 200 files, while a script runs there. */
    private double callsForEach(int mount, String script) {
        double before = sum("keelfs_rpc_calls_total", "mount" + mount);
        cluster.shell("cd '%s' && %s".formatted(cluster.mount(mount), script), SHELL).orThrow();
        return (sum("keelfs_rpc_calls_total", "mount" + mount) - before) / 200;
    }

    /** The answer of the server does not have the ACL that the new directory has inherited. */
    @Test
    void aDirectoryThatTheServerMadeIsFilledWithoutTheServer() {
        cluster.shell("mkdir team && setfacl -d -m g:users:rwx team", SHELL).orThrow();
        double calls = callsForEach(2, "mkdir team/new && touch team/new/{1..200}");
        assertTrue(calls < OTHERS, calls + " calls for each file");
    }

    /** Each of these leases would take memory, and in the end a recall. */
    @Test
    void removedFilesLeaveNoLeases() {
        double before = sum("keelfs_metadata_leases", "metadata1");
        String life = "touch gone/{1..200} && %s && rm gone/* && sync gone";
        cluster.shell("mkdir gone && " + life.formatted("sync gone"), SHELL).orThrow();
        cluster.shell(life.formatted("true"), SHELL).orThrow();
        // A file that the server has made stays pinned for a few seconds after its removal.
        Cluster.await(
                SHELL,
                "the end of the leases",
                () -> sum("keelfs_metadata_leases", "metadata1") - before < 10);
    }

    @Test
    void aWriterKeepsItsCacheWhenAnotherMountReads() {
        cluster.shell("mkdir kept; for i in {1..200}; do echo hello > kept/$i; done", SHELL)
                .orThrow();
        String read = "[ $(cat kept/{200..1} | grep -c hello) = 200 ]";
        double _ = callsForEach(2, read);
        double calls = callsForEach(1, read);
        assertTrue(calls < OTHERS, calls + " calls for each file");
    }

    /** One by one, each file takes a call or more. */
    @Test
    void filesOfAnotherMountAreChangedAndRemovedTogether() {
        String make = "mkdir theirs; for i in {100..299}; do echo hello > theirs/$i; done";
        cluster.shell(make, SHELL).orThrow();
        double calls = callsForEach(2, "chmod 600 theirs/*");
        assertTrue(calls < OTHERS, calls + " calls for each chmod");
        String modes = cluster.shell("stat -c %a theirs/* | uniq -c", SHELL).orThrow();
        assertEquals("200 600", modes.strip());
        calls = callsForEach(2, "rm -r theirs");
        assertTrue(calls < OTHERS, calls + " calls for each removal");
        cluster.shell("[ ! -e theirs ]", SHELL).orThrow();
    }

    /** A batch brings no WRITE leases on directories, so each would be asked for in vain. */
    @Test
    void aChangeOfDirectoriesFetchesNoBatch() {
        cluster.shell("mkdir -p folders/{100..199}", SHELL).orThrow();
        var _ = callsForEach(2, "ls -l folders >/dev/null");
        String listings = "keelfs_rpc_calls_total{method=\"read_directory\"";
        double before = sum(listings, "mount2");
        var _ = callsForEach(2, "chmod 700 folders/{100..199}");
        double calls = sum(listings, "mount2") - before;
        assertTrue(calls < 5, calls + " listings");
    }

    /**
     * As a server with many logs does after du(1) on another host. One by one, each takes a call.
     */
    @Test
    void openFilesGetTheirLeasesBackTogether() throws IOException {
        List<FileChannel> logs = new ArrayList<>();
        try {
            for (int i = 0; i < 200; i++) {
                Path parent = Files.createDirectories(cluster.mount(1).resolve("logs/" + i % 20));
                Path log = parent.resolve("" + i);
                logs.add(
                        FileChannel.open(
                                log, StandardOpenOption.CREATE, StandardOpenOption.APPEND));
            }
            appendLine(logs);
            double _ = callsForEach(2, "du -s logs");
            // The write-back of the lines may begin at any time, so its calls do not count.
            String acquisitions = "keelfs_rpc_calls_total{method=\"acquire";
            double before = sum(acquisitions, "mount1");
            appendLine(logs);
            double calls = (sum(acquisitions, "mount1") - before) / 200;
            assertTrue(calls > 0 && calls < OTHERS, calls + " lease requests for each append");
            double _ = callsForEach(2, "[ $(cat logs/*/* | grep -cx line) = 400 ]");
        } finally {
            for (FileChannel log : logs) {
                log.close();
            }
        }
    }

    /** Both mounts have all files open, and each one writes its own half. */
    @Test
    void mountsDoNotFightOverOpenFilesThatOnlyOneWrites() throws IOException {
        List<FileChannel> all = new ArrayList<>();
        List<List<FileChannel>> halves = List.of(new ArrayList<>(), new ArrayList<>());
        try {
            for (int i = 0; i < 80; i++) {
                for (int mount = 0; mount < 2; mount++) {
                    Path log = cluster.mount(mount + 1).resolve("half" + i);
                    all.add(
                            FileChannel.open(
                                    log, StandardOpenOption.CREATE, StandardOpenOption.APPEND));
                    if (i % 2 == mount) {
                        halves.get(mount).add(all.getLast());
                    }
                }
            }
            double before = 0;
            for (int round = 0; round < 8; round++) {
                before = sum("keelfs_metadata_recalls_total", "metadata1");
                appendLine(halves.get(0));
                appendLine(halves.get(1));
            }
            assertEquals(before, sum("keelfs_metadata_recalls_total", "metadata1"), "recalls");
        } finally {
            for (FileChannel log : all) {
                log.close();
            }
        }
    }

    private static void appendLine(List<FileChannel> logs) throws IOException {
        for (FileChannel log : logs) {
            assertEquals(5, log.write(StandardCharsets.US_ASCII.encode("line\n")));
        }
    }

    /** As rsync --delete does. One by one, each file takes two calls. */
    @Test
    void filesOfAnotherMountAreRemovedTogetherInAnyOrder() {
        String make = "mkdir -p back/{1..4}; for f in back/{1..4}/{10..59}; do echo a > $f; done";
        cluster.shell(make, SHELL).orThrow();
        double calls = callsForEach(2, "find back | sort -r | xargs rm -d");
        assertTrue(calls < OTHERS, calls + " calls for each removal");
        cluster.shell("[ ! -e back ]", SHELL).orThrow();
    }

    /** Each listed entry would cost time at the server, and a lease. */
    @Test
    void singleFilesOfManyDirectoriesComeAlone() {
        String make = "mkdir -p single/{100..149}; touch single/{100..149}/{1..20}; sync single";
        cluster.shell(make, SHELL).orThrow();
        String listings = "keelfs_rpc_calls_total{method=\"read_directory\"";
        double before = sum(listings, "mount2");
        double _ = callsForEach(2, "stat single/{100..149}/7");
        double calls = sum(listings, "mount2") - before;
        assertTrue(calls > 0 && calls < 5, calls + " listings");
    }

    @Test
    void aFileIsWrittenAnewWithoutTheServer() {
        String write = "for i in {1..200}; do echo %s > anew/$i; done";
        cluster.shell(
                        "mkdir anew && " + write.formatted("a longer line") + " && sync anew/*",
                        SHELL)
                .orThrow();
        // The write-back goes out meanwhile, in smaller batches on a slower host.
        String toNodes = "keelfs_rpc_calls_total{method=\"sectors\"";
        double before = sum(toNodes, "mount1");
        double calls = callsForEach(1, write.formatted("short"));
        double ofNodes = (sum(toNodes, "mount1") - before) / 200;
        assertTrue(calls - ofNodes < OTHERS, calls - ofNodes + " server calls for each file");
        assertTrue(ofNodes < 2, ofNodes + " node calls for each file, where a quorum takes 2");
        // The old bytes must not come back behind the new ones.
        String grown = "cd '%s' && truncate -s 20 anew/* && cat anew/* | tr -d '\\0' | uniq -c";
        assertEquals(
                "200 short",
                cluster.shell(grown.formatted(cluster.mount(2)), SHELL).orThrow().strip());
    }

    /**
     * As rsync and editors do. In a directory under construction, each rename waits for a layout,
     * but not for SUBMIT (decision 0125).
     */
    @Test
    void aFileThatReplacesAnotherAsksTheServerOnce() throws IOException {
        cluster.shell("mkdir saved && touch saved/{1..200}", SHELL).orThrow();
        Path saved = cluster.mount(1).resolve("saved");
        double before = metadataCalls();
        for (int i = 1; i <= 200; i++) {
            Path temporary = Files.writeString(saved.resolve("new"), "hello\n");
            Files.move(temporary, saved.resolve("" + i), StandardCopyOption.ATOMIC_MOVE);
        }
        cluster.shell("sync saved", SHELL).orThrow();
        double calls = (metadataCalls() - before) / 200;
        assertTrue(calls < 1 + OTHERS, calls + " calls for each file");
        assertEquals(
                "200 hello",
                cluster.shell("cat '%s'/saved/* | uniq -c".formatted(cluster.mount(2)), SHELL)
                        .orThrow()
                        .strip());
    }

    /** The mount's cache of the directory outlives its own changes, so no LOOKUP comes first. */
    @Test
    void aCreateInAnEstablishedDirectoryAsksTheServerOnce() {
        cluster.shell(
                        "mkdir established && touch established/old{1..100} && sync established",
                        SHELL)
                .orThrow();
        String submits = "keelfs_rpc_calls_total{method=\"submit\"";
        for (int mount = 1; mount <= 2; mount++) {
            String create = "for i in {1..200}; do : > established/%d.%s$i; done";
            // The first lookups make the mount fetch the entries.
            double _ = callsForEach(mount, create.formatted(mount, "first"));
            double before = sum(submits, "mount" + mount);
            double calls = callsForEach(mount, create.formatted(mount, ""));
            assertTrue(sum(submits, "mount" + mount) - before >= 200, "a create was queued");
            assertTrue(calls < 1.1, calls + " calls for each file");
        }
    }

    /** Bytes in a chunk that the server has dropped would be lost. */
    @Test
    void aSpareChunkDoesNotOutliveATruncation() throws IOException {
        Path emptied = Files.createDirectory(cluster.mount(1).resolve("emptied"));
        for (int i = 0; i < 60; i++) {
            Path file = Files.createFile(emptied.resolve("" + i));
            OpenOption mode =
                    i % 20 == 19 ? StandardOpenOption.TRUNCATE_EXISTING : StandardOpenOption.WRITE;
            Files.writeString(
                    file, "hello\n", StandardOpenOption.WRITE, StandardOpenOption.SYNC, mode);
        }
        String read = "cat '%s'/emptied/* | uniq -c".formatted(cluster.mount(2));
        assertEquals("60 hello", cluster.shell(read, SHELL).orThrow().strip());
    }

    /** Of the first mount. */
    private double metadataCalls() {
        return sum("keelfs_rpc_calls_total{method=\"submit\"", "mount1")
                + sum("keelfs_rpc_calls_total{method=\"layout\"", "mount1");
    }

    /** Both try the same names too. The directory's lease does not move with each file. */
    @Test
    void busyMountsShareADirectory() {
        String script =
                """
     mkdir both
     fill() {
         set -C
         for i in {1..500}; do : > "$1/both/$2$i"; done
         for i in {1..40}; do if : 2>/dev/null > "$1/both/one$i"; then echo won; fi; done
     }
     { fill . a & fill '%s' b; wait; } | wc -l
     ls both | wc -l
     """;
        double before = sum("keelfs_metadata_recalls_total", "metadata1");
        assertEquals(
                "40\n1040\n", cluster.shell(script.formatted(cluster.mount(2)), SHELL).orThrow());
        double recalls = (sum("keelfs_metadata_recalls_total", "metadata1") - before) / 1040;
        assertTrue(recalls < OTHERS, recalls + " recalls for each file");
    }

    /**
     * Directories of source code are this small. With a new walk in each, a file takes three calls.
     */
    @Test
    void aReaderOfATreeGetsTheFilesOfEachDirectoryTogether() {
        String make =
                "mkdir -p tree/{10..29}; for f in tree/{10..29}/{0..9}; do echo hello > $f; done";
        cluster.shell(make, SHELL).orThrow();
        double calls = callsForEach(2, "[ $(grep -r hello tree | wc -l) = 200 ]");
        assertTrue(calls < 2, calls + " calls for each file");
    }

    /**
     * One by one, each directory takes a call for layouts and one for sizes. If the writer is slow,
     * its files are stored by their age, which takes few calls too.
     */
    @Test
    void aWriterStoresTheRestOfATreeThatAnotherMountLists() throws IOException {
        int directories = 50;
        for (int i = 0; i < 4 * directories; i++) {
            Path parent = Files.createDirectories(cluster.mount(1).resolve("fresh/" + i / 4));
            Files.writeString(parent.resolve("" + i), "hello\n");
        }
        double before = metadataCalls();
        double _ = callsForEach(2, "[ $(find fresh -type f -size 6c | wc -l) = 200 ]");
        double calls = (metadataCalls() - before) / directories;
        assertTrue(calls < 1, calls + " calls for each directory");
    }

    /** As a database does. Each frame would be a synced write at its node. */
    @Test
    void scatteredSectorsOfAnFsyncGoInOneFrame() {
        cluster.shell("dd if=/dev/zero of=scattered bs=4k count=8 conv=fsync status=none", SHELL)
                .orThrow();
        String frames = "keelfs_rpc_calls_total{method=\"sectors\"";
        double before = sum(frames, "mount1");
        String write =
                "for at in 0 2 4; do dd if=/dev/zero of=scattered bs=4k count=1 seek=$at conv=notrunc status=none; done";
        cluster.shell("for i in {1..200}; do " + write + "; sync -d scattered; done", SHELL)
                .orThrow();
        double each = (sum(frames, "mount1") - before) / 200;
        assertTrue(each < 5, each + " frames for three nodes");
    }
}
