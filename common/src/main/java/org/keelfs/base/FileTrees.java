package org.keelfs.base;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Stream;

/** Operations on a file or on a directory with all its content. No symbolic link is followed. */
public final class FileTrees {
    private FileTrees() {}

    /**
     * Returns all paths of the tree, each directory before its content. The list is empty if the
     * tree does not exist.
     */
    public static List<Path> list(Path top) throws IOException {
        if (!Files.exists(top, LinkOption.NOFOLLOW_LINKS)) {
            return List.of();
        }
        try (Stream<Path> all = Files.walk(top)) {
            return all.sorted().toList();
        }
    }

    /** Deletes the tree, if it exists. */
    public static void delete(Path top) throws IOException {
        for (Path path : list(top).reversed()) {
            Files.deleteIfExists(path);
        }
    }

    /** Makes the content of one file, or the entries of one directory, durable. */
    public static void sync(Path path) throws IOException {
        try (var channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }
}
