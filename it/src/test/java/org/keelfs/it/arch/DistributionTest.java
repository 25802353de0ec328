package org.keelfs.it.arch;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The jars that Keelfs ships. */
final class DistributionTest {
    /** A new version of netty-all may bring a new protocol. Exclude it in common/pom.xml. */
    @Test
    void nettyComesWithoutUnusedProtocols() throws IOException {
        Path lib = Path.of(System.getProperty("keelfs.root"), "target/dist/lib");
        try (Stream<Path> jars = Files.list(lib)) {
            assertEquals(
                    List.of(
                            "all",
                            "buffer",
                            "codec-base",
                            "codec-classes-quic",
                            "codec-compression",
                            "codec-http",
                            "codec-http2",
                            "codec-native-quic",
                            "common",
                            "handler",
                            "resolver",
                            "tcnative-boringssl-static",
                            "tcnative-classes",
                            "transport",
                            "transport-classes-epoll",
                            "transport-native-epoll",
                            "transport-native-unix-common"),
                    jars.map(jar -> jar.getFileName().toString())
                            .filter(name -> name.startsWith("netty-"))
                            .map(name -> name.replaceFirst("netty-(.*?)-[0-9].*", "$1"))
                            .distinct()
                            .sorted()
                            .toList());
        }
    }
}
