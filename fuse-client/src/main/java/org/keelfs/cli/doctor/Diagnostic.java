package org.keelfs.cli.doctor;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The outcome of one check: a line of the output, or an object of the JSON output.
 *
 * @param check what was checked, for example {@code clock} or {@code node node1}
 * @param detail what was found
 * @param remedy what to do about it; never null for a warning or a failure
 */
record Diagnostic(Result result, String check, String detail, @Nullable String remedy) {
    /** Only {@link #FAILED} changes the exit code. */
    enum Result {
        OK,
        WARNING,
        FAILED,
        SKIPPED;

        @JsonValue
        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    static Diagnostic ok(String check, String detail) {
        return new Diagnostic(Result.OK, check, detail, null);
    }

    static Diagnostic warning(String check, String detail, String remedy) {
        return new Diagnostic(Result.WARNING, check, detail, remedy);
    }

    static Diagnostic failed(String check, String detail, String remedy) {
        return new Diagnostic(Result.FAILED, check, detail, remedy);
    }

    static Diagnostic skipped(String check, String reason) {
        return new Diagnostic(Result.SKIPPED, check, reason, null);
    }

    /** Turns a failure into a warning, because this host can work in spite of it. */
    Diagnostic tolerated(String because) {
        return result == Result.FAILED
                ? new Diagnostic(Result.WARNING, check, detail + " (" + because + ")", remedy)
                : this;
    }
}
