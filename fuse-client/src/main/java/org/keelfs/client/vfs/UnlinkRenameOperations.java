package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.directory.DirectoryDelegation;
import org.keelfs.client.directory.DirectoryPrefetcher;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.Pins;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.CoveredNames;
import org.keelfs.client.namespace.GrantWatch;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.quota.Reservation;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.Orphans;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/**
 * Implements unlink, rmdir and rename. A command is applied locally if {@link DirectoryDelegation}
 * allows that, and is otherwise sent to the server. An inode that loses its last link while it is
 * open, or might be opened shortly, is pinned at the server so that it outlives its directory
 * entry.
 */
final class UnlinkRenameOperations {
    /**
     * A file created by this mount that is removed within this time, or together with many others,
     * is unlikely to be bind-mounted and is therefore not worth a pin.
     */
    private static final long TEMPORARY_NS = 5_000_000_000L;

    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");

    private final Leases leases;

    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final MountQuotas quotas;
    private final NamespaceOperations names;
    private final Pins pins;
    private final WriteBacks writeBacks;
    private final DirectoryDelegation delegation;
    private final UnlinkGrace kept;
    private final DirectoryPrefetcher prefetcher;
    private final FreeSpace freeSpace;
    private final ClosedFiles closed;

    UnlinkRenameOperations(
            VfsParts parts,
            NamespaceOperations names,
            WriteBacks writeBacks,
            DirectoryDelegation delegation,
            UnlinkGrace kept,
            DirectoryPrefetcher prefetcher,
            FreeSpace freeSpace) {
        this.closed = parts.closed();
        this.leases = parts.leases();

        this.writer = parts.writer();
        this.cache = parts.cache();
        this.data = parts.data();
        this.states = parts.states();
        this.access = parts.access();
        this.quotas = parts.quotas();
        this.names = names;
        this.pins = parts.pins();
        this.writeBacks = writeBacks;
        this.delegation = delegation;
        this.kept = kept;
        this.freeSpace = freeSpace;
        this.prefetcher = prefetcher;
    }

    void remove(Call call, InodeId parent, Name name, boolean directory) {
        NamespaceOperations.checkLength(name);
        beforeWaitIfShared(call, parent);
        try (GrantWatch grants = writer.watchGrants()) {
            Attributes victim = find(call, parent, name);
            try (Reservation reservation = quotas.unlink(call, victim);
                    CoveredNames.PendingChange _ =
                            writer.names()
                                    .beginChange(new UnlinkCommand(parent, name, directory))) {
                remove(call, parent, name, directory, victim, grants);
                reservation.use();
            }
        }
        delegation.onRemoved(call);
    }

    /**
     * A change of a shared directory always waits. If the call may not block, it must find that out
     * before it drops the covered names, or its second attempt would look them up at the server.
     */
    private void beforeWaitIfShared(Call call, InodeId directory) {
        if (leases.isSharedDirectory(directory)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
        }
    }

