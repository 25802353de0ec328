package org.keelfs.metadata.access;

import java.util.Arrays;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.ConstructionRules;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.EndConstructionCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetSharedCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Enforces permissions on the commands of an unprivileged session, that is, one whose role is below
 * root (DESIGN, "Permissions"). A command checks its caller itself, but leaves some checks to
 * open(2). That is not enough against a malicious client, which can skip the open and claim to be
 * any caller.
 */
public final class CommandGate {
    private CommandGate() {}

    /**
     * The first check, made before any lease is recalled for the command. It verifies the role, the
     * caller, and that the session can reach each inode.
     *
     * @return the errno, or null if the command may proceed
     */
    public static @Nullable Errno refusal(
            Tables tables, SessionRow session, Reachability reach, IssuedCommand issued) {
        SessionPrivileges privileges = session.privileges();
        NamespaceCommand<?> command = issued.command();

        if (privileges.role() == VolumeRole.READER
                && !(command instanceof PinCommand)
                && !command.isUnseen()) {
            return Errno.EROFS;
        }
        if (changesSnapshot(command)) {
            return Errno.EROFS;
        }
        if (!command.isHousekeeping() && !speaksFor(privileges, issued.caller())) {
            return Errno.EPERM;
        }
        for (InodeId id : named(command)) {
            InodeRow row = tables.inode(id);
            // An inode number from another session's pool may get its row before this command is
            // applied.
            if (row == null
                    ? !session.pool().contains(id.value())
                    : row.volume() != session.volume()) {
                return Errno.ESTALE;
            }
            if (row != null && !reach.includes(row)) {
                return Errno.EACCES;
            }
        }
        return null;
    }

    private static boolean speaksFor(SessionPrivileges privileges, Caller caller) {
        return caller.capabilities() == 0
                && privileges.hasUid(caller.uid())
                && privileges.hasGid(caller.gid())
                && Arrays.stream(caller.groups()).allMatch(privileges::hasGid);
    }

    /** The inodes that a command names by their numbers. */
    private static List<InodeId> named(NamespaceCommand<?> command) {
        return switch (command) {
            case CreateCommand c -> List.of(c.parent());
            case LinkCommand c -> List.of(c.inode(), c.parent());
            case UnlinkCommand c -> List.of(c.parent());
            case RenameCommand c -> List.of(c.oldParent(), c.newParent());
            case SetAttributesCommand c -> List.of(c.inode());
            case SetXattrCommand c -> List.of(c.inode());
            case RemoveXattrCommand c -> List.of(c.inode());
            case WriteBackCommand c -> List.of(c.inode());
            case PinCommand c -> List.of(c.inode());
            case CloneCommand c -> List.of(c.source(), c.target());
            case SetSharedCommand c -> List.of(c.inode());
            case EndConstructionCommand _ -> List.of();
        };
    }

    /** Runs a command at its place in the log, with the second check: modes and ACLs. */
    public static CommandOutcome run(
            Tables tables, SessionPrivileges privileges, IssuedCommand issued, Origin origin) {
        Errno refusal = issued.refusal();
        if (refusal == Errno.ESTALE
                && issued.command() instanceof PinCommand pin
                && !pin.pinned()) {
            // The inode was gone. The command must not run: it would show a file that has the
            // number by now.
            return CommandOutcome.DONE;
        }
        if (refusal != null) {
            return CommandOutcome.failed(refusal);
        }
        if (changesSnapshot(issued.command()) || hidesSnapshots(tables, issued.command())) {
            return CommandOutcome.failed(Errno.EROFS);
        }
        if (ConstructionRules.barringCommand(tables, issued.command(), origin.session()) != null) {
            return CommandOutcome.failed(Errno.EBUSY);
        }
        return privileges.isUnprivileged()
                ? runLimited(
                        tables, privileges, issued.command(), withAllGroups(privileges, origin))
                : issued.command().run(tables, origin);
    }

