package org.keelfs.it.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs commands with a hard timeout and keeps their output. */
public final class Shell {
    private static final int ERRORS_END_CHARS = 350;

    private Shell() {}

    /**
     * How a command ended.
     *
     * @param command for messages
     * @param exitCode of the process, or {@link #TIMED_OUT}
     * @param output standard output
     * @param errors standard error
     */
    public record Result(String command, int exitCode, String output, String errors) {
        /** Value of the exit code after a timeout. */
        public static final int TIMED_OUT = -1;

        /** Returns standard output. Fails with the whole output when the command failed. */
        public String orThrow() {
            if (exitCode != 0) {
                throw new AssertionError(this);
            }
            return output;
        }

        /** Returns a copy of this result that shows the command under another name in messages. */
        public Result named(String name) {
            return new Result(name, exitCode, output, errors);
        }

        @Override
        public String toString() {
            String how = exitCode == TIMED_OUT ? "timed out" : "ended with " + exitCode;

            // CI shows only the first 450 characters of a failure.
            String end = errors.substring(Math.max(0, errors.length() - ERRORS_END_CHARS)).strip();
            return how
                    + ": "
                    + end
                    + "\n"
                    + command
                    + "\n"
                    + output
                    + (errors.length() > ERRORS_END_CHARS ? errors : "");
        }
    }

    /** Runs a bash script with {@code set -euo pipefail} in effect. */
    public static Result bash(
            Path directory, Map<String, String> environment, String script, Duration timeout) {
        return run(
                directory,
                environment,
                List.of("bash", "-c", "set -euo pipefail\n" + script),
                timeout);
    }

    /**
     * Runs a command. At the timeout it is killed with all its children.
     *
     * @param environment added to this process's own
     */
    public static Result run(
            Path directory,
            Map<String, String> environment,
            List<String> command,
            Duration timeout) {
        String shown = command.getLast().replace("set -euo pipefail\n", "$ ");
        Path output = null;
        Path errors = null;
        try {
            // Files instead of pipes: a process that outlives the command would keep a pipe open
            // for ever.
            output = Files.createTempFile("keelfs-it-", ".out");
            errors = Files.createTempFile("keelfs-it-", ".err");
            var builder =
                    new ProcessBuilder(command)
                            .directory(directory.toFile())
                            .redirectInput(Path.of("/dev/null").toFile())
                            .redirectOutput(output.toFile())
                            .redirectError(errors.toFile());
            builder.environment().putAll(environment);
            Process process = builder.start();
            boolean ended = false;
            try {
                ended = process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
            } finally {
                if (!ended) {
                    process.descendants().forEach(ProcessHandle::destroyForcibly);
                    process.destroyForcibly();
                }
            }
            return new Result(
                    shown,
                    ended ? process.exitValue() : Result.TIMED_OUT,
                    Files.readString(output, StandardCharsets.ISO_8859_1),
                    Files.readString(errors, StandardCharsets.ISO_8859_1));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted: " + shown, e);
        } finally {
            remove(output);
            remove(errors);
        }
    }

    private static void remove(@org.jspecify.annotations.Nullable Path file) {
        if (file != null) {
            try {
                Files.deleteIfExists(file);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
