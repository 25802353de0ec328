package org.keelfs.it.posix;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.keelfs.it.cluster.Shell;

/**
 * Programs that use a mount, in processes of their own: a thread of the test that waits for a file
 * of its own process's mount could not be killed.
 */
public final class MountPrograms {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private MountPrograms() {}

    /** Runs a script of bash in {@code dir} and returns its output. Fails when the script does. */
    public static String bash(Path dir, String script) {
        return Shell.bash(dir, Map.of(), script, TIMEOUT).orThrow();
    }

    /** Runs a command and returns its output. Fails when the command fails or takes a minute. */
    public static String run(String... command) {
        return Shell.run(Path.of("."), Map.of(), List.of(command), TIMEOUT).orThrow();
    }

    /** Starts a command whose output goes to a file. */
    public static Process start(Path output, String... command) throws IOException {
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .redirectInput(Path.of("/dev/null").toFile())
                .start();
    }

    /** A Java process with the class path of this one. */
    public static Process startJava(Path output, Class<?> main, String... arguments)
            throws IOException {
        return startJava(List.of(), output, main, arguments);
    }

    /** A Java process with the class path of this one, started by a wrapper command. */
    public static Process startJava(
            List<String> wrapper, Path output, Class<?> main, String... arguments)
            throws IOException {
        var command = new ArrayList<>(wrapper);
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(
                List.of(
                        "--enable-native-access=ALL-UNNAMED",
                        "--sun-misc-unsafe-memory-access=allow",
                        "-Xmx256m",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        main.getName()));
        command.addAll(List.of(arguments));
        return start(output, command.toArray(String[]::new));
    }

    /** Whether something is mounted on exactly this directory; does not touch it. */
    public static boolean isMounted(Path dir) {
        try {
            return Files.readAllLines(Path.of("/proc/self/mounts"), StandardCharsets.ISO_8859_1)
                    .stream()
                    .anyMatch(line -> line.split(" ")[1].equals(dir.toString()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Takes away what a test left mounted, whatever state it is in, and the directory. */
    public static void clean(Path dir) {
        if (isMounted(dir)) {
            run("umount", "-l", dir.toString());
        }
        run("rmdir", dir.toString());
    }

    static String text(Path file) {
        try {
            return Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
