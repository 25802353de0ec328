package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * Stores that are broken on purpose. Each is the product's source with one location changed, and
 * one test of the store must fail on it.
 */
@Timeout(120)
final class BrokenStoreTest {
    private static final String PACKAGE = "org.keelfs.node.";
    private static final Path SOURCES =
            Path.of(
                    System.getProperty("keelfs.root"),
                    "storage-node/src/main/java/org/keelfs/node");

    @TempDir Path scratch;

    enum Variant {
        FAILED_FSYNC_RETRIED(
                "store/SegmentLog",
                "writing().file().sync();",
                "try { writing().file().sync(); } catch (IOException e) { return; }",
                RecoveryTest.class,
                "aFailedSyncEndsTheStoreAndIsNotTriedAgain"),
        DIRECTORY_NOT_SYNCED(
                "store/SegmentLog",
                "files.syncDirectory();",
                "",
                RecoveryTest.class,
                "aPowerCutLosesNothingAcknowledgedAndTearsNothing"),
        SYNC_COUNTS_FOR_LATER_WRITES(
                "store/CommitQueue",
                "durable = work.end();",
                "durable = written;",
                OverlappedCommitTest.class,
                "aSyncDoesNotAnswerARecordThatWasWrittenDuringIt"),
        DAMAGE_TAKEN_FOR_A_TORN_TAIL(
                "store/Recovery",
                "bad[i] >= proven",
                "true",
                RecoveryTest.class,
                "aFlippedByteOfADurableRecordIsDamageNotATornTail"),
        AMNESIAC_REPLICA_VOTES(
                "store/SectorStore",
                "index.markAllDamaged();",
                "",
                SectorStoreTest.class,
                "damageInTheLogIsToldAndItsChunksAnswerNothing"),
        PROMISE_NOT_DURABLE(
                "index/ChunkIndex",
                "case COMMIT_MARK ->",
                "case COMMIT_MARK, STATE ->",
                SectorStoreTest.class,
                "aPromiseIsReplayed"),
        RECOVERY_BY_GREATEST_TIMESTAMP(
                "index/ChunkIndex",
                "record.position() > entry.position",
                "entry.runs.isEmpty() || RunWords.timestamp(record.runs(), 0)"
                        + ".isAfter(RunWords.timestamp(entry.runs.within(ChunkEntry.ALL), 0))",
                SectorStoreTest.class,
                "aLaterRecordWinsOverAGreaterTimestamp");

        final String source;
        final String original;
        final String broken;
        final Class<?> testClass;
        final String test;

        Variant(String source, String original, String broken, Class<?> testClass, String test) {
            this.source = source;
            this.original = original;
            this.broken = broken;
            this.testClass = testClass;
            this.test = test;
        }
    }

    @ParameterizedTest
    @EnumSource
    @Tag("extended")
    void isCaught(Variant variant) throws Exception {
        run(variant, variant.original);
        var failure =
                assertThrows(InvocationTargetException.class, () -> run(variant, variant.broken));
        assertInstanceOf(AssertionError.class, failure.getCause());
    }

    private void run(Variant variant, String replacement) throws Exception {
        URL[] classes = {
            compile(variant, replacement).toUri().toURL(),
            locationOf(Recovery.class),
            locationOf(getClass())
        };
        try (var loader = new URLClassLoader(classes, new WithoutNode())) {
            Class<?> type = loader.loadClass(variant.testClass.getName());
            Object instance = ReflectionSupport.newInstance(type);
            for (var field : AnnotationSupport.findAnnotatedFields(type, TempDir.class)) {
                field.setAccessible(true);
                field.set(instance, Files.createTempDirectory(scratch, "store"));
            }
            var test = type.getDeclaredMethod(variant.test);
            test.setAccessible(true);
            test.invoke(instance);
        }
    }

    private static URL locationOf(Class<?> type) {
        return type.getProtectionDomain().getCodeSource().getLocation();
    }

    /** Returns the directory with the changed class. */
    private Path compile(Variant variant, String replacement) throws IOException {
        Path source = SOURCES.resolve(variant.source + ".java");
        String[] parts = Files.readString(source).split(Pattern.quote(variant.original), -1);
        assertEquals(2, parts.length, "not once in " + source + ": " + variant.original);
        Path out = Files.createTempDirectory(scratch, "classes");
        Path changed =
                Files.writeString(
                        out.resolve(source.getFileName()), String.join(replacement, parts));
        String path = System.getProperty("java.class.path");
        String[] arguments = {"-proc:none", "-cp", path, "-d", out.toString(), changed.toString()};
        assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments));
        return out;
    }

    /** Hides the node's classes, so that a child loads them anew. */
    private static final class WithoutNode extends ClassLoader {
        WithoutNode() {
            super(BrokenStoreTest.class.getClassLoader());
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (name.startsWith(PACKAGE)) {
                throw new ClassNotFoundException(name);
            }
            return super.loadClass(name, resolve);
        }
    }
}
