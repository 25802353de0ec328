package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.SystemdServices;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.mount.UnsavedFiles;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.fuse.kernel.MountPoint;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code keelfs down}. */
@Command(
        name = "down",
        hidden = true,
        description = {
            "In a checkout, run this command as scripts/down.",
            "Saves everything, unmounts, and stops the processes of scripts/up. Returns within a minute, whatever"
                    + " is dead.",
            "Ends with 3, and the names of the files, when data could not be saved within 30 s without progress."
                    + " The next scripts/up stores that data."
        })
public final class DownCommand implements Callable<Integer> {
    /** Mounts give up after 30 s without progress. Mounts that hang longer are killed. */
    private static final long MOUNT_S = 45;

    /** How long the storage nodes get to exit before the metadata server is stopped. */
    private static final long NODES_FIRST_S = 4;

    private static final long SERVER_S = 8;

    /**
     * Timeout in an AOT training run, where each JVM writes its recording when it exits. On a busy
     * host that takes much longer than a normal exit.
     */
    private static final long TRAINED_S = 80;

    private static final int FILES_NAMED_MAX = 20;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            defaultValue = "run",
            description = "What scripts/up was given; default: ./run.")
    Path directory = Path.of("run");

    @Option(
            names = "--purge",
            description = "Afterwards remove all that up made there: data, keys, logs.")
    boolean purge;

    private int code = ExitCode.OK;

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (!Files.isDirectory(directory.resolve("conf"))) {
            throw new CliException(ExitCode.FAILURE, directory + " was not made by scripts/up");
        }
        var cluster = new LocalCluster(directory.toRealPath(), 0);
        if (Files.exists(cluster.paths().coord())) {
            // These servers have no pid files, so a purge would remove their stores while they run.
            throw new CliException(
                    ExitCode.FAILURE,
                    directory + " belongs to `keelfs node` and `coord`: stop them with Ctrl-C");
        }
        try (var _ = cluster.lock()) {

            stop(cluster, new LocalProcesses(cluster, Map.of()));
            if (purge) {
                purge(cluster.directory());
            }
        }
        return code;
    }

    /**
     * Stops the processes in order. Mounts go first, because they need the servers to save their
     * data. Storage nodes are next, because their last heartbeat tells the metadata server where
     * their logs end.
     */
    private void stop(LocalCluster cluster, LocalProcesses processes)
            throws IOException, InterruptedException {
        boolean trained = System.getenv("KEELFS_AOT_TRAIN") != null;
        List<String> mounts = cluster.files().names("mount");
        for (String name : processes.end(mounts, trained ? TRAINED_S : MOUNT_S)) {
            tell(
                    ExitCode.UNSAVED,
                    "%s hung and was ended; what it had not saved is lost (log: %s)"
                            .formatted(name, processes.log(name)));
        }
        for (String name : mounts) {
            takeAway(cluster, name);
        }
        List<String> servers = new ArrayList<>(cluster.files().names("node"));
        var _ = processes.askToEnd(servers, NODES_FIRST_S);
        servers.addAll(cluster.files().names("metadata"));
        for (String name : processes.end(servers, trained ? TRAINED_S : SERVER_S)) {
            tell(
                    ExitCode.OK,
                    name + " hung and was ended; all that it had acknowledged is on its disk");
        }
        for (String name : servers) {
            Files.deleteIfExists(cluster.pid(name + ".pid"));
        }
        remove(cluster.directory(), List.of("tmp"));
    }

    /**
     * Prints a problem, and keeps the highest exit code. Unsaved data has the highest, because it
     * is the most important failure.
     */
    private void tell(int code, String line) {
        System.err.println("down: " + line);
        this.code = Math.max(this.code, code);
    }

    private void takeAway(LocalCluster cluster, String name) throws IOException {
        Path point = cluster.pid(name + ".dir");
        if (Files.exists(point)) {
            try {
                MountPoint.removeDead(Path.of(Files.readString(point)));
            } catch (MountException e) {
                tell(ExitCode.FAILURE, name + ": " + e.getMessage());
            }
        }
        Path stateDir = cluster.paths().data().resolve(name);
        if (UnsavedFiles.read(stateDir).orElse(null) instanceof UnsavedFiles unsaved) {
            var files = unsaved.names().stream().limit(FILES_NAMED_MAX).toList();
            String outcome = purge ? "--purge deletes the changes" : unsaved.outcome(stateDir);
            tell(
                    ExitCode.UNSAVED,
                    "%s could not save: %s; %s".formatted(name, String.join(" ", files), outcome));
            UnsavedFiles.delete(stateDir);
        }
        Files.deleteIfExists(cluster.pid(name + ".pid"));
        Files.deleteIfExists(point);
    }

    private static void remove(Path dir, List<String> names)
            throws IOException, InterruptedException {
        var line = new ArrayList<>(List.of("rm", "-rf", "--one-file-system", "--"));
        names.forEach(name -> line.add(dir.resolve(name).toString()));
        var _ = SystemdServices.command(line.toArray(String[]::new));
    }

    /** Removes the files that {@code up} made. Other files stay. */
    private static void purge(Path dir) throws IOException, InterruptedException {
        if (MountTable.isMountedBelow(dir)) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "something is still mounted under " + dir + ": nothing removed");
        }
        remove(dir, LocalCluster.DIRECTORIES);
        remove(dir, List.of(".lock"));
        try (var points = Files.newDirectoryStream(dir, DownCommand::isMountPoint)) {
            for (Path point : points) {
                removeIfEmpty(point);
            }
        }
        removeIfEmpty(dir);
    }

    /** A file such as mnt1.tar is not ours. */
    private static boolean isMountPoint(Path path) {
        return path.getFileName().toString().matches("mnt[0-9]*")
                && Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS);
    }

    private static void removeIfEmpty(Path dir) throws IOException, InterruptedException {
        var _ = SystemdServices.command("rmdir", "--ignore-fail-on-non-empty", dir.toString());
    }
}
