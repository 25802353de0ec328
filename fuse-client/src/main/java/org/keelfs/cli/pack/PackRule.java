package org.keelfs.cli.pack;

import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.PatternSyntaxException;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.model.Attributes;
import org.keelfs.model.ErasureCode;

/**
 * The form for the cold files below a directory. Its JSON is stored, and is listed.
 *
 * @param directory a path of {@link PackRuleSet#normalize}
 * @param afterMs a file is cold this long after its ctime
 * @param parity an {@link ErasureCode}
 * @param dedup globs for the names of the files whose equal chunks are stored once
 * @param minSizeBytes a chunk with less data keeps its replicas
 */
public record PackRule(
        String directory,
        long afterMs,
        String parity,
        boolean lz4,
        List<String> dedup,
        long minSizeBytes) {
    public PackRule {
        var _ = ErasureCode.parse(parity);
        dedup = List.copyOf(dedup);
        dedup.forEach(PackRule::matcher);
    }

    private static PathMatcher matcher(String glob) {
        FsException.require(
                !glob.isEmpty() && !glob.contains("/"),
                Errno.EINVAL,
                "--dedup takes a pattern for names, such as '*.iso', not '" + glob + "'");
        try {
            return FileSystems.getDefault().getPathMatcher("glob:" + glob);
        } catch (PatternSyntaxException e) {
            throw new FsException(
                    Errno.EINVAL, "'" + glob + "' is not a pattern: " + e.getDescription(), e);
        }
    }

    public ErasureCode code() {
        return ErasureCode.parse(parity);
    }

    /** Without an age every file is cold, whatever the clocks say. */
    public boolean isCold(Attributes file) {
        return afterMs == 0
                || TimeUnit.NANOSECONDS.toMillis(file.ctimeNs())
                        <= System.currentTimeMillis() - afterMs;
    }

    public PackOptions optionsFor(String path) {
        String name = path.substring(path.lastIndexOf('/') + 1);
        return new PackOptions(
                code(),
                lz4,
                dedup.stream().anyMatch(glob -> matcher(glob).matches(Path.of(name))),
                minSizeBytes);
    }
}
