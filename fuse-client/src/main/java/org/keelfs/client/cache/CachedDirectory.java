package org.keelfs.client.cache;

import java.util.Collection;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.cache.PrefetchWindow.Need;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;

/**
 * The cached entries of one directory, which are valid while the mount holds a lease on it. The
 * cache may know some entries and some names that are absent, or the complete listing. Guarded by
 * itself.
 *
 * <p>A reply from the server may be older than a change made by this mount. A caller therefore
 * takes a {@link #ticket} before it sends a request, and passes the ticket in with the reply. The
 * cache ignores the reply if a change happened in between.
 */
public final class CachedDirectory {
    /**
     * The maximum number of cached entries per directory, at about 150 bytes each. For a larger
     * directory the most recent entries are kept, because an application that scans it needs those.
     * If this mount has seen the directory grow, a filter identifies absent names, so that adding
     * files stays fast.
     */
    static final int ENTRIES_MAX = 100_000;

    /** A position beyond every entry. */
    public static final long END = Long.MAX_VALUE;

    /** An entry: inode, type, and its position, which is the readdir cookie. */
    public record Child(InodeId inode, FileType type, long position) {}

    private static final Child ABSENT = new Child(new InodeId(0), FileType.REGULAR, 0);

    /** Number of entries in the whole cache. */
    private final AtomicLong total;

    /** The cached entries, in the order in which they were learned. */
    private final Map<Name, Child> children = new LinkedHashMap<>();

    private final TreeMap<Long, Name> byPosition = new TreeMap<>();

    /** All entries up to this position are known; {@link #END} when the list is complete. */
    private long knownTo;

    /**
     * A filter that contains all names missing from {@link #children}. It exists for a directory
     * that was complete until it grew too large, and is null otherwise.
     */
    private @Nullable NameFilter names;

    private long changes;
    private int changesUnderWay;
    private @Nullable InodeId parent;
    private boolean dropped;
    private final Map<Need, PrefetchWindow> windows = new EnumMap<>(Need.class);

    CachedDirectory(AtomicLong total) {
        this.total = total;
    }

    /** Position of the next entry, or 0 when only the server knows it. */
    private long nextPosition;

    /** A directory that this mount has just made: complete and empty. */
    static CachedDirectory newlyMade(InodeId parent, AtomicLong total) {
        var directory = new CachedDirectory(total);
        directory.knownTo = END;
        directory.parent = parent;
        directory.nextPosition = EntryRow.FIRST_POSITION;
        return directory;
    }

    /** The window that decides about prefetches in this directory. */
    public synchronized PrefetchWindow window(Need need) {
        return windows.computeIfAbsent(need, PrefetchWindow::new);
    }

    /**
     * Returns the child, a child with inode 0 if the name is known to be absent, or null if this is
     * unknown.
     */
    public synchronized @Nullable Child find(Name name) {
        Child child = children.get(name);
        boolean knowsAll = isComplete() || (names != null && !names.mayHave(name));
        return child == null && knowsAll && changesUnderWay == 0 ? ABSENT : child;
    }

    /** Whether this child means that the name is absent. */
    public static boolean isAbsence(Child child) {
        return child.inode.value() == 0;
    }

    public synchronized boolean isComplete() {
        return knownTo == END;
    }

    /** All entries up to this position are known; {@link #END} when the list is complete. */
    public synchronized long knownTo() {
        return knownTo;
    }

    /** Returns whether adding an entry would evict another one. */
    public synchronized boolean isFull() {
        return children.size() >= ENTRIES_MAX;
    }

    /** Whether {@link #find} recognises nearly all absent names. */
    public synchronized boolean knowsAbsences() {
        return isComplete() || names != null;
    }

    /** The inode of "..", or null when unknown. */
    public synchronized @Nullable InodeId parent() {
        return parent;
    }

    public synchronized void learnParent(InodeId inode) {
        parent = inode;
    }

    /** Position of the next entry while WRITE is held, or 0 when unknown. */
    public synchronized long nextPosition() {
        return nextPosition;
    }

    /**
     * Records the next position after a change by this mount has used one. Call it between
     * beginChange and endChange.
     */
    public synchronized void nextPosition(long position) {
        nextPosition = position;
    }

    /**
     * Records the next position from the server's reply to a request that was sent with this
     * ticket.
     */
    public synchronized void learnNextPosition(long ticket, long position) {
        if (isGood(ticket)) {
            nextPosition = Math.max(nextPosition, position);
        }
    }

    /**
     * Returns a ticket, which the caller takes before it sends a request to the server. The result
     * is -1, which is never valid, while a change is in progress.
     */
    public synchronized long ticket() {
        return changesUnderWay > 0 ? -1 : changes;
    }

    /**
     * Announces that a change to this directory is about to be sent, which invalidates all tickets.
     */
    public synchronized void beginChange() {
        changesUnderWay++;
        changes++;
    }

