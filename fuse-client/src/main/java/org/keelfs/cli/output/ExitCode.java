package org.keelfs.cli.output;

import java.net.BindException;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.config.ConfigException;
import org.keelfs.rpc.RpcException;

/** Exit codes of the command line. docs/operations/command-line.md lists them too. */
public final class ExitCode {
    public static final int OK = 0;

    /** All failures without a code of their own. */
    public static final int FAILURE = 1;

    /** Wrong command line or configuration. */
    public static final int USAGE = 2;

    /** The servers lack some changes. The message says whether they are kept or lost. */
    public static final int UNSAVED = 3;

    /** A file, directory or volume that does not exist. */
    public static final int NOT_FOUND = 4;

    /** Wrong password, wrong certificate, no permission. */
    public static final int REFUSED = 5;

    /** A port, mount point, store or name is in use. */
    public static final int IN_USE = 6;

    /** The servers are unreachable or busy. A later attempt may succeed. */
    public static final int UNREACHABLE = 7;

    /** The cluster responds but has a problem, or a check has found errors. */
    public static final int UNHEALTHY = 8;

    private ExitCode() {}

    /**
     * Returns the exit code for a failure, taken from the first exception in its cause chain that
     * has a specific code.
     */
    public static int of(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            int code = ofOne(cause);
            if (code != FAILURE) {
                return code;
            }
        }
        return FAILURE;
    }

    private static int ofOne(Throwable failure) {
        return switch (failure) {
            case CliException e -> e.code();
            case ConfigException _ -> USAGE;
            case NoSuchFileException _ -> NOT_FOUND;
            case AccessDeniedException _ -> REFUSED;
            case FileAlreadyExistsException _ -> IN_USE;
            case BindException _ -> IN_USE;
            case OverlappingFileLockException _ -> IN_USE;
            case RpcException e ->
                    switch (e.status()) {
                        case REFUSED -> REFUSED;
                        case UNREACHABLE, DEADLINE, NOT_LEADER, BUSY, CANCELLED -> UNREACHABLE;
                        default -> FAILURE;
                    };
            case FsException e -> ofErrno(e.errno());
            case TransferException e -> ofErrno(e.errno());
            default -> FAILURE;
        };
    }

    private static int ofErrno(Errno errno) {
        return switch (errno) {
            case EINVAL, EISDIR, ENAMETOOLONG, ENOTDIR -> USAGE;
            case ENOENT -> NOT_FOUND;
            case EACCES, EPERM, EROFS, EKEYREJECTED -> REFUSED;
            case EBUSY, EEXIST -> IN_USE;
            case ETIMEDOUT -> UNREACHABLE;
            default -> FAILURE;
        };
    }
}
