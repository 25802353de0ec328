package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Mounts that are broken on purpose are found by their history. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.VARIANTS)
final class BrokenClientTest {
    private static final int MOUNTS = 2;

    /** What is wrong shows only when calls meet in a certain order: so many tries, each anew. */
    private static final int TRIES_MAX = 10;

    private static final long SECONDS = 6;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    static List<BrokenClient> mutants() {
        return BrokenClient.all();
    }

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().optimized().mounts(MOUNTS).start(directory.resolve("run"));
    }

    /** Only the mounts are broken. The servers stay. */
    private void mountWith(String classPath) {
        for (int mount = 1; mount <= MOUNTS; mount++) {
            cluster.stop("mount" + mount);
        }
        cluster.environment().put("KEELFS_CLASSPATH", classPath);
        cluster.up();
    }

    @ParameterizedTest
    @MethodSource("mutants")
    void isFound(BrokenClient mutant) throws IOException, InterruptedException {
        String name = "mutant" + BrokenClient.all().indexOf(mutant);
        Path own = directory.resolve(name);
        Path root = Path.of(System.getProperty("keelfs.root", ".")).toAbsolutePath().normalize();
        mountWith(mutant.classPath(root, own.resolve("classes")));
        boolean found = false;
        for (int seed = 1; seed <= TRIES_MAX && !found; seed++) {
            found = isFound(own.resolve("try" + seed), name + "-" + seed, seed, mutant.flags());
        }
        assertTrue(found, mutant + " was not found");
    }

    private static void assertIsKept(String message, Path file) throws IOException {
        assertTrue(message.contains(file.toString()), message);
        String history = Files.readString(file);
        for (String part : List.of(" worker 1 ", " worker 4 ", "log of mount2", "log of node3")) {
            assertTrue(history.contains(part), file + " lacks '" + part + "'");
        }
    }

    private boolean isFound(Path own, String objects, int seed, String flags)
            throws IOException, InterruptedException {
        try (var run = new HistoryRun(cluster, MOUNTS, own)) {
            run.makeObjects(objects);
            run.start(objects, 2, seed, SECONDS, flags);
            run.join();
            try {
                run.assertLinearizable(List.of(), true);
                return false;
            } catch (AssertionError found) {
                if (found.getCause() != null) {
                    throw found;
                }
                assertIsKept(found.getMessage(), own.resolve("history.txt"));
                return true;
            }
        }
    }
}