    private void remove(
            Call call,
            InodeId parent,
            Name name,
            boolean directory,
            Attributes victim,
            GrantWatch grants) {
        if (victim.isDirectory()) {
            prefetcher.onRemovingDirectory(call);
        }
        IssuedCommand unlink =
                writer.issue(
                        call.caller(), new UnlinkCommand(parent, name, directory, victim.inode()));
        if (tryRemoveLocally(call, unlink, victim, parent, parent) instanceof CommandOutcome done) {
            notePin(done, victim.inode());
            return;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        closed.beforeCommit(call, victim);
        grants.beforeSubmit();
        List<IssuedCommand> commands = new ArrayList<>(2);
        boolean pinned = pinIfOpen(victim, mayKeep(victim), commands);
        commands.add(unlink);
        try (DirectoryChange change = names.beginChange(parent, victim.inode())) {
            CommandOutcome done =
                    change.submit(
                            call.job(), commands, reply -> notePins(reply, victim.inode(), pinned));
            change.remove(name);
            onRemoved(done, victim, pinned);
        } finally {
            onSent(victim, pinned);
        }
    }

    /**
     * Tries to apply locally a command that removes a link to {@code victim}. An open victim is
     * pinned first, and its state is locked during the command. Returns null if the server must
     * decide.
     */
    private @Nullable CommandOutcome tryRemoveLocally(
            Call call,
            IssuedCommand command,
            @Nullable Attributes victim,
            InodeId one,
            InodeId other) {

        if (prefetcher.goesThroughTree(call, other)) {
            delegation.expectChanges(other);
        }
        boolean mayDecide =
                command.command() instanceof UnlinkCommand
                        ? delegation.beforeRemoval(call, one, wasSynced(victim))
                        : delegation.beforeChange(call, one, other);
        if (!mayDecide) {
            return null;
        }
        closed.beforeQueueing(call, victim);
        if (victim == null) {
            return onRemovedLocally(writer.tryLocal(call.job(), command), null);
        }
        if (!victim.isDirectory() && leases.covers(other, LeaseMode.WRITE)) {
            prefetcher.beforeChange(call, victim.inode());
        }
        CommandOutcome outcome;
        try (FileState locked = access.lock(call, victim.inode())) {
            boolean mayBeLookedUp =
                    command.command() instanceof RenameCommand
                            || kept.hasMissed()
                            || !locked.isMadeHere()
                            || (command.timeNs() - victim.btimeNs() > TEMPORARY_NS
                                    && !delegation.isRemovingMany(call));
            boolean keeps = mayKeep(victim) && victim.linkCount() == 1 && mayBeLookedUp;
            boolean staysOpen = keeps || locked.handles.isOpen();
            boolean pinsNow = staysOpen && locked.handles.isPinUncertain();
            if (!staysOpen && otherMountsMayNeedPending(locked, victim)) {
                return null;
            }
            List<IssuedCommand> commands =
                    pinsNow
                            ? List.of(writer.issuePin(victim.inode(), true), command)
                            : List.of(command);
            outcome = writer.tryLocal(call.job(), commands, new AwaitedUse());
            if (outcome != null && pinsNow) {
                locked.handles.pinned(true);
            }
            if (outcome != null && keeps) {
                kept.keep(locked);
            }
        }
        return onRemovedLocally(outcome, victim);
    }

    private boolean wasSynced(@Nullable Attributes victim) {
        return victim != null
                && victim.isRegular()
                && states.ifPresent(victim.inode()) instanceof FileState state
                && state.wasSynced;
    }

    /**
     * Returns whether a removed file may be kept for a grace period. A file that fills the nodes
     * must not be, because it is removed to free space. The link count is irrelevant while the
     * server decides, because other mounts may remove the other links, and a local application may
     * open the file in the meantime.
     */
    private boolean mayKeep(@Nullable Attributes victim) {
        return victim != null && victim.isRegular() && data.failure(victim.inode()) != Errno.ENOSPC;
    }

    /**
     * Returns whether another mount may need data or timestamps that only this mount has. Such a
     * mount may have the file open after its last link is gone, which only the server knows. The
     * caller has locked the state.
     */
    private boolean otherMountsMayNeedPending(FileState state, Attributes victim) {
        // A pending access time is ignored, because rm(1) has just listed each directory that it
        // removes.
        OwnedFile file = state.ownedOrNull();
        boolean pendingChanges =
                data.isDirty(victim.inode()) || (file != null && file.hasPendingChanges());
        return pendingChanges && !state.isMadeHere();
    }

    /**
     * Forgets the inode that a locally applied command has deleted, if any. Returns the outcome.
     */
    private @Nullable CommandOutcome onRemovedLocally(
            @Nullable CommandOutcome outcome, @Nullable Attributes lookedUp) {
        InodeId gone = outcome == null ? null : outcome.gone();
        if (gone != null) {
            pins.forgetGone(gone);
            noteLastAttributes(gone, lookedUp);
        }
        return outcome;
    }

    private void noteLastAttributes(InodeId gone, @Nullable Attributes lookedUp) {
        if (lookedUp != null && lookedUp.inode().equals(gone) && !lookedUp.isRegular()) {
            cache.sawRemoved(lookedUp);
        }
    }

    private Attributes find(Call call, InodeId parent, Name name) {
        if (name.equals(DOT) || name.equals(DOT_DOT)) {
            throw new FsException(name.equals(DOT) ? Errno.EINVAL : Errno.ENOTEMPTY);
        }
        return names.find(call, parent, name);
    }

    /**
     * Adds a command that pins the victim if it is open here, so that it outlives its last link.
     *
     * @param keeps whether to keep the file open for a grace period ({@link UnlinkGrace})
     */
    private boolean pinIfOpen(
            @Nullable Attributes victim, boolean keeps, List<IssuedCommand> commands) {
        if (victim == null || (!keeps && states.ifPresent(victim.inode()) == null)) {
            return false;
        }
        try (FileState locked = access.lock(victim.inode())) {
            if (keeps) {
                kept.keep(locked);
            }
            if (!locked.handles.isOpen() || !locked.handles.isPinUncertain()) {
                return false;
            }
            locked.handles.pinned(true);
            commands.add(writer.issuePin(victim.inode(), true));
            return true;
        }
    }

    /**
     * Forgets the inode that the server has deleted. Only the outcome identifies this inode,
     * because another mount may have changed the directory entry since the lookup.
     *
     * @param pinned whether the batch included a pin of {@code lookedUp}
     */
    private void onRemoved(CommandOutcome done, @Nullable Attributes lookedUp, boolean pinned) {
        InodeId gone = done.gone();
        if (gone == null) {
            return;
        }
        if ((pinned && lookedUp != null && lookedUp.inode().equals(gone)) || isPinned(gone)) {
            cache.forgetInode(gone);
        } else {
            pins.forgetGone(gone);
            noteLastAttributes(gone, lookedUp);
        }
    }

    /**
     * Records the pins that a reply confirms. The reply may arrive long after the caller has given
     * up, and after the victim was unpinned. Takes no lock.
     *
     * @param pinned whether the batch includes a pin of {@code lookedUp}
     */
    private void notePins(SubmitReply reply, @Nullable InodeId lookedUp, boolean pinned) {
        if (pinned && lookedUp != null) {
            kept.onPinSent(lookedUp);
        }
        reply.getResultsList().forEach(result -> notePin(CommandCodec.decode(result), lookedUp));
    }

    /**
     * Records a pinned file that has lost its last link. If the name has come to refer to a
     * different file since the lookup, the command itself pins that file.
     */
    private void notePin(CommandOutcome done, @Nullable InodeId lookedUp) {
        if (done.unlinked() instanceof InodeId unlinked
                && !(done.inode() instanceof Attributes left && left.linkCount() > 0)) {
            closed.onUnnamed(unlinked);
        }
        if (done.unlinked() != null
                && done.inode() instanceof Attributes victim
                && victim.linkCount() == 0) {
            kept.onUnnamed(victim);
            if (Orphans.isPinnedByRemoval(victim, lookedUp)) {
                kept.onPinSent(victim.inode());
            }
        }
    }

    private void onSent(@Nullable Attributes victim, boolean pinned) {
        if (pinned && victim != null) {
            kept.onPinSent(victim.inode());
        }
    }

    private boolean isPinned(InodeId inode) {
        if (states.ifPresent(inode) == null) {
            return false;
        }
        try (FileState locked = access.lock(inode)) {
            return locked.handles.isPinned();
        }
    }

    void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        NamespaceOperations.checkLength(oldName);
        NamespaceOperations.checkLength(newName);
        beforeWaitIfShared(call, oldParent);
        beforeWaitIfShared(call, newParent);
        try (GrantWatch grants = writer.watchGrants()) {
            rename(call, oldParent, oldName, newParent, newName, flags, grants);
        }
    }

