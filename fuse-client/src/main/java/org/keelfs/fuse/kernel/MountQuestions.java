package org.keelfs.fuse.kernel;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Queries the process that serves a mount, by reading special extended attributes through the mount
 * itself. Stateless.
 */
public final class MountQuestions {
    /** XATTR_SIZE_MAX of Linux. */
    private static final int ANSWER_BYTES_MAX = 64 * 1024;

    private static final int SHORT_BYTES_MAX = 2048;

    private MountQuestions() {}

    /**
     * Reads an extended attribute of a mounted directory.
     *
     * @param question the attribute's name, such as {@link
     *     org.keelfs.client.activity.MountInspector#WAITS}
     * @throws FsException if the directory does not provide it
     */
    public static String ask(Path mountPoint, String question) {
        try {
            return new String(read(mountPoint, question, ANSWER_BYTES_MAX), StandardCharsets.UTF_8);
        } catch (FsException e) {
            String why =
                    e.errno() == Errno.ENODATA || e.errno() == Errno.EOPNOTSUPP
                            ? "it uses the adapter jnr, or it is a bind mount of a subdirectory; name the original mount point instead"
                            : e.getMessage();
            throw new FsException(e.errno(), "%s does not respond: %s".formatted(mountPoint, why));
        }
    }

    /**
     * Like {@link #ask}, for any file and a short answer.
     *
     * @throws FsException with the errno of getxattr(2), and its text as the message
     */
    public static byte[] askAbout(Path file, String question) {
        return read(file, question, SHORT_BYTES_MAX);
    }

    private static byte[] read(Path file, String question, int bytesMax) {
        var answer = new byte[bytesMax];
        long bytes = Libc.CALLS.getxattr(bytesOf(file), question, answer, answer.length);
        if (bytes < 0) {
            throw new FsException(Errno.of(Libc.errno()), Libc.error());
        }
        return Arrays.copyOf(answer, (int) bytes);
    }

    /**
     * The path as C needs it. Its text would lose names that are not UTF-8, but its URI does not.
     */
    private static byte[] bytesOf(Path path) {
        String text = path.toString();
        return text.indexOf('\uFFFD') < 0
                ? (text + "\0").getBytes(StandardCharsets.UTF_8)
                : URLDecoder.decode(
                                path.toUri().getRawPath().replace("+", "%2B") + "%00",
                                StandardCharsets.ISO_8859_1)
                        .getBytes(StandardCharsets.ISO_8859_1);
    }
}
