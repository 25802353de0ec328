package org.keelfs.cli.doctor;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.Setting;
import org.keelfs.fuse.kernel.FuseSupport;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.Units;
import org.keelfs.security.tls.Role;

/** The checks that need no network: FUSE, the kernel and free space. Stateless. */
final class HostChecks {
    /** The settings of a storage node and of a metadata server for their reserves. */
    public record Reserves(
            @Setting(doc = "Of a storage node", value = "256M") int reserveMib,
            @Setting(doc = "Of a metadata server", value = "256M") int storeReserveMib) {}

    /** The space that a server with these settings never uses for new data. */
    static long reserveBytes(Role role, Map<String, String> settings) {
        var own = new HashMap<>(settings);
        own.keySet().removeIf(key -> !key.matches("(store-)?reserve(-mib)?"));
        var reserves = ConfigFile.conclude(Reserves.class, own, Map.of(), "the reserve");
        return (long) (role == Role.NODE ? reserves.reserveMib() : reserves.storeReserveMib())
                << 20;
    }

    private HostChecks() {}

    static Diagnostic fuse() throws IOException {
        try {
            FuseSupport.requireUsable();
            return Diagnostic.ok("fuse", "this user can open /dev/fuse and may mount");
        } catch (MountException e) {
            // These messages have the problem first, and then its remedy.
            String[] parts = String.valueOf(e.getMessage()).split("[.;] ", 2);
            return Diagnostic.failed("fuse", parts[0], parts[parts.length - 1]);
        }
    }

    /** Goes by the version, because the kernel lists its FUSE features only to a new mount. */
    static Diagnostic kernel() {
        if (FuseSupport.kernelRelease().isEmpty()) {
            return Diagnostic.skipped("kernel", "its version is unknown");
        }
        String linux = "Linux " + FuseSupport.kernelRelease();
        if (FuseSupport.isKernelTooOld()) {
            return Diagnostic.failed(
                    "kernel", linux + " is too old for a mount", "Upgrade to Linux 5.4 or later");
        }
        return FuseSupport.lacksNameCache()
                ? Diagnostic.warning(
                        "kernel",
                        linux + " cannot cache the names of a mount, so path lookups are slower",
                        "Upgrade to Linux 6.1 or later")
                : Diagnostic.ok("kernel", linux);
    }

    /** The settings of the host that would harm a mount. */
    static List<Diagnostic> obstacles() {
        return Stream.concat(
                        FuseSupport.inspectionRemedy().stream()
                                .map(
                                        remedy ->
                                                Diagnostic.warning(
                                                        "inspection",
                                                        "a mount could not inspect programs in /proc, so it would cache less and miss RWF_APPEND",
                                                        remedy)),
                        FuseSupport.requestTimeout().stream()
                                .map(
                                        problem ->
                                                Diagnostic.warning(
                                                        "timeout",
                                                        problem,
                                                        "Set it to 0, and mount again")))
                .toList();
    }

    /** Starts to ask each mount below a directory when it stores its changes. */
    static List<TimedProbe<Diagnostic>> syncModes(Path below) throws IOException {
        var probes = new ArrayList<TimedProbe<Diagnostic>>();
        for (Path point :
                MountTable.points().stream().filter(each -> each.startsWith(below)).toList()) {
            String check = "sync " + Printable.of(point.toString());
            probes.add(
                    new TimedProbe<>(
                            () ->
                                    Diagnostic.ok(
                                            check,
                                            Printable.of(
                                                    MountQuestions.ask(
                                                            point, MountInspector.SYNC_MODE))),
                            _ ->
                                    Diagnostic.skipped(
                                            check, "the mount does not tell this user its mode")));
        }
        return probes;
    }

    /**
     * Starts the check of the file system that contains this directory.
     *
     * @param reserveBytes the free space at or below which the owner cannot store anything
     */
    static TimedProbe<Diagnostic> space(String owner, Path directory, long reserveBytes) {
        String check = "space " + owner;
        return probe(check, directory, () -> measure(check, directory, reserveBytes));
    }

    private static TimedProbe<Diagnostic> probe(
            String check, Path directory, Callable<Diagnostic> work) {
        return new TimedProbe<>(
                work,
                failure ->
                        Diagnostic.failed(
                                check,
                                directory + ": " + failure.getMessage(),
                                "Check the disk (dmesg), and the permissions of the directory"));
    }

    /** Starts the check of a directory that is intended for {@code keelfs cluster join --node}. */
    static TimedProbe<Diagnostic> newDisk(Path directory) {
        String check = "space new node";
        return probe(
                check,
                directory,
                () -> {
                    Diagnostic space = measure(check, directory, reserveBytes(Role.NODE, Map.of()));
                    if (space.result() == Diagnostic.Result.FAILED
                            || (Files.isDirectory(directory) && Files.isWritable(directory))) {
                        return space;
                    }
                    return Diagnostic.failed(
                            check,
                            directory + " is not a directory that this user can write",
                            "Name the mount point of the disk, and run this command as root");
                });
    }

    private static Diagnostic measure(String check, Path directory, long reserveBytes)
            throws IOException {
        if (Files.notExists(directory)) {
            return Diagnostic.failed(
                    check, directory + " does not exist", "Mount its disk, or correct the path");
        }
        if (!Files.exists(directory) && !Files.isExecutable(existingAncestor(directory))) {
            return Diagnostic.skipped(check, "this user may not see " + directory);
        }
        FileStore disk = Files.getFileStore(directory);
        long free = disk.getUsableSpace();
        long total = disk.getTotalSpace();
        String detail =
                "%s of %s free in %s".formatted(Units.bytes(free), Units.bytes(total), directory);
        String remedy = "Free space on this file system, or enlarge it";
        if (disk.isReadOnly()) {
            return Diagnostic.failed(
                    check,
                    directory + " is on a read-only file system",
                    "Look for disk errors (dmesg), and mount it read-write");
        }
        if (free <= reserveBytes) {
            return Diagnostic.failed(
                    check, detail + "; the reserve is " + Units.bytes(reserveBytes), remedy);
        }
        return free * 100 < total * ClusterHealth.FREE_MIN
                ? Diagnostic.warning(check, "only " + detail, remedy)
                : Diagnostic.ok(check, detail);
    }

    /** The directory itself, or the one in which it would be created. */
    static Path existingAncestor(Path directory) {
        Path parent = directory.getParent();
        return parent == null || Files.exists(directory) ? directory : existingAncestor(parent);
    }
}
