package org.keelfs.cli.mount;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.google.errorprone.annotations.FormatMethod;
import com.google.errorprone.annotations.FormatString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.mount.CacheWalk.Totals;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Progress;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.client.disk.CacheRequest.Verb;
import org.keelfs.client.disk.CacheStatus;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs cache}. */
@Command(
        name = "cache",
        footer = "%nExample: keelfs cache warm /mnt/keelfs/images",
        description = {
            "Fills, shows and empties a mount's cache on the local disk.",
            "A mount has such a cache if it is mounted with -o cache-dir=DIR."
        },
        subcommands = {CacheCommand.Warm.class, CacheCommand.Show.class, CacheCommand.Drop.class})
public final class CacheCommand {
    /** The state of a mount's cache, or null if it has none, or does not tell this user. */
    public static @Nullable CacheStatus statusAt(Path mountPoint) throws IOException {
        try {
            return CacheWalk.statusOf(mountPoint);
        } catch (FsException _) {
            return null;
        }
    }

    private static String share(Totals totals) {
        return "%s of %s (%d %%) in %s"
                .formatted(
                        Units.bytes(totals.cachedBytes()),
                        Units.bytes(totals.dataBytes()),
                        totals.dataBytes() == 0
                                ? 100
                                : totals.cachedBytes() * 100 / totals.dataBytes(),
                        Plural.of(totals.files(), "file"));
    }

    private static Totals run(CacheWalk walk, Verb verb, String doing, long bytes, long rate)
            throws IOException {
        try (var progress = new Progress(doing, bytes)) {
            return walk.run(verb, progress, rate);
        }
    }

    private static int exitCode(Totals totals) {
        if (totals.failed() > 0) {
            throw new CliException(
                    ExitCode.FAILURE, Plural.of(totals.failed(), "path") + " could not be read");
        }
        return ExitCode.OK;
    }

    @Command(
            name = "warm",
            footer = "%nExample: keelfs cache warm --pin --rate 200M /mnt/keelfs/images",
            description = {
                "Fetches files into the cache, with your permissions.",
                "It fetches nothing if they do not fit. After an interruption, run it again: it skips what is cached."
            })
    static final class Warm implements Callable<Integer> {
        @Parameters(
                paramLabel = "PATH",
                arity = "1..*",
                description = "Files and directories on one mount.")
        List<Path> paths = new ArrayList<>();

        @Option(
                names = "--pin",
                description =
                        "Keep the files until `cache drop`. For root and the owner of the mount.")
        boolean pins;

        @Option(
                names = "--rate",
                paramLabel = "SIZE",
                converter = UnitOptions.Rate.class,
                description = "Bytes per second at most, such as 200M.")
        long rate;

