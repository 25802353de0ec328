package org.keelfs.metadata.lock.table;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockSteps;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * The held and awaited file locks of all inodes on the server, with the wait-for graph that is used
 * to detect deadlocks. Owned by the lock table.
 *
 * <p>Only fcntl(2) locks fail with EDEADLK; flock(2) has no such error. A process with several
 * threads counts as waiting when one thread waits, as in Linux. OFD locks look like fcntl locks of
 * another owner here, so a cycle of them fails with EDEADLK too, whereas in Linux they would wait
 * forever.
 */
final class LockWaits {
    /**
     * @param number the session's number for the wait
     */
    record Wait(InodeId inode, long token, long number, LockOwner owner) {
        private void end(boolean granted, LockEffects out) {
            out.waitEnded(owner.session(), inode, number, granted);
        }
    }

    private final Map<InodeId, InodeLocks> inodes = new LinkedHashMap<>();
    private final Map<Long, Wait> waits = new LinkedHashMap<>();

    /** Waits for fcntl locks by owner: the edges of the graph. */
    private final Map<LockOwner, Set<Wait>> byOwner = new LinkedHashMap<>();

    private final ObjIntConsumer<SessionId> counts;
    final LockSteps steps = new LockSteps();
    private long lastToken;

    /**
     * @param counts gets each change of the number of ranges and waits of a session
     */
    LockWaits(ObjIntConsumer<SessionId> counts) {
        this.counts = counts;
    }

    @Nullable InodeLocks find(InodeId inode) {
        return inodes.get(inode);
    }

    InodeLocks locks(InodeId inode) {
        return inodes.computeIfAbsent(inode, _ -> new InodeLocks(this::count, steps));
    }

    private void count(RangeLock range, int change) {
        counts.accept(range.owner().session(), change);
    }

    int waitCount() {
        return waits.size();
    }

    /** Forgets the locks of an inode: they are delegated, or there are none. */
    void drop(InodeId inode) {
        InodeLocks locks = inodes.remove(inode);
        Invariant.check(locks == null || !locks.hasWaits(), "dropped an inode that is waited for");
        if (locks != null) {
            locks.held().forEach(lock -> count(lock, -1));
        }
    }

    /** The wait of this number, or null. */
    @Nullable Wait waitOf(InodeId inode, LockOwner owner, long number) {
        InodeLocks locks = inodes.get(inode);
        if (locks != null) {
            for (Map.Entry<Long, RangeLock> entry : locks.waits().entrySet()) {
                Wait wait = byToken(entry.getKey());
                if (wait.number == number && wait.owner.equals(owner)) {
                    return wait;
                }
            }
        }
        return null;
    }

    /** All waits for locks of this inode. */
    List<Wait> on(InodeId inode) {
        return locks(inode).waits().keySet().stream().map(this::byToken).toList();
    }

    private Wait byToken(long token) {
        Wait wait = waits.get(token);
        Invariant.check(wait != null, "an unknown wait");
        return java.util.Objects.requireNonNull(wait);
    }

    /** Gives a free lock to its owner. */
    void grant(InodeId inode, RangeLock lock, LockEffects out) {
        locks(inode).put(lock);
        refuseNewCycles(inode, lock, out);
        settle(inode, out);
    }

    void unlock(InodeId inode, RangeLock range, LockEffects out) {
        locks(inode).remove(range);
        settle(inode, out);
    }

    void await(InodeId inode, RangeLock wanted, long number) {
        Wait wait = new Wait(inode, ++lastToken, number, wanted.owner());
        locks(inode).await(wait.token, wanted);
        waits.put(wait.token, wait);
        counts.accept(wait.owner.session(), 1);
        if (wait.owner.kind() == LockKind.POSIX) {
            byOwner.computeIfAbsent(wait.owner, _ -> new LinkedHashSet<>()).add(wait);
        }
    }

    void leave(Wait wait) {
        boolean _ = locks(wait.inode).leave(wait.token);
        forget(wait);
    }

    private void forget(Wait wait) {
        waits.remove(wait.token);
        counts.accept(wait.owner.session(), -1);
        Set<Wait> own = byOwner.get(wait.owner);
        if (own != null && own.remove(wait) && own.isEmpty()) {
            byOwner.remove(wait.owner);
        }
    }