    /** The change has succeeded or failed. */
    public synchronized void endChange() {
        changesUnderWay--;
        changes++;
    }

    /** Returns whether a reply with this ticket is still valid. */
    private boolean isGood(long ticket) {
        return ticket >= 0 && ticket == changes;
    }

    public synchronized void learn(long ticket, Name name, Child child) {
        if (isGood(ticket)) {
            put(name, child);
        }
    }

    public synchronized void learnAbsence(long ticket, Name name) {
        if (isGood(ticket) && !isComplete() && children.size() < ENTRIES_MAX) {
            set(name, ABSENT);
        }
    }

    /**
     * Records that, since taking the ticket, the caller has read and cached all entries beyond
     * {@code after}, up to {@code last}. The listing is complete once such pages cover it from the
     * start to {@link #END}. Pages that follow a gap are ignored, because the cache may lack the
     * entries in the gap.
     */
    public synchronized void learnListed(long ticket, long after, long last) {
        if (!isGood(ticket) || dropped || after > knownTo || children.size() >= ENTRIES_MAX) {
            return;
        }
        knownTo = Math.max(knownTo, last);
        if (isComplete()) {
            int before = weight(children.keySet());
            children.values().removeIf(CachedDirectory::isAbsence);
            total.addAndGet(weight(children.keySet()) - before);
        }
    }

    /**
     * Records an entry that a change by this mount has added. Call it between beginChange and
     * endChange.
     */
    public synchronized void put(Name name, Child child) {
        if (children.size() >= ENTRIES_MAX && !children.containsKey(name)) {
            if (isComplete() && names == null) {
                names = new NameFilter();
                total.addAndGet(NameFilter.ENTRIES);
            }
            forget(children.keySet().iterator().next());
        }
        set(name, child);
        if (dropped || child.position <= 0) {
            knownTo = 0;
        }
    }

    private void set(Name name, Child child) {
        remove(name);
        if (dropped) {
            return;
        }
        children.put(name, child);
        total.addAndGet(weight(name));
        if (child.position > 0) {
            byPosition.put(child.position, name);
        }
    }

    /** Records that a change by this mount has removed an entry. */
    public synchronized void putAbsence(Name name) {
        remove(name);
        if (!isComplete() && children.size() < ENTRIES_MAX) {
            set(name, ABSENT);
        }
    }

    private void remove(Name name) {
        Child old = children.remove(name);
        if (old != null) {
            total.addAndGet(-weight(name));
        }
        if (old != null && old.position > 0) {
            byPosition.remove(old.position);
        }
    }

    /** Marks the name as unknown, even if the directory was complete. */
    public synchronized void forget(Name name) {
        remove(name);
        mayHave(name);
        knownTo = 0;
    }

    private void mayHave(Name name) {
        if (names != null) {
            names.add(name);
        }
    }

    /** One entry of a listing. */
    public record Listed(Name name, Child child) {}

    /**
     * Returns the first entry after a position, or null at the end. Valid only for a complete
     * directory.
     */
    public synchronized @Nullable Listed after(long position) {
        Map.Entry<Long, Name> next = byPosition.higherEntry(position);
        if (next == null) {
            return null;
        }
        Child child = children.get(next.getValue());
        return child == null ? null : new Listed(next.getValue(), child);
    }

    /**
     * Returns the known entries after a position, in order. There may be unknown entries between
     * them.
     */
    public synchronized List<Child> following(long position, int limit) {
        return byPosition.tailMap(position, false).values().stream()
                .limit(limit)
                .map(children::get)
                .filter(Objects::nonNull)
                .toList();
    }

    /**
     * Position of the last entry, or 0 without entries. {@link PrefetchWindow#UNLISTED}, a negative
     * number, when the directory is not complete.
     */
    public synchronized long lastPosition() {
        if (!isComplete()) {
            return PrefetchWindow.UNLISTED;
        }
        return byPosition.isEmpty() ? 0 : byPosition.lastKey();
    }

    /** Forgets all entries. */
    synchronized void shrink() {
        total.addAndGet(-weight(children.keySet()) - (names == null ? 0 : NameFilter.ENTRIES));
        names = null;
        children.clear();
        byPosition.clear();
        knownTo = 0;
    }

    /**
     * Called when the cache has removed this directory. This object stores nothing from then on.
     */
    synchronized void drop() {
        dropped = true;
        shrink();
    }

    /**
     * Returns how many entries a name counts as against an entry limit. A long name doubles the
     * heap usage of its entry.
     */
    public static int weight(Name name) {
        return name.length() > 64 ? 2 : 1;
    }

    /** The sum of {@link #weight(Name)}. */
    public static int weight(Collection<Name> names) {
        return names.stream().mapToInt(CachedDirectory::weight).sum();
    }
}
