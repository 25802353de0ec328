package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.SimpleFileServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** scripts/install.sh on a host without apt and without a JDK. The archive is on loopback. */
@Tag(Tags.EXTENDED)
final class InstallScriptTest {
    /** The archive has links to the JDK of this test, and so it stays small. */
    private static final String PREPARE =
            """
            mkdir bin jdk-25; ln -s "$JDK"/{bin,release} jdk-25; tar -czf jdk.tar.gz jdk-25
            for tool in curl dirname flock gzip mkdir mv rm sed sha256sum sleep sort sync tar; do
                ln -s "$(command -v $tool)" bin
            done
            """;

    private static final String HOST =
            """
            export PATH=$PWD/bin XDG_CACHE_HOME=$PWD/cache no_proxy=127.0.0.1; unset JAVA_HOME
            . "$CHECKOUT/scripts/lib.sh"
            JDK_DIRECTORIES=("$TOOL_CACHE") TEMURIN_URL=$SERVER/jdk.tar.gz
            read -r sum _ < <(sha256sum jdk.tar.gz); TEMURIN_SHA256=([x64]=$sum [aarch64]=$sum)
            """;

    @TempDir Path directory;
    private HttpServer server;

    @BeforeEach
    void serve() {
        var address = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);
        server =
                SimpleFileServer.createFileServer(
                        address, directory, SimpleFileServer.OutputLevel.NONE);
        server.start();
        bash(PREPARE).orThrow();
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private Shell.Result bash(String script) {
        var environment =
                Map.of(
                        "CHECKOUT", System.getProperty("keelfs.root"),
                        "JDK", System.getProperty("java.home"),
                        "SERVER", "http://127.0.0.1:" + server.getAddress().getPort());
        return Shell.bash(directory, environment, script, Duration.ofMinutes(3));
    }

    @ParameterizedTest
    @ValueSource(strings = {"curl", "wget"})
    void theArchiveIsUnpackedOnce(String tool) {
        bash("rm bin/curl; ln -s \"$(command -v %s)\" bin".formatted(tool)).orThrow();
        String use = HOST + "ensure_jdk; $JAVA_HOME/bin/javac -version";
        assertTrue(bash(use).orThrow().startsWith("javac "));
        server.stop(0);
        assertTrue(bash(use).orThrow().startsWith("javac "));
        assertEquals("temurin-25\n", bash("ls -A cache/keelfs").orThrow());
    }

    @ParameterizedTest
    @CsvSource({"echo >>jdk.tar.gz, wrong SHA-256", "rm jdk.tar.gz, 404"})
    void aBadDownloadLeavesNothingAndNamesTheRemedy(String fault, String reason) {
        Shell.Result result = bash(HOST + fault + "; ensure_jdk");
        assertEquals(1, result.exitCode(), result::toString);
        String line = result.errors().lines().toList().getLast();
        assertTrue(line.contains("install a JDK 25") && line.contains(reason), line);
        assertEquals("", bash("ls -A cache/keelfs").orThrow());
    }

    @Test
    void oneLineNamesTheMissingPackages() {
        Shell.Result result = bash(HOST + "ensure_packages tar=tar setfattr=attr fio=fio");
        assertEquals(1, result.exitCode());
        assertEquals(
                "bash: this host has no apt: install what Debian calls attr fio\n",
                result.errors());
    }

    @Test
    void aLongStepShowsProgressAndKeepsItsOutputAndExitCode() {
        String script =
                """
                step() { until [ -s progress ]; do sleep 0.1; done; echo failed >&2; return 7; }
                PROGRESS_SECONDS=0.1 with_progress working step 2>progress
                """;
        Shell.Result result = bash(HOST + script);
        assertEquals(7, result.exitCode(), result::toString);
        assertEquals("failed\n", result.output());
        assertTrue(bash("cat progress").orThrow().startsWith("working ("));
    }
}
