package org.keelfs.cli.doctor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.mount.CacheCommand;
import org.keelfs.client.disk.CacheStatus;
import org.keelfs.report.Units;

/** Checks the disk caches of this host's mounts. Stateless. */
final class CacheChecks {
    private CacheChecks() {}

    /**
     * Starts to ask each mount below a directory. A mount without a cache has no result.
     *
     * @param client the configuration that names the password file
     */
    static List<TimedProbe<List<Diagnostic>>> start(Path below, Path client) throws IOException {
        return MountTable.points().stream()
                .filter(point -> point.startsWith(below))
                .map(
                        point ->
                                new TimedProbe<List<Diagnostic>>(
                                        () -> check(point, client), _ -> List.of()))
                .toList();
    }

    private static List<Diagnostic> check(Path point, Path client) throws IOException {
        if (!(CacheCommand.statusAt(point) instanceof CacheStatus cache)) {
            return List.of();
        }
        String check = "cache " + Printable.of(point.toString());
        if (!cache.problem().isEmpty()) {
            return List.of(
                    Diagnostic.warning(
                            check,
                            Printable.of(cache.problem()),
                            "Check cache-dir and its disk; the nodes serve what the cache lacks"));
        }
        String use =
                Printable.of(
                        "%s of %s used in %s"
                                .formatted(
                                        Units.bytes(cache.usedBytes()),
                                        Units.bytes(cache.capacityBytes()),
                                        cache.directory()));
        return List.of(
                isBesideThePassword(Path.of(cache.directory()), client)
                        ? Diagnostic.warning(
                                check,
                                use + ", on the file system of the volume's password",
                                "Move cache-dir to another disk, so that the disk alone does not hold the key to the cache")
                        : Diagnostic.ok(check, use));
    }

    private static boolean isBesideThePassword(Path cache, Path client) throws IOException {
        Path password =
                Path.of(
                        Files.isReadable(client)
                                ? ConfigFiles.setting(client, "password-file")
                                : "");
        return Files.isRegularFile(password)
                && Files.exists(cache)
                && Files.getFileStore(password).equals(Files.getFileStore(cache));
    }
}