    void removeSession(InodeId inode, SessionId session, LockEffects out) {
        InodeLocks locks = inodes.get(inode);
        if (locks != null) {
            locks.remove(session, token -> forget(byToken(token)));
            settle(inode, out);
        }
    }

    /**
     * Grants released locks to the waiting requests. If that takes too many steps, the remaining
     * waits are dropped and their sessions repeat the requests, each at its own cost.
     */
    void settle(InodeId inode, LockEffects out) {
        InodeLocks locks = locks(inode);
        InodeLocks.Granted granted;
        while ((granted = locks.grantNext()) != null) {
            Wait wait = byToken(granted.token());
            forget(wait);
            wait.end(true, out);
            refuseNewCycles(inode, granted.lock(), out);
        }
        if (!steps.areLeft()) {
            List<Wait> dismissed = on(inode);
            dismissed.forEach(this::leave);
            dismissed.stream()
                    .map(wait -> wait.owner.session())
                    .distinct()
                    .forEach(session -> out.askAgain(session, inode));
        }
    }

    /** Whether a wait for this lock would close a cycle. As in Linux, the search has a limit. */
    boolean wouldDeadlock(InodeId inode, RangeLock wanted) {
        if (wanted.owner().kind() != LockKind.POSIX || byOwner.isEmpty() || !steps.areLeft()) {
            return false;
        }
        Set<LockOwner> seen = new LinkedHashSet<>();
        ArrayDeque<LockOwner> open = new ArrayDeque<>();
        locks(inode).forEachBlocker(wanted, open::add);
        while (!open.isEmpty() && steps.areLeft()) {
            LockOwner owner = open.removeFirst();
            if (owner.equals(wanted.owner())) {
                return true;
            }
            if (seen.add(owner)) {
                for (Wait wait : byOwner.getOrDefault(owner, new LinkedHashSet<>())) {
                    InodeLocks locks = locks(wait.inode);
                    RangeLock awaited = locks.waitFor(wait.token);
                    if (awaited != null && steps.areLeft()) {
                        locks.forEachBlocker(awaited, open::add);
                    }
                }
            }
        }
        return false;
    }

    /**
     * Refuses the waits that a new lock has turned into a cycle. This happens when another thread
     * of the new owner waits.
     */
    private void refuseNewCycles(InodeId inode, RangeLock got, LockEffects out) {
        if (!byOwner.containsKey(got.owner())) {
            return;
        }
        InodeLocks locks = locks(inode);
        List<Wait> refused = new ArrayList<>();
        for (Map.Entry<Long, RangeLock> entry : List.copyOf(locks.waits().entrySet())) {
            steps.take();
            if (entry.getValue().conflicts(got) && wouldDeadlock(inode, entry.getValue())) {
                Wait wait = byToken(entry.getKey());
                leave(wait);
                refused.add(wait);
            }
        }
        refused.forEach(wait -> wait.end(false, out));
    }

    /** The locks that this session waits for. */
    List<LockTable.Blocker> blockers(SessionId waiting) {
        var blockers = new ArrayList<LockTable.Blocker>();
        steps.beginInput();
        for (Wait wait : waits.values()) {
            if (!wait.owner.session().equals(waiting) || !steps.areLeft()) {
                continue;
            }
            InodeLocks locks = locks(wait.inode);
            RangeLock wanted = locks.waitFor(wait.token);
            RangeLock held = wanted == null ? null : locks.conflict(wanted);
            if (held != null) {
                blockers.add(
                        new LockTable.Blocker(wait.inode, held.owner().session(), held.process()));
            }
        }
        return blockers;
    }

    void invariants() {
        int count = 0;
        for (Map.Entry<InodeId, InodeLocks> entry : inodes.entrySet()) {
            InodeLocks locks = entry.getValue();
            locks.invariants();
            count += locks.waits().size();
            for (RangeLock wanted : locks.waits().values()) {
                Invariant.check(!wouldDeadlock(entry.getKey(), wanted), "a cycle of waits");
            }
        }
        Invariant.check(count == waits.size(), "%d waits counted as %d", count, waits.size());
    }
}
