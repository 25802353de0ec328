package org.keelfs.namespace;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;

/**
 * Decides which commands of a mount's queue still run after a suspension. The first failure drops
 * the rest, as later commands may depend on it (decision 0125). Write-backs and pins are judged by
 * their file alone. The server applies this rule within a batch, and the mount across batches. Not
 * thread-safe.
 */
public final class Replay {
    private final Set<InodeId> withoutContents = new LinkedHashSet<>();
    private boolean stopped;

    /** The rule behind these failed commands. */
    public static Replay after(List<IssuedCommand> failed) {
        var replay = new Replay();
        failed.forEach(issued -> replay.onFailed(issued.command()));
        return replay;
    }

    /** Whether the next command may run. */
    public boolean admits(NamespaceCommand<?> command) {
        return switch (command) {
            case WriteBackCommand writeBack -> !withoutContents.contains(writeBack.inode());
            case PinCommand _ -> true;
            default -> !stopped;
        };
    }

    /** A command has failed, or was not admitted. */
    public void onFailed(NamespaceCommand<?> command) {
        stopped |=
                !(command instanceof WriteBackCommand
                        || command instanceof PinCommand
                        || setsOnlyTimes(command));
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
     * Whether a program misses something without this command. Pins and the times of a write-back
     * do not count.
     */
    public static boolean isChange(NamespaceCommand<?> command) {
        return command instanceof WriteBackCommand writeBack
                ? writeBack.size() != 0 || writeBack.killSuidgid()
                : !(command instanceof PinCommand);
    }

    /**
     * The inode that a command creates or truncates, or null. Its later bytes need this command.
     */
    public static @Nullable InodeId beginsContents(NamespaceCommand<?> command) {
        return switch (command) {
            case CreateCommand create when create.inode() != 0 -> new InodeId(create.inode());
            case SetAttributesCommand set when set.size() != null -> set.inode();
            default -> null;
        };
    }
}