    private void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags,
            GrantWatch grants) {
        Attributes source = names.find(call, oldParent, oldName);
        boolean exchanges = (flags & RenameCommand.EXCHANGE) != 0;
        // The kernel has just looked the name up, and the command copes with a newer file there.
        boolean wasAbsent =
                !exchanges && writer.names().wasAbsent(new EntryName(newParent, newName));
        Attributes victim = wasAbsent ? null : findOrNull(call, newParent, newName);
        if (!source.isDirectory() && leases.covers(oldParent, LeaseMode.WRITE)) {
            prefetcher.beforeChange(call, source.inode());
        }
        InodeId lookedUp = victim == null ? newParent : victim.inode();

        var command = new RenameCommand(oldParent, oldName, newParent, newName, flags, lookedUp);
        try (Reservation there = quotas.move(call, source, oldParent, newParent, victim);
                Reservation back =
                        exchanges && victim != null
                                ? quotas.move(call, victim, newParent, oldParent, source)
                                : Reservation.none();
                Reservation replaced = quotas.unlink(call, exchanges ? null : victim);
                Reservation whiteout =
                        (flags & RenameCommand.WHITEOUT) != 0
                                ? quotas.newInode(call, oldParent)
                                : Reservation.none()) {
            boolean needsServer = there.needsServer() || back.needsServer();
            try (CoveredNames.PendingChange _ = writer.names().beginChange(command)) {
                storeAndRename(call, command, source, victim, needsServer, grants);
            }
            List.of(there, back, replaced, whiteout).forEach(Reservation::use);
        }
        names.onRenamed(source.inode(), newParent, newName);
        if (victim != null && (flags & RenameCommand.EXCHANGE) != 0) {
            names.onRenamed(victim.inode(), oldParent, oldName);
        }
    }

    /** Renames a file. If it replaces another file, its data is stored first (decision 0125). */
    private void storeAndRename(
            Call call,
            RenameCommand command,
            Attributes source,
            @Nullable Attributes victim,
            boolean needsServer,
            GrantWatch grants) {
        if (victim == null && tryRenameToFreeName(call, command, source, needsServer, grants)) {
            return;
        }
        if (victim == null || (command.flags() & RenameCommand.NOREPLACE) == 0) {
            storeIfRegular(call, source);
        }
        if (victim != null && (command.flags() & RenameCommand.EXCHANGE) != 0) {
            storeIfRegular(call, victim);
        }
        rename(call, command, source, victim, needsServer, grants);
    }

    private void storeIfRegular(Call call, Attributes file) {
        if (file.isRegular()) {
            writeBacks.storeWhole(call, file.inode());
        }
    }

    /**
     * Renames a file without waiting for its data to be stored. Returns false, and changes nothing,
     * if space is short or if another mount has taken the new name since its lookup.
     */
    private boolean tryRenameToFreeName(
            Call call,
            RenameCommand asked,
            Attributes source,
            boolean needsServer,
            GrantWatch grants) {
        if ((asked.flags() & RenameCommand.EXCHANGE) != 0
                || !writeBacks.isIncomplete(source.inode())
                || freeSpace.isShort(call)) {
            return false;
        }
        int flags = asked.flags() | RenameCommand.NOREPLACE;
        var command =
                new RenameCommand(
                        asked.oldParent(),
                        asked.oldName(),
                        asked.newParent(),
                        asked.newName(),
                        flags,
                        asked.lookedUp());
        try {
            rename(call, command, source, null, needsServer, grants);
            return true;
        } catch (FsException e) {
            if (e.errno() != Errno.EEXIST || flags == asked.flags()) {
                throw e;
            }
            return false;
        }
    }

    /**
     * @param needsServer see {@link Reservation#needsServer}
     */
    private void rename(
            Call call,
            RenameCommand command,
            Attributes source,
            @Nullable Attributes victim,
            boolean needsServer,
            GrantWatch grants) {
        InodeId oldParent = command.oldParent();
        InodeId newParent = command.newParent();
        int flags = command.flags();
        boolean whitesOut = (flags & RenameCommand.WHITEOUT) != 0;
        boolean replaces = (flags & RenameCommand.EXCHANGE) == 0;
        IssuedCommand rename = writer.issue(call.caller(), command);
        boolean same = victim != null && victim.inode().equals(source.inode());
        Attributes taken = replaces && !same ? victim : null;
        if (!whitesOut
                && !needsServer
                && tryRemoveLocally(call, rename, taken, oldParent, newParent)
                        instanceof CommandOutcome done) {
            notePin(done, command.lookedUp());
            return;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        closed.beforeMove(call, source.inode());
        if (victim != null && !replaces) {
            closed.beforeMove(call, victim.inode());
        }
        closed.beforeCommit(call, taken);
        grants.beforeSubmit();
        List<IssuedCommand> commands = new ArrayList<>(2);
        boolean pinned = replaces && pinIfOpen(victim, mayKeep(victim), commands);
        commands.add(rename.checkingQuota(!oldParent.equals(newParent)));
        List<InodeId> moved =
                victim == null ? List.of(source.inode()) : List.of(source.inode(), victim.inode());
        try (NamespaceWriter.PendingChange _ = writer.change(moved);
                DirectoryChange from = names.beginChange(oldParent);
                DirectoryChange to = names.beginChange(newParent)) {
            CommandOutcome done =
                    to.submit(
                            call.job(),
                            commands,
                            reply -> notePins(reply, command.lookedUp(), pinned));
            from.settled();
            noteRenamed(command, done, from, to);
            onRemoved(done, victim, pinned);
        } finally {
            onSent(victim, pinned);
        }
    }

    /**
     * Updates the caches after the server has executed a rename. Only the outcome can be trusted,
     * because another mount may have changed both entries since they were looked up.
     */
    private void noteRenamed(
            RenameCommand rename, CommandOutcome done, DirectoryChange from, DirectoryChange to) {
        Attributes moved = Objects.requireNonNull(done.moved());
        cache.sawAt(moved.inode(), rename.newParent(), rename.newName());
        learnParent(moved, rename.newParent());
        if (rename.flags() == RenameCommand.EXCHANGE) {
            from.forget(rename.oldName());
            to.forget(rename.newName());
            if (done.inode() != null) {
                learnParent(done.inode(), rename.oldParent());
            }
        } else if (!moved.isDirectory() && moved.linkCount() > 1) {
            // If both names are links to this file, the rename has changed nothing, and the
            // outcome does not show whether that is the case.
            from.forgetWithPosition(rename.oldName());
            to.forgetWithPosition(rename.newName());
        } else {
            if ((rename.flags() & RenameCommand.WHITEOUT) != 0) {
                from.forgetWithPosition(rename.oldName());
            } else {
                from.remove(rename.oldName());
            }
            to.put(rename.newName(), new Child(moved.inode(), moved.type(), done.entryPosition()));
        }
    }

    private void learnParent(Attributes moved, InodeId parent) {
        CachedDirectory cached =
                moved.isDirectory() ? cache.directoryIfPresent(moved.inode()) : null;
        if (cached != null) {
            cached.learnParent(parent);
        }
    }

    private @Nullable Attributes findOrNull(Call call, InodeId parent, Name name) {
        try {
            return names.find(call, parent, name);
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT) {
                return null;
            }
            throw e;
        }
    }
}