    private static boolean changesSnapshot(NamespaceCommand<?> command) {
        return command instanceof CloneCommand clone
                ? clone.target().isInSnapshot()
                : named(command).stream().anyMatch(InodeId::isInSnapshot);
    }

    /** Whether the command gives a root directory an entry {@code .snapshots}. */
    private static boolean hidesSnapshots(NamespaceTables tables, NamespaceCommand<?> command) {
        BiPredicate<InodeId, Name> isReserved =
                (parent, name) ->
                        name.equals(Name.SNAPSHOTS)
                                && tables.inode(parent) instanceof InodeRow row
                                && row.parent().equals(parent);
        return switch (command) {
            case CreateCommand c -> isReserved.test(c.parent(), c.name());
            case LinkCommand c -> isReserved.test(c.parent(), c.name());
            case RenameCommand c -> isReserved.test(c.newParent(), c.newName());
            default -> false;
        };
    }

    private static <P> CommandOutcome runLimited(
            Tables tables,
            SessionPrivileges privileges,
            NamespaceCommand<P> command,
            Origin origin) {
        P plan;
        try {
            plan = command.check(tables, origin);
            requirePermissions(tables, privileges, command, origin.volume());
        } catch (FsException refused) {
            return CommandOutcome.failed(refused.errno());
        }
        CommandOutcome outcome = command.apply(plan, tables, origin);
        // Like an open descriptor, such a pin lets the session keep its locks after a chmod.
        if (command instanceof PinCommand pin
                && pin.pinned()
                && MetadataFormat.isNewest(tables)
                && tables.inode(pin.inode()) instanceof InodeRow file
                && SessionPermissions.allows(tables, privileges, file, Use.READ)) {
            tables.markPinReadable(pin.inode(), origin.session());
        }
        return outcome;
    }

    /**
     * Adds all of a user's groups to the caller. A group can have fewer permissions than "other",
     * so a user must not be able to omit one.
     */
    private static Origin withAllGroups(SessionPrivileges privileges, Origin origin) {
        if (!privileges.isLoggedInUser()) {
            return origin;
        }
        int[] groups =
                privileges.gids().ranges().stream()
                        .flatMapToInt(
                                range ->
                                        IntStream.range(0, (int) range.count())
                                                .map(i -> range.first() + i))
                        .toArray();
        var caller = new Caller(origin.caller().uid(), origin.caller().gid(), groups, 0);
        return new Origin(origin.session(), origin.volume(), caller, origin.timeNs());
    }

    private static void requirePermissions(
            NamespaceTables tables,
            SessionPrivileges privileges,
            NamespaceCommand<?> command,
            int volume) {
        BiPredicate<InodeId, Integer> has =
                (id, mask) ->
                        SessionPermissions.has(
                                tables, privileges, NamespaceReads.inode(tables, volume, id), mask);
        BiPredicate<InodeId, Use> may =
                (id, use) ->
                        SessionPermissions.allows(
                                tables, privileges, NamespaceReads.inode(tables, volume, id), use);
        boolean allowed =
                switch (command) {
                    case WriteBackCommand c ->
                            may.test(c.inode(), c.isUnseen() ? Use.READ : Use.WRITE);
                    case CloneCommand c ->
                            may.test(c.source(), Use.READ) && may.test(c.target(), Use.WRITE);
                    case SetAttributesCommand c -> has.test(c.inode(), Modes.WRITE);
                    case LinkCommand c -> has.test(c.inode(), Modes.READ | Modes.WRITE);
                    case CreateCommand _,
                            UnlinkCommand _,
                            RenameCommand _,
                            SetXattrCommand _,
                            RemoveXattrCommand _,
                            PinCommand _,
                            SetSharedCommand _,
                            EndConstructionCommand _ ->
                            true;
                };
        // EPERM matches fs.protected_hardlinks in proc_sys_fs(5).
        FsException.require(
                allowed,
                command instanceof LinkCommand ? Errno.EPERM : Errno.EACCES,
                "no id of the session has this permission");
    }
}
