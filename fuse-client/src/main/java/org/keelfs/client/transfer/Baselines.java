package org.keelfs.client.transfer;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.transfer.ChangePlan.ChangedPaths;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.Volume;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * Records what a copy looks like at the end of an import, and later finds out whether it has
 * changed. Such a record is a <i>baseline</i>, a line of text that {@link Mirror} stores. Used by
 * one thread.
 *
 * <p>A snapshot is the better baseline, because the cost of a comparison depends only on the
 * changes, and because it can be restored. But it needs a permission, and holds the space of the
 * whole volume. The other baseline is a digest of the inode numbers and ctimes of all entries.
 * Neither covers the attributes of the top directory, which each stream sets.
 */
final class Baselines {
    private static final String SNAPSHOT = "snapshot ";
    private static final String DIGEST = "digest ";

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd-HHmmss.SSS", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private final ClientStack client;
    private final Volume tree;
    private final EntryPath top;
    private final TransferReport report;
    private final Supplier<ExecutorService> workers;

    /** Begins the names of all snapshots that imports into this directory take. */
    private final String prefix;

    /**
     * @param top the path of the tree in its volume
     */
    Baselines(
            ClientStack client,
            Volume tree,
            EntryPath top,
            TransferReport report,
            Supplier<ExecutorService> workers) {
        this.client = client;
        this.tree = tree;
        this.top = top;
        this.report = report;
        this.workers = workers;
        this.prefix = "keelfs-import-" + tree.top().value() + "-";
    }

    /** The baseline that consists of this snapshot. */
    static String of(String snapshot) {
        return SNAPSHOT + snapshot;
    }

    static boolean isSnapshot(String baseline) {
        return baseline.startsWith(SNAPSHOT);
    }

    /**
     * Returns a baseline of the tree as it is now.
     *
     * @param forRollback whether to take a snapshot even if the tree is only a part of its volume
     */
    String record(boolean forRollback) {
        boolean takes =
                forRollback || (top.isTop() && client.snapshots().list(false).getMayManage());
        return takes && tryTake() instanceof SnapshotValue taken
                ? SNAPSHOT + taken.getName()
                : digest();
    }

    private SnapshotValue take() {
        return client.snapshots().create(prefix + TIME.format(Instant.now())).getSnapshot();
    }

    private @Nullable SnapshotValue tryTake() {
        try {
            return take();
        } catch (FsException e) {
            if (!List.of(Errno.EPERM, Errno.ENOSPC, Errno.EBUSY).contains(e.errno())) {
                throw e;
            }
            report.warn("no snapshot of the copy was taken: " + e.getMessage());
            return null;
        }
    }

    /** Deletes the snapshots of this directory's imports, except for that of one baseline. */
    void keepOnly(String baseline) {
        var all = client.snapshots().list(false);
        for (SnapshotValue each : all.getSnapshotsList()) {
            if (all.getMayManage()
                    && each.getName().startsWith(prefix)
                    && !each.getDeleting()
                    && !baseline.equals(SNAPSHOT + each.getName())) {
                client.snapshots().delete(each);
            }
        }
    }

    /** Describes a change of the tree since a baseline, or returns null if there is none. */
    @Nullable String findChange(String baseline) {
        if (!isSnapshot(baseline)) {
            return baseline.equals(digest()) ? null : "an entry differs";
        }
        SnapshotValue then = snapshotOf(baseline);
        var example = new AtomicReference<@Nullable EntryPath>();
        diff(
                then,
                null,
                change -> {
                    // A directory may differ only because of a file in it.
                    if (example.get() == null || change.type() != FileType.DIRECTORY) {
                        example.set(change.anyPath());
                    }
                });
        return example.get() instanceof EntryPath path ? path + " differs" : null;
    }

    /**
     * Visits the changes between a snapshot and a newer baseline, with paths relative to the tree.
     */
    void forEachChange(String older, String newer, Consumer<ChangedPaths> action) {
        diff(snapshotOf(older), isSnapshot(newer) ? snapshotOf(newer) : null, action);
    }

