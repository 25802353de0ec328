package org.keelfs.it.fault;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Two mounts append to one log in turn, so its lease moves with each line. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 180, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class AppendsInTurnTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    /** Enough moves of the lease to make the file contended. */
    private static final int LINES = 20;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
    }

    /** A log that is open at both mounts, and the text that it must have. */
    private final class Log implements AutoCloseable {
        final String name;
        final List<FileChannel> handles;
        String text = "";

        Log(String name) throws IOException {
            this.name = name;
            handles = List.of(open(1), open(2));
        }

        private FileChannel open(int mount) throws IOException {
            return FileChannel.open(at(mount), CREATE, APPEND);
        }

        Path at(int mount) {
            return cluster.mount(mount).resolve(name);
        }

        void append(int lines) throws IOException {
            for (int i = 0; i < lines; i++) {
                String line = "a line at " + text.length() + "\n";
                assertEquals(line.length(), handles.get(i % 2).write(US_ASCII.encode(line)));
                text += line;
            }
        }

        void check(String after) throws IOException {
            for (int mount : List.of(1, 2)) {
                assertEquals(text, Files.readString(at(mount), US_ASCII), after);
            }
        }

        @Override
        public void close() throws IOException {
            for (FileChannel handle : handles) {
                handle.close();
            }
        }
    }

    /**
     * @param command changes the file $f
     * @param effect of the command on the text
     */
    private void change(Log log, String command, UnaryOperator<String> effect) throws IOException {
        log.append(LINES);
        cluster.shell("f='%s'; %s".formatted(log.at(2), command), SHELL).orThrow();
        log.text = effect.apply(log.text);
        log.check(command);
    }

    private static String cut(String text, int bytes) {
        return text.substring(0, text.length() - bytes);
    }

    @Test
    void otherCallsSeeTheLines() throws IOException {
        try (var log = new Log("changed")) {
            String end = "$(( $(stat -c %s $f) - 4 ))";
            change(log, "true", text -> text);
            change(log, "echo more >> $f", text -> text + "more\n");
            change(
                    log,
                    "printf XY | dd of=$f bs=1 seek=%s conv=notrunc status=none".formatted(end),
                    text -> cut(text, 4) + "XY" + text.substring(text.length() - 2));
            change(log, "fallocate -p -o %s -l 4 $f".formatted(end), t -> cut(t, 4) + "\0\0\0\0");
            change(log, "truncate -s -3 $f", text -> cut(text, 3));
            change(log, "truncate -s +3 $f", text -> text + "\0\0\0");
            change(log, "chmod 600 $f; cp $f $f.copy; cat $f.copy > $f", text -> text);
            change(log, "truncate -s 5 $f; truncate -s 9000 $f", this::firstFiveOf9000);
            change(log, ": > $f; truncate -s 9000 $f", _ -> "\0".repeat(9000));
        }
    }

    private String firstFiveOf9000(String text) {
        return text.substring(0, 5) + "\0".repeat(8995);
    }

    /** tar -S takes a file with too few blocks for sparse. If it grows, the archive is invalid. */
    @Test
    @Tag(Tags.WORKLOADS)
    void linesCountAsBlocksOnce() throws IOException {
        try (var log = new Log("blocks")) {
            for (String before : List.of("true", "true", "sync $f", "sync $f")) {
                log.append(10 * LINES);
                String stat = "f='%s'; %s; stat -c %%b $f".formatted(log.at(2), before);
                int blocks = 8 * Math.ceilDiv(log.text.length(), 4096);
                assertEquals(blocks + "\n", cluster.shell(stat, SHELL).orThrow(), before);
            }
        }
    }

    @Test
    void aMappingShowsTheLines() throws IOException {
        try (var log = new Log("mapped");
                var reader = FileChannel.open(log.at(1), READ, WRITE);
                var arena = Arena.ofConfined()) {
            log.append(LINES);
            var pages = reader.map(FileChannel.MapMode.READ_ONLY, 0, reader.size(), arena);
            assertEquals(log.text, new String(pages.toArray(ValueLayout.JAVA_BYTE), US_ASCII));
        }
    }

    @Test
    void aRestartOfTheServerNeitherLosesNorRepeatsALine() throws IOException {
        // The shell appends. If this JVM had the log open, each of its new child processes would
        // close the handles, and close(2) waits for the server.
        String script =
                """
                exec 3>>restarted 4>>'%s/restarted'; cd '%s'
                lines=0
                append() { for i in $(seq %d); do echo $((++lines)) >&$((3 + i %% 2)); done; }
                append; touch begun
                until [ -e back ]; do append; done
                append; echo $lines
                """
                        .formatted(cluster.mount(2), directory, LINES);
        Background appends = cluster.inBackground(script, SHELL.multipliedBy(2));
        Cluster.await(SHELL, "the first lines", () -> Files.exists(directory.resolve("begun")));
        cluster.kill9("metadata1");
        cluster.up();
        Files.createFile(directory.resolve("back"));
        String lines = appends.join(SHELL).orThrow().strip();
        for (int mount : List.of(1, 2)) {
            cluster.shell(
                            "seq %s | cmp - '%s/restarted'".formatted(lines, cluster.mount(mount)),
                            SHELL)
                    .orThrow();
        }
    }

    /** The other mount has seen all lines but the last one, so no crash may take them back. */
    @Test
    void linesOutliveTheirMounts() throws IOException {
        var log = new Log("left");
        log.append(LINES);
        String seen = log.text;
        log.append(1);
        cluster.kill9("mount1");
        cluster.kill9("mount2");
        for (FileChannel handle : log.handles) {
            try {
                handle.close();
            } catch (IOException _) {
                assertFalse(handle.isOpen()); // ENOTCONN: its mount is dead.
            }
        }
        cluster.up();
        String left = Files.readString(log.at(1), US_ASCII);
        log.text = left.equals(seen) ? seen : log.text;
        log.check("a crash of both mounts");
        Files.writeString(log.at(2), "next\n", APPEND);
        log.text += "next\n";
        log.check("the next append");
    }
}
