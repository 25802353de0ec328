package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.MountWatch;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.mount.UnsavedFiles;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.fuse.kernel.MountQuestions;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs umount}. */
@Command(
        name = "umount",
        footer = "%nExample: keelfs umount /mnt/keelfs",
        description = {
            "Unmounts, and waits until all changes are flushed. Fails if the mount is in use.",
            "After 30 s without progress it lists the unflushed files, and exits with code 3.",
            "Their changes are then kept on this host, and the next mount stores them.",
            "A container keeps its copy of the mount, and the directory can be mounted again.",
            "A mount whose process has died is removed."
        })
public final class UmountCommand implements Callable<Integer> {
    /**
     * How long to wait for the mount's process. This is longer than the mount's own timeout, which
     * is 30 s without progress.
     */
    private static final long END_TIMEOUT_S = 55;

    /**
     * Timeout of the unmount command, which can be slow because the kernel first sends dirty pages
     * to the mount's process.
     */
    private static final long COMMAND_TIMEOUT_S = 60;

    /**
     * The process of a mount that has no copy in another namespace closes /dev/fuse within this
     * time.
     */
    private static final long DISCONNECT_S = 5;

    private static final int START_POLLS = 100;

    @Parameters(paramLabel = "DIR", description = "Mount point.")
    Path directory = Path.of("");

    @Option(
            names = {"-f", "--force"},
            description =
                    "Unmount even if applications use the mount. Their calls fail,"
                            + " including blocked ones.")
    boolean force;

    @Override
    public Integer call() throws IOException, InterruptedException {
        Path mountPoint = MountTable.pointAt(directory);
        MountPoint.Mounted mounted = MountPoint.mountedOn(mountPoint);
        if (mounted == null || !mounted.type().startsWith("fuse")) {
            throw new CliException(
                    ExitCode.NOT_FOUND, "nothing of Keelfs is mounted at " + directory);
        }
        if (MountTable.hasZombie(mountPoint)) {
            MountPoint.abort(mountPoint);
        }
        Optional<ProcessHandle> process = MountTable.processOf(mountPoint);
        if (process.isEmpty()) {
            unmount(mountPoint, true);
            return ExitCode.OK;
        }
        Optional<Path> stateDir = MountTable.stateDirOf(process.get());
        MountWatch.onWaitUntilExit(mountPoint);
        if (!force) {
            String device = mounted.device();
            var holders = new ArrayList<>(MountTable.holdersOf(device));
            unmount(mountPoint, false);
            // Keep only mounts that existed before, because another file system may reuse the
            // device number at once.
            holders.retainAll(MountTable.holdersOf(device));
            if (!holders.isEmpty()) {
                leaveTo(holders, process.get());
                return ExitCode.OK;
            }
            if (hasHiddenHolder(mounted, process.get())) {
                System.err.println(
                        "waiting for a mount namespace that still has the mount (see lsns -t mnt); "
                                + directory
                                + " can be mounted again");
            }
        } else if (!process.get().destroy()) {
            throw new CliException(
                    ExitCode.REFUSED, "the mount at " + directory + " belongs to another user");
        }
        // A process that takes over after a crash may still be starting.
        for (int i = 0; i < START_POLLS && stateDir.isEmpty() && process.get().isAlive(); i++) {
            Poll.pause(Poll.INTERVAL);
            stateDir = MountTable.stateDirOf(process.get());
        }
        awaitEnd(process.get());
        if (mounted.equals(MountPoint.mountedOn(mountPoint)) && MountPoint.isDead(mountPoint)) {
            unmount(mountPoint, true); // It was stopped just after a crash.
        }
        if (stateDir.isPresent()
                && UnsavedFiles.read(stateDir.get()).orElse(null) instanceof UnsavedFiles unsaved) {
            unsaved.names().forEach(file -> System.err.println("not saved: " + Printable.of(file)));
            throw new CliException(
                    ExitCode.UNSAVED,
                    "could not save %s; %s"
                            .formatted(
                                    Plural.of(unsaved.names().size(), "file"),
                                    unsaved.outcome(stateDir.get())));
        }
        return ExitCode.OK;
    }