        @Override
        public Integer call() throws IOException {
            var walk = new CacheWalk(paths);
            CacheStatus before = walk.status();
            CacheWalk.Extent extent = walk.extent();
            requireRoom(walk, before, extent);
            Totals totals = run(walk, pins ? Verb.PIN : Verb.WARM, "warming", extent.bytes(), rate);
            if (walk.status().evictedBytes() != before.evictedBytes() && totals.failed() == 0) {
                totals = run(walk, Verb.STATUS, "checking", extent.bytes(), 0);
            }
            System.out.println((pins ? "pinned " : "cached ") + share(totals));
            if (exitCode(totals) == ExitCode.OK && totals.cachedBytes() < totals.dataBytes()) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "the rest is being written, or was evicted in the meantime; run the command again");
            }
            return ExitCode.OK;
        }

        private void requireRoom(CacheWalk walk, CacheStatus cache, CacheWalk.Extent extent)
                throws IOException {
            long room =
                    cache.capacityBytes() / 100 * (pins ? CacheStatus.PINNED_PERCENT_MAX : 100)
                            - cache.pinnedBytes();
            if (extent.space() <= room) {
                return;
            }
            if (cache.capacityBytes() == 0) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "the disk cache of %s: %s".formatted(walk.mountPoint(), cache.problem()));
            }
            // Holes need no room, and neither does what is pinned already.
            Totals now = run(walk, Verb.STATUS, "counting", extent.bytes(), 0);
            long needed =
                    (long)
                            ((double) (now.dataBytes() - now.pinnedBytes())
                                    / extent.bytes()
                                    * extent.space());
            if (needed > Math.max(0, room)) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "the files need %s, but the cache has room for %s%s; raise cache-size, or name fewer files"
                                .formatted(
                                        Units.bytes(needed),
                                        Units.bytes(Math.max(0, room)),
                                        pins
                                                ? " of pinned files"
                                                : cache.pinnedBytes() > 0
                                                        ? " beside pinned files"
                                                        : ""));
            }
        }
    }

    @Command(
            name = "status",
            footer = "%nExample: keelfs cache status /mnt/keelfs/images",
            description = {
                "Shows the size and the hits of a cache, and how much of some files it holds.",
                "Exits with code 8 if the cache has a problem."
            })
    static final class Show implements Callable<Integer> {
        @Parameters(
                paramLabel = "PATH",
                arity = "0..*",
                description =
                        "Files and directories to count; a mount point shows only its cache. Default: the caches of all mounts.")
        List<Path> paths = new ArrayList<>();

        @Mixin final JsonOption json = new JsonOption();

        @JsonInclude(JsonInclude.Include.NON_NULL)
        record Shown(String mount, CacheStatus cache, @Nullable Totals files) {}

        @Override
        public Integer call() throws IOException {
            List<Shown> shown = paths.isEmpty() ? ofAllMounts() : List.of(of(new CacheWalk(paths)));
            if (json.isSet()) {
                JsonOutput.print(shown);
            } else if (shown.isEmpty()) {
                System.out.println(
                        "no mount that you may read has a disk cache; mount with -o cache-dir=DIR");
            } else {
                shown.forEach(Show::print);
            }
            shown.stream().filter(each -> each.files != null).forEach(each -> exitCode(each.files));
            return shown.stream().allMatch(each -> each.cache.problem().isEmpty())
                    ? ExitCode.OK
                    : ExitCode.UNHEALTHY;
        }

        private Shown of(CacheWalk walk) throws IOException {
            CacheStatus cache = walk.status();
            boolean counts =
                    (paths.size() > 1 || !walk.isWholeMount())
                            && cache.capacityBytes() + cache.usedBytes() + cache.hitBytes() > 0;
            return new Shown(
                    walk.mountPoint().toString(),
                    cache,
                    counts ? run(walk, Verb.STATUS, "counting", 0, 0) : null);
        }

        private static List<Shown> ofAllMounts() throws IOException {
            var shown = new ArrayList<Shown>();
            for (Path point : MountTable.points()) {
                if (statusAt(point) instanceof CacheStatus cache) {
                    shown.add(new Shown(point.toString(), cache, null));
                }
            }
            return shown;
        }

        private static void print(Shown shown) {
            CacheStatus cache = shown.cache;
            long read = cache.hitBytes() + cache.missedBytes();
            System.out.println(
                    Printable.of("cache of %s in %s".formatted(shown.mount, cache.directory())));
            if (cache.usedBytes() + cache.capacityBytes() > 0) {
                line(
                        "used",
                        "%s of %s, %s pinned",
                        Units.bytes(cache.usedBytes()),
                        Units.bytes(cache.capacityBytes()),
                        Units.bytes(cache.pinnedBytes()));
            }
            line(
                    "hits",
                    "%s of %s read (%d %%)",
                    Units.bytes(cache.hitBytes()),
                    Units.bytes(read),
                    cache.hitBytes() * 100 / Math.max(1, read));
            if (cache.evictedBytes() > 0) {
                line("evicted", "%s", Units.bytes(cache.evictedBytes()));
            }
            if (cache.skippedBytes() > 0) {
                line(
                        "skipped",
                        "%s, which the disk could not take",
                        Units.bytes(cache.skippedBytes()));
            }
            if (cache.damagedReads() > 0) {
                line(
                        "damaged",
                        "%s, repeated from the nodes",
                        Plural.of(cache.damagedReads(), "read"));
            }
            if (shown.files instanceof Totals files) {
                line("cached", "%s, %s pinned", share(files), Units.bytes(files.pinnedBytes()));
            }
            if (!cache.problem().isEmpty()) {
                line("problem", "%s", Printable.of(cache.problem()));
            }
        }

        @FormatMethod
        private static void line(String title, @FormatString String format, Object... values) {
            System.out.printf("  %-8s %s%n", title, format.formatted(values));
        }
    }

    @Command(
            name = "drop",
            footer = "%nExample: keelfs cache drop /mnt/keelfs/images",
            description = {
                "Removes files from the cache, and ends their pins. The files themselves stay.",
                "Only root and the owner of the mount can remove pinned files."
            })
    static final class Drop implements Callable<Integer> {
        @Parameters(
                paramLabel = "PATH",
                arity = "1..*",
                description = "Files and directories on one mount.")
        List<Path> paths = new ArrayList<>();

        @Option(
                names = "--all",
                description =
                        "Empty the whole cache of the mount at PATH, including what it has of deleted files.")
        boolean isAll;

        @Override
        public Integer call() throws IOException {
            var walk = new CacheWalk(paths);
            var _ = walk.status();
            if (isAll && !walk.isWholeMount()) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--all empties the whole cache, so name its mount point: "
                                + walk.mountPoint());
            }
            Totals totals =
                    isAll
                            ? new Totals(0, 0, walk.dropAll(), 0, 0)
                            : run(walk, Verb.DROP, "dropping", 0, 0);
            System.out.println("freed " + Units.bytes(totals.cachedBytes()));
            if (totals.pinnedBytes() > 0) {
                throw new CliException(
                        ExitCode.REFUSED,
                        "pinned files stay: only root and the owner of the mount may drop them");
            }
            return exitCode(totals);
        }
    }
}
