package org.keelfs.metadata.snapshot;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditContext;
import org.keelfs.audit.CommandTrail;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.transaction.CommandObserver;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.ChangeProto.StoredPath;
import org.keelfs.wire.proto.ChangeProto.WatchEvent;
import org.keelfs.wire.proto.ChangeProto.WatchEvent.Action;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/**
 * Turns one batch of namespace commands into events for the watchers of a volume. The paths can be
 * read after each command has been applied, because no command moves a directory that it names as a
 * parent.
 */
final class WatchTrail implements CommandObserver {
    /** A change to a file produces one event per hard link, up to this many, and then LOST. */
    private static final int LINKS_MAX = 64;

    /** Bounds the work for one batch, and the size of an event. Further events are lost. */
    private static final int BATCH_BYTES_MAX = 1 << 20;

    private final int volume;
    private final AuditContext stamp;
    private final Consumer<WatchEvent> ring;
    private final List<WatchEvent> events = new ArrayList<>();
    private final WatchEvent.Builder author = WatchEvent.newBuilder();
    private @Nullable Tables record;
    private @Nullable StoredPaths paths;
    private long bytes;
    private boolean lost;

    WatchTrail(int volume, AuditContext stamp, Consumer<WatchEvent> ring) {
        this.volume = volume;
        this.stamp = stamp;
        this.ring = ring;
    }

    @Override
    public void onCommand(
            Tables tables,
            SessionPrivileges privileges,
            IssuedCommand issued,
            CommandResult result) {
        if (lost || result.getErrno() != 0) {
            return;
        }
        if (paths == null || !tables.equals(record)) {
            record = tables;
            paths = new StoredPaths(tables, Objects.requireNonNull(tables.volume(volume)).root());
        }
        var user = AuditEvent.newBuilder();
        CommandTrail.setUser(user, privileges, issued.caller().uid());
        author.setTimeMs(stamp.timeMs()).setClient(stamp.who()).setUid(user.getUid());
        try {
            describe(paths, issued.command(), result);
        } catch (FsException _) {
            // A path that cannot be determined must not fail the command.
            lost = true;
        }
    }

    private void describe(StoredPaths paths, NamespaceCommand<?> command, CommandResult result) {
        boolean directory = isDirectory(result.getInode().getMode());
        switch (command) {
            case CreateCommand c when !c.unnamed() ->
                    add(event(Action.CREATE, paths.of(c.parent(), c.name()), directory));
            case LinkCommand c -> add(event(Action.CREATE, paths.of(c.parent(), c.name()), false));
            case UnlinkCommand c ->
                    add(event(Action.REMOVE, paths.of(c.parent(), c.name()), c.directory()));
            case RenameCommand c when result.hasMoved() ->
                    rename(paths, c, isDirectory(result.getMoved().getMode()));
            case WriteBackCommand c when !c.isUnseen() ->
                    change(paths, Action.WRITE, c.inode(), false);
            case CloneCommand c -> change(paths, Action.WRITE, c.target(), false);
            case SetAttributesCommand c ->
                    change(
                            paths,
                            c.size() == null ? Action.ATTRIBUTES : Action.WRITE,
                            c.inode(),
                            directory);
            case SetXattrCommand c -> change(paths, Action.ATTRIBUTES, c.inode(), directory);
            case RemoveXattrCommand c -> change(paths, Action.ATTRIBUTES, c.inode(), directory);
            default -> {}
        }
    }

    private static boolean isDirectory(int mode) {
        return FileType.ofMode(mode) == FileType.DIRECTORY;
    }

    private void rename(StoredPaths paths, RenameCommand c, boolean directory) {
        boolean exchanges = (c.flags() & RenameCommand.EXCHANGE) != 0;
        StoredPath from = paths.of(c.oldParent(), c.oldName());
        add(
                event(exchanges ? Action.EXCHANGE : Action.RENAME, from, directory)
                        .setTarget(paths.of(c.newParent(), c.newName())));
        if ((c.flags() & RenameCommand.WHITEOUT) != 0) {
            add(event(Action.CREATE, from, false));
        }
        if (directory || exchanges) {
            paths.forget();
        }
    }

    private void change(StoredPaths paths, Action action, InodeId inode, boolean directory) {
        List<StoredPath> names = paths.of(inode, LINKS_MAX + 1).toList();
        names.stream().limit(LINKS_MAX).forEach(path -> add(event(action, path, directory)));
        if (names.size() > LINKS_MAX) {
            add(Watches.LOST.toBuilder());
        }
    }

    private WatchEvent.Builder event(Action action, StoredPath path, boolean directory) {
        return author.clone().setAction(action).setPath(path).setDirectory(directory);
    }

    private void add(WatchEvent.Builder builder) {
        WatchEvent event = builder.build();
        bytes += event.getSerializedSize();
        FsException.require(bytes <= BATCH_BYTES_MAX, Errno.E2BIG, "the paths are too long");
        events.add(event);
    }

    @Override
    public void onEnd(boolean written) {
        if (written) {
            events.forEach(ring);
        }
        if (lost || (!written && !events.isEmpty())) {
            ring.accept(Watches.LOST);
        }
    }
}
