package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.model.DiskClass;
import picocli.CommandLine.ITypeConverter;

/**
 * The value of {@code --node}: a directory, and perhaps a disk class after a colon.
 *
 * @param given the class after the colon, or null
 */
record NodeDisk(Path directory, @Nullable DiskClass given) {
    /** Parses the option. A directory whose own name has a colon is taken as it is. */
    static final class Converter implements ITypeConverter<NodeDisk> {
        @Override
        public NodeDisk convert(String text) {
            int colon = text.lastIndexOf(':');
            Path whole = Path.of(text);
            Path before = Path.of(text.substring(0, Math.max(0, colon)));
            return colon <= 0 || Files.isDirectory(whole) || !Files.isDirectory(before)
                    ? new NodeDisk(whole, null)
                    : new NodeDisk(
                            before,
                            new UnitOptions.ClassConverter().convert(text.substring(colon + 1)));
        }
    }

    /** The given class, or else the one that the kernel reports. */
    DiskClass diskClass() {
        if (given != null) {
            return given;
        }
        try {
            long device = (Long) Files.getAttribute(directory, "unix:dev");
            // The encoding is that of makedev(3).
            Path block =
                    Path.of(
                                    "/sys/dev/block",
                                    ((device >>> 8) & 0xfff)
                                            + ":"
                                            + ((device & 0xff) | ((device >>> 12) & 0xfff00)))
                            .toRealPath();
            Path disk = Files.exists(block.resolve("partition")) ? block.resolveSibling("") : block;
            return Files.readString(disk.resolve("queue/rotational")).strip().equals("0")
                    ? DiskClass.SSD
                    : DiskClass.HDD;
        } catch (IOException _) {
            return DiskClass.NONE; // ZFS, Btrfs and overlays have no block device of their own.
        }
    }

    /** Tells the user about a new node. */
    void announce(String node) {
        System.err.printf("the node of %s is %s%n", directory, node);
        System.err.printf(
                "%s has class %s%s%n",
                node,
                diskClass(),
                given == null ? " according to the kernel; `keelfs node set` changes that" : "");
    }

    /** Warns that the class is not applied, because the directory has a node already. */
    void onKnown() {
        if (given != null) {
            System.err.printf(
                    "the node of %s keeps its class; `keelfs node set` changes that%n", directory);
        }
    }
}