    /**
     * Reports the processes that still have a copy of the mount. The mount's process will not exit
     * while they do, so it is asked to sync everything instead.
     */
    private void leaveTo(List<MountTable.Holder> holders, ProcessHandle server) {
        for (MountTable.Holder each : holders) {
            System.err.println(
                    Printable.of(
                            "process %d (%s) still has the mount at %s"
                                    .formatted(
                                            each.pid(),
                                            Processes.program((int) each.pid()),
                                            each.point())));
        }
        System.err.printf(
                "process %d serves it until the last copy is gone; %s can be mounted again%n",
                server.pid(), directory);
        if (!CompletableFuture.supplyAsync(
                        () ->
                                holders.stream()
                                        .filter(each -> answers(each, MountInspector.CLUSTER))
                                        .findFirst()
                                        .or(() -> holders.stream().findFirst())
                                        .filter(each -> answers(each, MountInspector.SYNC))
                                        .isPresent(),
                        task -> Thread.ofPlatform().daemon().start(task))
                .completeOnTimeout(false, END_TIMEOUT_S, TimeUnit.SECONDS)
                .join()) {
            throw new CliException(
                    ExitCode.UNSAVED,
                    "unmounted, but process "
                            + server.pid()
                            + " has not confirmed that everything is saved");
        }
    }

    /**
     * Returns whether the query succeeds through this copy of the mount. It also fails if another
     * file system is mounted over the copy.
     */
    private static boolean answers(MountTable.Holder holder, String question) {
        try {
            var _ = MountQuestions.ask(holder.path(), question);
            return true;
        } catch (FsException _) {
            return false;
        }
    }

    /**
     * Returns whether the mount is still in use somewhere that the process list does not reveal,
     * for example by a process in a chroot or by a namespace without processes.
     */
    private static boolean hasHiddenHolder(MountPoint.Mounted mounted, ProcessHandle server) {
        if (MountPoint.exists(mounted)) {
            server.onExit().completeOnTimeout(server, DISCONNECT_S, TimeUnit.SECONDS).join();
        }
        return MountPoint.exists(mounted) && MountTable.isConnected(server);
    }

    /** Waits for the mount's process, which saves everything and exits once it is unmounted. */
    private void awaitEnd(ProcessHandle process) throws InterruptedException {
        try {
            process.onExit().get(END_TIMEOUT_S, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException _) {
            throw new CliException(
                    ExitCode.UNSAVED,
                    "%s is unmounted, but its changes may not be saved yet: process %d continues with that in the background, and its log has the outcome"
                            .formatted(directory, process.pid()));
        }
    }

    /**
     * @param dead whether the mount's process is gone, in which case applications that still use
     *     the mount do not prevent the unmount
     */
    private void unmount(Path mountPoint, boolean dead) throws IOException, InterruptedException {
        if (MountPoint.isTrigger(mountPoint)) {
            return; // The mount has already expired.
        }
        boolean root = Files.getOwner(Path.of("/proc/self")).getName().equals("root");
        List<String> command =
                new ArrayList<>(
                        root
                                ? List.of("umount", "--internal-only", "--no-canonicalize")
                                : List.of("fusermount3", "-u"));
        if (dead) {
            command.add(root ? "-l" : "-z");
        }
        command.addAll(List.of("--", mountPoint.toString()));
        MountPoint.Mounted mounted = MountPoint.mountedOn(mountPoint);
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        long deadlineNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(COMMAND_TIMEOUT_S);
        while (!process.waitFor(Poll.INTERVAL)) {
            // For the type fuseblk, umount(2) would now wait through an outage.
            if (!Objects.equals(mounted, MountPoint.mountedOn(mountPoint))) {
                process.destroyForcibly();
                return;
            }
            if (System.nanoTime() - deadlineNs > 0) {
                process.destroyForcibly();
                throw new CliException(
                        ExitCode.FAILURE, "no end after " + COMMAND_TIMEOUT_S + " s: " + command);
            }
        }
        if (process.exitValue() != 0) {
            String said =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            throw said.contains("busy")
                    ? new CliException(ExitCode.IN_USE, whyInUse(mountPoint))
                    : new CliException(ExitCode.FAILURE, "could not unmount: " + said.strip());
        }
    }

    private String whyInUse(Path mountPoint) throws IOException {
        return NfsServer.isExported(mountPoint)
                ? directory
                        + " is in use, and is exported over NFS; see keelfs nfs list, and end the export with keelfs nfs remove"
                : directory + " is in use; fuser -vm " + directory + " names the programs";
    }
}
