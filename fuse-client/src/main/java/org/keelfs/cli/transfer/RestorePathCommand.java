package org.keelfs.cli.transfer;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.transfer.FileComparison;
import org.keelfs.client.transfer.RestoreOptions;
import org.keelfs.client.transfer.RestorePreview;
import org.keelfs.client.transfer.TransferReport;
import org.keelfs.client.transfer.TreeRestore;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs restore}. */
@Command(
        name = "restore",
        footer = "%nExample: keelfs restore /mnt/keelfs/report.odt --from monday",
        description = {
            "Restores a file or a tree from a snapshot, without copying data.",
            "With the role root, it overwrites files, and without --to it also removes files that are newer than the snapshot.",
            "If the target exists, it takes a snapshot first, so that you can undo this."
                    + " Without the role root, nothing is removed."
        })
public final class RestorePathCommand implements Callable<Integer> {
    /**
     * The number of concurrent clones. Each clone waits for the nodes and for the server's log, so
     * running many at once lets them share syncs.
     */
    private static final int WORKERS = 64;

    private static final DateTimeFormatter UNDO_NAME =
            DateTimeFormatter.ofPattern("'before-restore-'uuuu-MM-dd-HHmmss.SSS", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            paramLabel = "PATH",
            description = "A path on a mount, or in the volume; / is the whole volume.")
    String path = "";

    @Option(
            names = "--from",
            required = true,
            paramLabel = "NAME",
            description = "Name of the snapshot.")
    String from = "";

    @Option(
            names = "--to",
            paramLabel = "PATH",
            description = "The new path, in the same volume; default: the old one.")
    @Nullable String to;

    @Option(names = "--force", description = "Without the role root: overwrite files that differ.")
    boolean force;

    @Option(
            names = {"-n", "--dry-run"},
            description =
                    "List what would be created, overwritten and removed, and change nothing.")
    boolean dryRun;

    @Override
    public Integer call() throws IOException {
        try {
            run();
            return ExitCode.OK;
        } catch (RuntimeException e) {
            if (InterruptNotice.isEnding()) {
                return ExitCode.FAILURE; // The process exits with the signal's code.
            }
            throw e;
        }
    }

    private void run() throws IOException {
        VolumePath source = VolumePath.parse(path);
        VolumePath target = to == null ? source : VolumePath.parse(to);
        if (!Objects.equals(source.mount(), target.mount())) {
            throw new CliException(
                    ExitCode.USAGE,
                    "both paths must be on the same mount, or both be paths in the volume; for another place, copy from .snapshots");
        }
        if (Stream.of(source, target).anyMatch(each -> each.names().indexOf(Name.SNAPSHOTS) == 0)) {
            throw new CliException(ExitCode.USAGE, "give the path without .snapshots/NAME");
        }
        var report = TerminalReports.of("restore");
        try (var session = options.of(source).open("(restore)", Volume.SETTINGS)) {
            ListSnapshotsReply snapshots = session.snapshots().list(false);
            SnapshotValue snapshot = VolumeSnapshots.named(snapshots, from);
            var live = new Volume(session.fileSystem(), session.call(), InodeId.ROOT);
            Attributes root = live.get(EntryPath.of(List.of(Name.SNAPSHOTS, Name.of(from))));
            requireSameCluster(source, root);
            Volume old = live.below(root.inode());
            boolean exists = check(old, source, live, target);
            EntryPath then = EntryPath.of(source.names());
            if (dryRun) {
                var preview = new DryRun(target, snapshots.getMayManage() || force);
                new RestorePreview(
                                new FileComparison(live, session.chunkMaps()),
                                snapshots.getMayManage() && source.equals(target),
                                preview::print)
                        .run(old.get(then), EntryPath.of(target.names()), report);
                preview.printSummary();
            } else {
                // A restore to a new path overwrites nothing, so removing that path undoes it.
                SnapshotValue undo =
                        snapshots.getMayManage() && exists ? takeUndo(session, target) : null;
                restore(
                        session,
                        old,
                        new RestoreOptions(
                                snapshot, then, EntryPath.of(target.names()), undo, force),
                        report);
            }
        }
        report.requireComplete();
    }

