package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import picocli.CommandLine.Option;

/**
 * The cluster directory that {@code keelfs node} and {@code keelfs coord} share. Whichever of them
 * runs first creates the common files.
 */
final class SharedDirectory {
    /** Name of the metadata server. */
    static final String SERVER = "metadata1";

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description =
                    "Directory of the cluster, the same for node, coord, put and get; default: ./run in a checkout.")
    @Nullable Path dir;

    /** Adds the files of one server, while no other command changes the directory. */
    interface OwnFiles {
        /** Returns the configuration of the server. */
        Path make(LocalCluster cluster) throws IOException;
    }

    /** The cluster of this directory. Refuses a cluster that another command has made. */
    LocalCluster open() throws IOException {
        Path run = Path.of("run");
        if (dir == null && !InstallPaths.of(null).equals(InstallPaths.of(run))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "give --dir DIR, also to put and get; /etc/keelfs is for `keelfs cluster create`");
        }
        var cluster = LocalCluster.at(dir == null ? run : dir, 0);
        if (!cluster.files().all().isEmpty() && !Files.exists(cluster.paths().coord())) {
            throw new CliException(
                    ExitCode.IN_USE,
                    cluster.directory() + " has another cluster: give another directory as --dir");
        }
        return cluster;
    }

    /** Makes the files that are missing, and returns the configuration of the caller's server. */
    static Path prepare(LocalCluster cluster, OwnFiles own)
            throws IOException, InterruptedException {
        try (var _ = cluster.lock()) {
            cluster.requireNoFilesOfOthers();
            cluster.makeDirectories();
            if (!Files.exists(cluster.paths().coord())) {
                remember(cluster, 0);
            }
            cluster.makeCertificates(List.of(SERVER), List.of());
            cluster.configure(List.of(SERVER), new LocalCluster.Size(0, 0, 0), 1);
            return own.make(cluster);
        }
    }

    /**
     * Saves the {@code --replication} of {@code coord} for its next start.
     *
     * @param replicas the number of replicas, or 0 if it has not been chosen yet
     */
    static void remember(LocalCluster cluster, int replicas) throws IOException {
        String text = "# What `keelfs coord` was asked for.\nreplication: " + replicas + "\n";
        AtomicFile.write(
                cluster.paths().coord(), text.getBytes(StandardCharsets.UTF_8), "rw-r--r--");
    }
}
