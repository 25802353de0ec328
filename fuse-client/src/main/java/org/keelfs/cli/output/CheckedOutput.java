package org.keelfs.cli.output;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import org.jspecify.annotations.Nullable;

/**
 * Detects failed writes to a command's standard output. A {@link PrintStream} hides errors such as
 * a full disk, so this stream records the first failure and reports it in the exit code. Guarded by
 * the lock of its PrintStream.
 */
public final class CheckedOutput extends OutputStream {
    /**
     * Java's message for EPIPE. This is not an error, because the reader has all that it needs, as
     * in {@code keelfs ls | head}.
     */
    private static final String READER_LEFT = "Broken pipe";

    private final OutputStream to;
    private @Nullable IOException failure;

    private CheckedOutput(OutputStream to) {
        this.to = to;
    }

    /** A command that writes to standard output, and returns its exit code. */
    public interface Program {
        /** Returns its exit code. */
        int run();
    }

    /** Runs a program whose standard output goes to this stream. Returns its exit code. */
    public static int run(OutputStream to, Program program) {
        var output = new CheckedOutput(to);
        var printed = new PrintStream(new BufferedOutputStream(output), true, System.out.charset());
        System.setOut(printed);
        int code = program.run();
        printed.flush();
        IOException failure = output.failure;
        if (failure == null || READER_LEFT.equals(failure.getMessage())) {
            return code;
        }
        System.err.println("keelfs: cannot write to standard output: " + failure.getMessage());
        return code == ExitCode.OK ? ExitCode.FAILURE : code;
    }

    @Override
    public void write(int one) throws IOException {
        write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
            to.write(bytes, offset, length);
        } catch (IOException e) {
            if (failure == null) {
                failure = e;
            }
            throw e;
        }
    }
}
