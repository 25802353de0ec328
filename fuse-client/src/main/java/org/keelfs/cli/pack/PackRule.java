package org.keelfs.cli.pack;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.PatternSyntaxException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.model.Attributes;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;

/**
 * A rule that says when and how the files below a directory are converted to erasure-coded chunks
 * (packs). Its JSON form is both stored and shown in listings.
 *
 * @param directory a path as returned by {@link PackRuleSet#normalize}
 * @param afterMs how long after its ctime a file becomes cold, and so eligible for packing
 * @param parity an {@link ErasureCode}
 * @param dedup globs that select, by name, the files whose identical chunks are stored only once
 * @param minSizeBytes a chunk with less data than this keeps its replicas
 * @param diskClass for the fragments; null for the class of the volume, and then left out of the
 *     JSON
 */
public record PackRule(
        String directory,
        long afterMs,
        String parity,
        boolean lz4,
        List<String> dedup,
        long minSizeBytes,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String diskClass) {
    public PackRule {
        var _ = ErasureCode.parse(parity);
        var _ = DiskClass.parse(Objects.requireNonNullElse(diskClass, ""));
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

    public DiskClass wantedClass() {
        return diskClass == null ? DiskClass.NONE : DiskClass.parse(diskClass);
    }

    public ErasureCode code() {
        return ErasureCode.parse(parity);
    }

    /**
     * Returns whether a file is old enough to be packed. If the rule has no minimum age, every file
     * is, regardless of the clocks.
     */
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
                minSizeBytes,
                wantedClass());
    }
}