    private void restore(
            VolumeSession session, Volume old, RestoreOptions order, TransferReport report) {
        String advice =
                "run the command again to finish the restore"
                        + (order.undo() == null ? "" : "; the undo above is for both runs");
        var restore = new TreeRestore(session.stack(), old, order, report, workers());
        try (restore;
                var _ = new InterruptNotice(advice, Duration.ZERO)) {
            restore.run();
        } finally {
            report.end();
            if (restore.removed() > 0 && order.undo() instanceof SnapshotValue undo) {
                System.err.println(
                        Printable.of(
                                "Removed %s that the snapshot %s lacks; see .snapshots/%s"
                                        .formatted(
                                                Plural.of(restore.removed(), "entry", "entries"),
                                                from,
                                                undo.getName())));
            }
        }
        session.sync();
    }

    /** The output of {@code --dry-run}. */
    private static final class DryRun {
        private final VolumePath target;
        private final boolean overwrites;
        private final Map<String, Long> counts = new TreeMap<>();

        DryRun(VolumePath target, boolean overwrites) {
            this.target = target;
            this.overwrites = overwrites;
        }

        void print(RestorePreview.Effect effect, EntryPath path) {
            String verb =
                    effect == RestorePreview.Effect.OVERWRITE && !overwrites
                            ? "skip"
                            : effect.name().toLowerCase(Locale.ROOT);
            counts.merge(verb, 1L, Long::sum);
            System.out.println(
                    Printable.of(
                            verb
                                    + " "
                                    + target.show(
                                            path.steps().stream().map(EntryPath::name).toList())));
        }

        void printSummary() {
            System.err.println(
                    counts.isEmpty()
                            ? "Nothing differs"
                            : counts.entrySet().stream()
                                    .map(each -> each.getKey() + " " + each.getValue())
                                    .collect(Collectors.joining(", ", "A restore would ", "")));
        }
    }

    private static ExecutorService workers() {
        return Executors.newFixedThreadPool(
                WORKERS, Thread.ofPlatform().daemon().name("keelfs-restore-", 1).factory());
    }

    /**
     * Rejects a mount of another cluster, which may have a volume and a snapshot with the same
     * names.
     */
    private void requireSameCluster(VolumePath source, Attributes root) throws IOException {
        if (source.mount() instanceof MountTable.VolumeMount mount
                && mount.root().getNameCount() == 0) {
            Path seen = mount.point().resolve(Name.SNAPSHOTS.toString()).resolve(from);
            if (Files.notExists(seen)
                    || ((FileTime) Files.getAttribute(seen, "unix:ctime")).to(TimeUnit.NANOSECONDS)
                            != root.ctimeNs()) {
                throw new CliException(
                        ExitCode.USAGE,
                        mount.point() + " is a mount of another cluster: give its --config");
            }
        }
    }

    /** Rejects an invalid request before anything changes. Returns whether the target exists. */
    private boolean check(Volume old, VolumePath source, Volume live, VolumePath target) {
        Attributes then = old.find(EntryPath.of(source.names()));
        if (then == null) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "the snapshot %s has no %s; see keelfs versions".formatted(from, source));
        }
        EntryPath at = EntryPath.of(target.names());
        Attributes now = live.find(at);
        if (!source.equals(target)) {
            FsException.require(
                    live.find(at.parent()) != null,
                    Errno.ENOENT,
                    "the directory of " + target + " does not exist");
            FsException.require(
                    now == null || !now.isDirectory() || then.isDirectory(),
                    Errno.EISDIR,
                    target + " is a directory; --to takes the new path of the file");
        }
        return now != null;
    }

    private SnapshotValue takeUndo(VolumeSession session, VolumePath target) {
        SnapshotReply reply = session.snapshots().create(UNDO_NAME.format(Instant.now()));
        if (!reply.getMessage().isEmpty()) {
            System.err.println("keelfs restore: warning: " + Printable.of(reply.getMessage()));
        }
        String name = reply.getSnapshot().getName();
        String quoted = "'" + target.toString().replace("'", "'\\''") + "'";
        String how = "keelfs restore %s --from %s%s".formatted(quoted, name, options.words());
        System.out.println(Printable.of("Took the snapshot %s. To undo: %s".formatted(name, how)));
        return reply.getSnapshot();
    }
}
