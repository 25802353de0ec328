package org.keelfs.client.namespace;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.NamespaceCommand;

/**
 * Caches entries of shared directories, although no lease on the directory covers them
 * (docs/design/sharing.md). Before another mount removes or renames an entry, the server recalls
 * the leases on the entry's inode. A name is therefore valid for as long as this mount holds the
 * lease that came with it. The mount's own commands recall nothing, and are announced with {@link
 * #beginChange} instead.
 *
 * <p>Replies are processed on the event loop, in the order in which the server sent them. A reply
 * that arrives after the reply to a command therefore includes that command's effect. Thread-safe.
 */
public final class CoveredNames {
    /** Maximum number of entries, at about 200 bytes each. */
    private static final int ENTRIES_MAX = 20_000;

    private sealed interface Known {}

    private record Present(InodeId inode, BooleanSupplier isLeased) implements Known {}

    /** The name was absent when {@link #writeLeases} had this value. */
    private record WasAbsent(long writeLeases) implements Known {}

    private final Leases leases;
    private final BooleanSupplier isSettled;
    private final Map<EntryName, Known> entries = BoundedMap.lru(ENTRIES_MAX);

    /** The number of this mount's commands in progress for each entry. */
    private final Map<EntryName, Integer> changing = new HashMap<>();

    /** Counts the WRITE leases that the mount has received on inodes that already existed. */
    private long writeLeases;

    /**
     * @param isSettled whether the outcome of all commands is known whose callers have given up
     */
    CoveredNames(Leases leases, BooleanSupplier isSettled) {
        this.leases = leases;
        this.isSettled = isSettled;
    }

    /** Returns the inode that has this name, or null if that is not known. */
    public synchronized @Nullable InodeId find(EntryName name) {
        return entries.get(name) instanceof Present present && present.isLeased.getAsBoolean()
                ? present.inode
                : null;
    }

    /**
     * Returns whether a rename may treat this name as absent. Another mount may have created it in
     * the meantime, so this must never be shown to an application. But the file there cannot be one
     * with changes that only this mount knows.
     */
    public synchronized boolean wasAbsent(EntryName name) {
        return entries.get(name) instanceof WasAbsent absent && absent.writeLeases == writeLeases;
    }

    /** Records an entry whose inode's lease the mount has just accepted. */
    public synchronized void learn(EntryName name, InodeId inode) {
        learn(name, 0, present(inode));
    }

    /** Records that the server has not found this name. */
    public synchronized void learnAbsence(EntryName name) {
        learn(name, 0, new WasAbsent(writeLeases));
    }

    private Present present(InodeId inode) {
        return new Present(inode, leases.watch(inode, LeaseMode.PERMISSIONS));
    }

    private void learn(EntryName name, int ownChanges, Known known) {
        if (leases.isSharedDirectory(name.directory())
                && changing.getOrDefault(name, 0) == ownChanges
                && isSettled.getAsBoolean()) {
            entries.put(name, known);
        }
    }

    public synchronized void forget(EntryName name) {
        entries.remove(name);
    }

    /** Forgets everything, because a suspension can break a lease and grant it again unnoticed. */
    public synchronized void clear() {
        entries.clear();
    }

    /** Called when the mount receives WRITE on an inode that it has not just created. */
    public synchronized void onWriteAcquired() {
        writeLeases++;
    }

    /**
     * Forgets the entries that a command of this mount is about to change, and learns nothing about
     * them until the result is closed. That must be after the command's reply, or its failure.
     */
    public synchronized PendingChange beginChange(NamespaceCommand<?> command) {
        List<EntryName> names = command.changedEntries();
        for (EntryName name : names) {
            entries.remove(name);
            changing.merge(name, 1, Integer::sum);
        }
        return new PendingChange(names);
    }

    /** A command in progress. */
    public final class PendingChange implements AutoCloseable {
        private final List<EntryName> names;

        private PendingChange(List<EntryName> names) {
            this.names = names;
        }

        /** Records the inode that the command has created, whose lease has just been accepted. */
        public void onCreated(InodeId inode) {
            synchronized (CoveredNames.this) {
                learn(names.getFirst(), 1, present(inode));
            }
        }

        @Override
        public void close() {
            synchronized (CoveredNames.this) {
                names.forEach(
                        name -> changing.computeIfPresent(name, (_, n) -> n == 1 ? null : n - 1));
            }
        }
    }
}
