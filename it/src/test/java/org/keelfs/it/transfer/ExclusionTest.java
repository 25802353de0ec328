package org.keelfs.it.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.transfer.TransferHost.ROOT;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.InodeEdit;

/** A copy equals its snapshot without the excluded paths, whatever crosses the boundary. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class ExclusionTest {
    /** {@link RandomTree} uses these names, and also "a b" and "a.b", which stay included. */
    private static final String[] EXCLUDED = {"a", "c/d", "d/a b", "d/a b/c", "a.b/c/a"};

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private TransferHost source;
    private TransferHost target;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
        cluster.environment().putAll(TransferTest.environment(cluster, directory));
        run("k volume create source --replicas 1 & k volume create target --replicas 1; wait $!");
        source = new TransferHost(cluster, "source");
        target = new TransferHost(cluster, "target");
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

    @BeforeEach
    void empty() {
        source.empty();
        target.empty();
    }

    private String run(String script) {
        return cluster.shell(TransferTest.FUNCTIONS + script, Duration.ofSeconds(240)).orThrow();
    }

    private InodeId parentOf(String path) {
        return source.find(EntryPath.parse(path).parent().raw()).inode();
    }

    private void rename(String from, String to) {
        source.files.rename(
                ROOT,
                parentOf(from),
                EntryPath.parse(from).name(),
                parentOf(to),
                EntryPath.parse(to).name(),
                0);
    }

    private void link(String from, String to) {
        InodeId file = source.find(from).inode();
        var _ = source.files.link(ROOT, file, parentOf(to), EntryPath.parse(to).name());
    }

    /** Returns the size of the stream. */
    private int send(int round) throws IOException {
        byte[] stream = source.export("s" + round, round == 0 ? "" : "s" + (round - 1), EXCLUDED);
        target.importStream(stream, "");
        var included = source.walk(".snapshots/s" + round);
        included.keySet()
                .removeIf(
                        path ->
                                Stream.of(EXCLUDED)
                                        .anyMatch(top -> (path + "/").startsWith("/" + top + "/")));
        assertEquals(
                source.describe(included, true, false),
                target.describe(target.walk(""), true, false),
                "round " + round);
        return stream.length;
    }

    @Test
    void directoriesCrossTheBoundaryWithTheirHardLinks() throws IOException {
        source.write("a/job/deep/result", "result");
        source.write("large", "x".repeat(500_000));
        link("large", "a/job/link");
        source.files.setInodeFlags(ROOT, source.find("large").inode(), InodeEdit.IMMUTABLE);
        source.write("c/d/hidden", "hidden");
        source.write("other/d/shown", "shown");
        int _ = send(0);
        rename("a/job", "job");
        assertTrue(send(1) < 100_000, "the copy has the data of the new link");
        rename("c", "free");
        rename("other", "c");
        int _ = send(2);
        rename("job", "a/job");
        int _ = send(3);
    }

    @Test
    void aFileThatWasExcludedIsNotPatched() throws IOException {
        source.write("a/image", "x".repeat(500_000));
        int _ = send(0);
        source.write("a/image", "y");
        link("a/image", "image");
        assertTrue(send(1) > 500_000);
        source.write("a/image", "z");
        assertTrue(send(2) < 100_000);
    }

    @Test
    void aRandomChainKeepsACopyEqual() throws IOException {
        var random = new Random(Long.getLong("keelfs.transfer.seed", 1));
        var tree = new RandomTree(source, random);
        for (String top : List.of("a/c", "c/d", "d/a b", "a.b/c/a", "a b/d")) {
            source.write(top + "/a", top);
        }
        for (int round = 0; round < Integer.getInteger("keelfs.transfer.rounds", 40); round++) {
            tree.change(round == 0 ? 40 : 1 + random.nextInt(25));
            int _ = send(round);
        }
    }

    @Test
    void theCommandTakesSeveralPaths() {
        List.of("one/file", "two/file", "two/kept").forEach(path -> source.write(path, "text"));
        var _ = source.snapshot("now");
        assertEquals(
                """
                ./ ./two/ ./two/kept ./
                keelfs export: the root of the volume cannot be excluded
                """,
                run(
                        """
                        k export now --volume source --exclude /one/ --exclude two/file --exclude none | tar -t | xargs
                        if k export now --volume source --exclude / 2>&1 >$LOCAL/stream; then false; fi
                        """));
    }
}
