package org.keelfs.namespace;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;

/**
 * Decides which of a mount's queued commands still run when its session resumes after a suspension.
 * The first failure drops the rest, because later commands may depend on it (decision 0125).
 * Write-backs, pins and the ends of constructions are exceptions, which depend only on their own
 * inode. The server applies this rule within a batch, and the mount across batches. Not
 * thread-safe.
 */
public final class Replay {
    private final Set<InodeId> withoutContents = new LinkedHashSet<>();
    private boolean stopped;

    /** Returns the state that results from these failed commands. */
    public static Replay after(List<IssuedCommand> failed) {
        var replay = new Replay();
        failed.forEach(issued -> replay.onFailed(issued.command()));
        return replay;
    }

    /** Whether the next command may run. */
    public boolean admits(NamespaceCommand<?> command) {
        return switch (command) {
            case WriteBackCommand writeBack -> !withoutContents.contains(writeBack.inode());
            default -> command.isHousekeeping() || !stopped;
        };
    }

    /** Records that a command has failed, or was not admitted. */
    public void onFailed(NamespaceCommand<?> command) {
        stopped |= !(command.isHousekeeping() || setsOnlyTimes(command));
        if (beginsContents(command) instanceof InodeId file) {
            withoutContents.add(file);
        }
    }

    /** Whether this is utimensat(2), on which no later command depends. */
    public static boolean setsOnlyTimes(NamespaceCommand<?> command) {
        return command instanceof SetAttributesCommand set
                && set.mode() == null
                && set.uid() == null
                && set.gid() == null
                && set.size() == null
                && set.flags() == null;
    }

    /**
     * Returns whether an application would lose a change if this command were dropped. Pins and the
     * times in a write-back are not considered changes.
     */
    public static boolean isChange(NamespaceCommand<?> command) {
        return command instanceof WriteBackCommand writeBack
                ? writeBack.size() != 0 || writeBack.killSuidgid()
                : !command.isHousekeeping();
    }

    /**
     * Returns the inode that a command creates or truncates, or null. Data written to it later
     * depends on this command.
     */
    public static @Nullable InodeId beginsContents(NamespaceCommand<?> command) {
        return switch (command) {
            case CreateCommand create when create.inode() != 0 -> new InodeId(create.inode());
            case SetAttributesCommand set when set.size() != null -> set.inode();
            default -> null;
        };
    }
}
