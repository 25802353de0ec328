package org.keelfs.cli;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.Locale;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.ExitCode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;

/** Prints failures as one clear line on standard error. Stack traces go to the log. */
final class ErrorPrinter {
    private static final Logger LOG = LoggerFactory.getLogger(ErrorPrinter.class);

    private ErrorPrinter() {}

    /** Reports a wrong command line. */
    static int onUsage(ParameterException failure, String[] args) {
        String command = failure.getCommandLine().getCommandSpec().qualifiedName();
        String problem =
                Typos.explain(failure)
                        .orElseGet(() -> firstLine(String.valueOf(failure.getMessage())));
        print(command, problem + " (see " + command + " --help)");
        return ExitCode.USAGE;
    }

    /** Reports a failed command. */
    static int onExecution(Exception failure, CommandLine command, ParseResult parsed) {
        if (isExpected(failure)) {
            LOG.debug("{} failed", command.getCommandName(), failure);
        } else {
            LOG.error("{} failed", command.getCommandName(), failure);
        }
        print(command.getCommandSpec().qualifiedName(), describe(failure));
        return ExitCode.of(failure);
    }

    private static boolean isExpected(Exception failure) {
        boolean ours = failure.getClass().getName().startsWith("org.keelfs.");
        return failure instanceof IOException || (ours && !(failure instanceof InvariantViolation));
    }

    private static String describe(Throwable failure) {
        String message = failure.getMessage();
        if (failure instanceof NoSuchFileException e) {
            return "no such file: " + e.getFile();
        }
        if (failure instanceof AccessDeniedException e) {
            return "permission denied: " + e.getFile();
        }
        if (failure instanceof FileAlreadyExistsException e) {
            return e.getFile() + " exists already";
        }
        if (failure instanceof FileSystemException e && e.getCause() instanceof FsException cause) {
            return e.getFile() + ": " + describe(cause);
        }
        if (failure instanceof FileSystemException e) {
            String reason = e.getReason();
            return e.getFile()
                    + ": "
                    + (reason == null ? kind(e) : reason.toLowerCase(Locale.ROOT));
        }
        if (failure instanceof FsException e && e.errno().name().equals(message)) {
            return words(e.errno());
        }
        if (message == null || message.isBlank()) {
            return kind(failure);
        }
        return failure instanceof RuntimeException e && !isExpected(e)
                ? kind(failure) + ": " + firstLine(message)
                : firstLine(message);
    }

    /** The text for a failure without a message. */
    private static String words(Errno errno) {
        return switch (errno) {
            case EACCES, EPERM -> "permission denied";
            case EISDIR -> "the name is that of a directory";
            case ENAMETOOLONG -> "a name has more than 255 bytes";
            case ENOENT -> "no such file or directory";
            case ENOTDIR -> "a part of the path is not a directory";
            case EDQUOT -> "a quota is exceeded";
            case EROFS -> "you may only read this volume";
            case ENODEV -> "the volume was removed";
            case ENOSPC -> "no space left on the storage nodes";
            case EIO -> "the servers or storage nodes do not respond, or data is damaged";
            default -> errno.name();
        };
    }

    private static String kind(Throwable failure) {
        return failure.getClass().getSimpleName();
    }

    private static String firstLine(String message) {
        return message.lines().map(String::strip).filter(l -> !l.isEmpty()).findFirst().orElse("");
    }

    private static void print(String command, String line) {
        System.err.println(command + ": " + Printable.of(line));
    }
}
