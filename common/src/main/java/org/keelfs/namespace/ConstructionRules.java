package org.keelfs.namespace;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ConstructionMark;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Maintains the marks of directories under construction, and decides whom they keep out (rule 1 of
 * docs/design/suspension.md). A mark binds only while its builder is suspended. Until then the
 * builder's leases protect its changes, and after its session has ended they are lost.
 */
public final class ConstructionRules {
    private ConstructionRules() {}

    /** Returns the mark for a new inode in this directory, or null. */
    static @Nullable ConstructionMark ofNew(
            NamespaceTables tables,
            CreateCommand create,
            InodeRow made,
            InodeRow directory,
            Origin origin) {
        if (made.isDirectory()) {
            return create.builds() && MetadataFormat.isNewest(tables)
                    ? new ConstructionMark(origin.session(), made.id())
                    : null;
        }
        return made.attributes().isRegular()
                        && create.builds()
                        && !create.unnamed()
                        && isBuiltBy(directory, origin.session())
                ? directory.mark()
                : null;
    }

    /**
     * Returns the mark of an inode after a rename. A file stays under construction only if it moves
     * between two directories of its builder. Otherwise the builder has stored it.
     */
    static @Nullable ConstructionMark afterMove(InodeRow moved, InodeRow from, InodeRow to) {
        if (moved.isDirectory()) {
            return moved.mark();
        }
        return moved.mark() instanceof ConstructionMark mark
                        && mark.equals(from.mark())
                        && isBuiltBy(to, mark.builder())
                ? to.mark()
                : null;
    }

    /** Returns the mark of a file after it has got another link in this directory. */
    static @Nullable ConstructionMark afterLink(InodeRow file, InodeRow directory) {
        return Objects.equals(file.mark(), directory.mark()) ? file.mark() : null;
    }

    /** Whether this session is building the directory. */
    public static boolean isBuiltBy(InodeRow directory, SessionId session) {
        return directory.mark() instanceof ConstructionMark mark && mark.builder().equals(session);
    }

    /** Whether this is a directory that an open session other than this one is building. */
    public static boolean isBuiltByOther(Tables tables, InodeId id, SessionId session) {
        return tables.inode(id) instanceof InodeRow row
                && row.isDirectory()
                && row.mark() instanceof ConstructionMark mark
                && !mark.builder().equals(session)
                && tables.session(mark.builder()) instanceof SessionRow builder
                && builder.state() == SessionRow.State.OPEN;
    }

    /**
     * Returns the mark that keeps this session from opening a file, or null. In a snapshot, that is
     * the mark of a builder that was suspended when the snapshot was made.
     */
    public static @Nullable ConstructionMark barringOpen(
            Tables tables, InodeRow row, SessionId session) {
        if (row.isDirectory() || !(row.mark() instanceof ConstructionMark mark)) {
            return null;
        }
        int snapshot = row.attributes().snapshot();
        if (snapshot == 0) {
            return barring(tables, row, session);
        }
        return tables.snapshots().wasAbsent(row.volume(), snapshot, mark.builder())
                        && isCurrent(tables, mark, snapshot)
                ? mark
                : null;
    }

    /**
     * Returns the mark that keeps this session from running a command, or null. That concerns the
     * commands that add a name to a marked directory, or give a marked file another name.
     */
    public static @Nullable ConstructionMark barringCommand(
            NamespaceTables tables, NamespaceCommand<?> command, SessionId session) {
        if (tables.counter(Counter.SUSPENDED_AT) == 0) {
            return null;
        }
        List<InodeId> guarded =
                switch (command) {
                    case CreateCommand c when !c.unnamed() -> List.of(c.parent());
                    case LinkCommand c -> List.of(c.parent(), c.inode());
                    case RenameCommand c -> guardedBy(tables, c);
                    default -> List.of();
                };
        for (InodeId id : guarded) {
            if (tables.inode(id) instanceof InodeRow row
                    && barring(tables, row, session) instanceof ConstructionMark mark) {
                return mark;
            }
        }
        return null;
    }

    private static List<InodeId> guardedBy(NamespaceTables tables, RenameCommand rename) {
        if ((rename.flags() & (RenameCommand.EXCHANGE | RenameCommand.WHITEOUT)) != 0) {
            return List.of(rename.newParent(), rename.oldParent());
        }
        return tables.entry(rename.oldParent(), rename.oldName()) instanceof EntryRow source
                        && source.type() == FileType.REGULAR
                ? List.of(rename.newParent(), source.inode())
                : List.of(rename.newParent());
    }

    private static @Nullable ConstructionMark barring(
            NamespaceTables tables, InodeRow row, SessionId session) {
        return row.mark() instanceof ConstructionMark mark
                        && !mark.builder().equals(session)
                        && tables.session(mark.builder()) instanceof SessionRow builder
                        && builder.isSuspended()
                        && isCurrent(tables, mark, 0)
                ? mark
                : null;
    }

    private static boolean isCurrent(NamespaceTables tables, ConstructionMark mark, int snapshot) {
        return tables.inode(mark.directory().inSnapshot(snapshot)) instanceof InodeRow directory
                && mark.equals(directory.mark());
    }
}
