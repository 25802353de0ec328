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
            throw new FsException(
                    Errno.of(Libc.errno()),
                    "%s does not respond: %s".formatted(mountPoint, Libc.error()));
        }
        var text = new byte[(int) bytes];
        answer.bytes().get(0, text);
        return new String(text, StandardCharsets.UTF_8);
    }
}
