package org.keelfs.fuse.kernel;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Queries the process that serves a mount, by reading special extended attributes through the mount
 * itself. Stateless.
 */
public final class MountQuestions {
    /** XATTR_SIZE_MAX of Linux. */
    private static final int ANSWER_BYTES_MAX = 64 * 1024;

    private MountQuestions() {}

    /**
     * Reads an extended attribute of a mounted directory.
     *
     * @param question the attribute's name, such as {@link
     *     org.keelfs.client.activity.MountInspector#WAITS}
     * @throws FsException if the directory does not provide it
     */
    public static String ask(Path mountPoint, String question) {
        var answer = new NativeBuffer(ANSWER_BYTES_MAX);
        long bytes =
                Libc.CALLS.getxattr(
                        mountPoint.toString(),
                        question,
                        answer.address(0, ANSWER_BYTES_MAX),
                        ANSWER_BYTES_MAX);
        if (bytes < 0) {
            Errno errno = Errno.of(Libc.errno());
            String why =
                    errno == Errno.ENODATA || errno == Errno.EOPNOTSUPP
                            ? "it uses the adapter jnr, or it is a bind mount of a subdirectory; name the original mount point instead"
                            : Libc.error();
            throw new FsException(errno, "%s does not respond: %s".formatted(mountPoint, why));
        }
        var text = new byte[(int) bytes];
        answer.bytes().get(0, text);
        return new String(text, StandardCharsets.UTF_8);
    }
}
