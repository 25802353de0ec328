package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A directory that {@link DirectoryBench} or {@link SharingBench} measures.
 *
 * @param label the name of the column
 * @param mounts the path of the directory in each mount
 * @param pids the directory with the pid files of the file system's daemons
 */
record BenchTarget(String label, List<Path> mounts, Optional<Path> pids) {
    /** Makes a new directory in the file system that {@code DIR[,SAME[,PIDS]]} describes. */
    static BenchTarget create(String label, String description) throws IOException {
        List<Path> paths = Stream.of(description.split(",", 3)).map(Path::of).toList();
        Path here = Files.createTempDirectory(paths.getFirst(), "bench-");
        Path there = paths.get(paths.size() > 1 ? 1 : 0).resolve(here.getFileName());
        return new BenchTarget(label, List.of(here, there), paths.stream().skip(2).findFirst());
    }

    /** A new directory below this one. */
    BenchTarget newDirectory() {
        try {
            Path name = Files.createTempDirectory(here(), "round-").getFileName();
            return new BenchTarget(
                    label, mounts.stream().map(top -> top.resolve(name)).toList(), pids);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The directory in the first mount. */
    Path here() {
        return mounts.getFirst();
    }

    /** The same directory in another mount, or {@link #here} if there is only one mount. */
    Path there() {
        return mounts.getLast();
    }

    /** The process ids of the cluster whose names match a glob, such as "node*". */
    List<Long> processes(String glob) throws IOException {
        var ids = new ArrayList<Long>();
        try (var files = Files.newDirectoryStream(pids.orElseThrow(), glob + ".pid")) {
            for (Path file : files) {
                ids.add(Long.parseLong(Files.readString(file).strip()));
            }
        }
        return ids;
    }
}