    /**
     * @param newer null for the live tree
     */
    private void diff(
            SnapshotValue older, @Nullable SnapshotValue newer, Consumer<ChangedPaths> action) {
        client.snapshots()
                .diff(
                        older.getNumber(),
                        newer == null ? 0 : newer.getNumber(),
                        change -> {
                            ChangedPaths inside = ChangedPaths.of(change).below(top);
                            if (!inside.before().isEmpty() || !inside.after().isEmpty()) {
                                action.accept(inside);
                            }
                        });
    }

    /** Restores the tree from the snapshot of a baseline. */
    void restore(String baseline) {
        SnapshotValue then = snapshotOf(baseline);
        SnapshotValue now = take();
        var scope = new RestoreScope(top.isTop());
        diff(
                then,
                now,
                change -> {
                    Stream.concat(change.before().stream(), change.after().stream())
                            .forEach(this::clearFlagsOnTheWay);
                    scope.add(change);
                });
        var outcome = new TransferReport(report::warn, ProgressLine.HIDDEN);
        var options = new RestoreOptions(then, top, top, now, false);
        try (var restore = new TreeRestore(client, rootOf(then), options, outcome, workers.get())) {
            restore.runAt(scope::contains);
        } finally {
            keepOnly(baseline);
        }
        outcome.requireComplete();
    }

    private void clearFlagsOnTheWay(EntryPath path) {
        Attributes at = tree.attributes(tree.top());
        FileFlags.clear(tree, at);
        for (EntryPath step : path.steps()) {
            if (!at.isDirectory()
                    || !(tree.find(at.inode(), step.name()) instanceof Attributes next)) {
                return;
            }
            at = next;
            FileFlags.clear(tree, at);
        }
    }

    /** Returns the tree as the snapshot of a baseline has it. */
    Volume treeIn(String baseline) {
        Volume root = rootOf(snapshotOf(baseline));
        return root.below(root.directory(top));
    }

    private Volume rootOf(SnapshotValue snapshot) {
        var path = EntryPath.of(List.of(Name.SNAPSHOTS, Name.of(snapshot.getName())));
        return tree.below(tree.below(InodeId.ROOT).directory(path));
    }

    /** Throws unless the snapshot of a baseline can be compared with the tree. */
    private SnapshotValue snapshotOf(String baseline) {
        String name = baseline.substring(SNAPSHOT.length());
        var all = client.snapshots().list(false);
        SnapshotValue snapshot =
                all.getSnapshotsList().stream()
                        .filter(each -> !each.getDeleting() && each.getName().equals(name))
                        .findAny()
                        .orElseThrow(() -> cannotCompare(name, "it was removed"));
        if (!all.getMayManage()) {
            throw cannotCompare(name, "that needs the role root");
        }
        if (!top.isTop()
                && !(rootOf(snapshot).find(top) instanceof Attributes then
                        && then.inode().live().equals(tree.top()))) {
            throw cannotCompare(name, "the directory was moved");
        }
        return snapshot;
    }

    private static TransferException cannotCompare(String snapshot, String why) {
        return new TransferException(
                Errno.EPERM,
                "the directory cannot be compared with the snapshot %s, because %s: add --force if the copy is unchanged, or %s"
                        .formatted(snapshot, why, Mirror.RESYNC));
    }

    /**
     * Hashes all entries. Each change of an inode sets its ctime, and the lookups recall the leases
     * of hosts that have buffered one. A directory that the caller cannot enter counts only with
     * its own ctime.
     */
    private String digest() {
        MessageDigest all = Sha256.begin();
        TreeWalk walk =
                tree.walk(
                        tree.attributes(tree.top()),
                        (_, failure) -> TreeWalk.skipIfRefused(failure, () -> {}));
        var numbers = ByteBuffer.allocate(4 * Long.BYTES);
        while (walk.next() instanceof TreeWalk.Visit(EntryPath path, Attributes file)) {
            if (!path.isTop()) {
                all.update(EntryPath.bytes(path.raw() + "\0"));
                numbers.clear().putLong(file.inode().value()).putLong(file.size());
                all.update(numbers.putLong(file.ctimeNs()).putLong(file.mtimeNs()).flip());
            }
        }
        return DIGEST + HexFormat.of().formatHex(all.digest());
    }
}
