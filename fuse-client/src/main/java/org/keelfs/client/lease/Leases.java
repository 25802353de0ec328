package org.keelfs.client.lease;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/**
 * Acquires the mount's leases from the metadata server and lets operations use them. A lease
 * permits the mount to cache (READ) or change (WRITE) an inode, and is not returned while an
 * operation uses it. {@link LeaseReturns} handles recalls. Thread-safe. Each inode has one lock,
 * and no thread waits for anything else while it holds this lock.
 *
 * <p>The event loop applies grants and recalls in the order in which the server sent them.
 */
public final class Leases {
    /**
     * Interval at which a waiting thread checks its lease again. Polling is needed because the
     * lease can become usable without a signal: when the session is renewed, or when the request
     * has begun to block the recall, in which case the signal at the end of the recall would never
     * come.
     */
    private static final long POLL_INTERVAL_NS = 20_000_000;

    final LeaseEntries entries;
    final TimeSlices slices = new TimeSlices();
    private final LookupLayouts lookupLayouts = new LookupLayouts();
    private final MetadataSession session;
    private final Deadlines deadlines;
    private volatile boolean hasUnknownPages;
    private volatile Function<InodeId, Consumer<Layout>> expectLayout = _ -> _ -> {};

    public Leases(MetadataSession session, long operationTimeoutMs) {
        this.session = session;
        this.entries = new LeaseEntries(session.record());
        this.deadlines = new Deadlines(operationTimeoutMs, session.deadlines().progress());
    }

    /**
     * Connects the data path, which takes the layouts that come with grants of WRITE.
     *
     * @param expect is called before each request. Its result runs on the event loop, before the
     *     first use of the lease
     */
    public void connect(Function<InodeId, Consumer<Layout>> expect) {
        expectLayout = expect;
    }

    /** Returns the deadlines after which an operation fails with EIO. */
    public Deadlines deadlines() {
        return deadlines;
    }

    private boolean isInTime() {
        return session.leasesLeftNs() > 0;
    }

    /** Nanoseconds for which the kernel may rely on the current leases. */
    public long remainingNs() {
        return session.leasesLeftNs();
    }

    /** Nanoseconds for which the kernel may rely on state under READ; 0 without this lease. */
    public long coveredNs(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        return entry != null && isInTime() && entry.tryAnswer() ? remainingNs() : 0;
    }

    /** Returns whether applications may currently see cached state of this inode. Takes no lock. */
    public boolean covers(InodeId inode, LeaseMode needed) {
        LeaseEntry entry = entries.get(inode);
        return entry != null && isInTime() && entry.covers(needed);
    }

    /**
     * Returns a test of whether the current lease still {@link #covers} reading and has been held
     * without interruption. A change between READ and WRITE is not an interruption. Takes no lock.
     */
    public BooleanSupplier watch(InodeId inode) {
        return watch(inode, LeaseMode.READ);
    }

    /** Like {@link #watch(InodeId)}, for a lease that covers the given mode. */
    public BooleanSupplier watch(InodeId inode, LeaseMode needed) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null) {
            return () -> false;
        }
        long gaps = entry.gaps();
        boolean held = entry.holder.mode().covers(needed);
        return () -> held && isInTime() && entry.covers(needed) && entry.gaps() == gaps;
    }

    /**
     * Returns a test of whether the mount still has the current lease in its current mode. Unlike
     * {@link #watch(InodeId)}, it stays true during a recall, for the calls that the recall waits
     * for. Takes no lock.
     */
    public BooleanSupplier watchHeld(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null) {
            return () -> false;
        }
        long gaps = entry.gaps();
        LeaseMode mode = entry.holder.mode();
        return () -> entry.holder.mode() == mode && entry.gaps() == gaps;
    }

    /** The mode that the mount holds, also while the lease is being returned. Takes no lock. */
    public LeaseMode mode(InodeId inode) {
        return entries.get(inode) instanceof LeaseEntry entry
                ? entry.holder.mode()
                : LeaseMode.NONE;
    }

    /** Whether other mounts are changing this directory too, so that the server serves it. */
    public boolean isSharedDirectory(InodeId inode) {
        return mode(inode) == LeaseMode.PERMISSIONS;
    }

    /**
     * Nanoseconds for which the kernel may keep a file's attributes: 0 without a lease, or when
     * other mounts use the file too.
     */
    public long kernelMayKeepNs(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        boolean may = entry != null && isInTime() && entry.tryLetKernelKeep();
        return may ? remainingNs() : 0;
    }

    /**
     * Records that the kernel has forgotten the inode, so that a recall need not wait for replies
     * in flight. Never waits.
     */
    public void onForgotten(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry != null) {
            entry.onForgotten();
        }
    }

    /** A handle is being closed, and the kernel may keep its pages. Never waits. */
    public void onCachedHandleClosing(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry != null) {
            entry.kernelMayKeep = true;
        }
    }

    /** Whether the mount has the lease, also while it is being returned. */
    public boolean holds(InodeId inode, LeaseMode needed) {
        return mode(inode).covers(needed);
    }

    /**
     * Starts using a lease that the mount holds, or returns null if the server must grant it first.
     * Never waits.
     */
    public @Nullable LeaseUse tryUse(InodeId inode, LeaseMode needed, boolean kernelIo) {
        return tryUse(inode, needed, kernelIo, LeaseOptions.NONE);
    }

    /** Like {@link #tryUse(InodeId, LeaseMode, boolean)}, for a caller that may accept DIRECT. */
    public @Nullable LeaseUse tryUse(
            InodeId inode, LeaseMode needed, boolean kernelIo, LeaseOptions options) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null || !isInTime()) {
            return null;
        }
        try (LeaseEntry _ = entry.lock()) {
            return entry.tryUse(needed, kernelIo, options);
        }
    }

    /**
     * Briefly reads state that is cached under a READ lease. This also works during a recall, until
     * the kernel's caches have been invalidated. Never waits.
     *
     * @param view must not wait, and the caller must not cache any of its result
     * @return null if the server must grant the lease first
     */
    public <T> @Nullable T look(InodeId inode, Supplier<@Nullable T> view) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null || !isInTime()) {
            return null;
        }
        LeaseUse use;
        try (LeaseEntry _ = entry.lock()) {
            use = entry.tryLook(LeaseMode.READ);
        }
        try (use) {
            return use == null ? null : view.get();
        }
    }

    /** Records that an application has to wait for this lease. Never waits. */
    public void onWanted(InodeId inode) {
        slices.onWanted(inode);
    }

    /** The layouts that came with grants. */
    public LookupLayouts lookupLayouts() {
        return lookupLayouts;
    }

    /**
     * Returns a test of whether the mount still holds exactly this READ grant, which it has just
     * accepted.
     */
    public BooleanSupplier watchGrant(LeaseGrant grant) {
        var inode = new InodeId(grant.getInode());
        BooleanSupplier held = watch(inode);
        LeaseEntry entry = entries.get(inode);
        return () ->
                entry != null
                        && held.getAsBoolean()
                        && !entry.covers(LeaseMode.WRITE)
                        && entry.generation() == grant.getGeneration();
    }

    /** Whether the kernel should not cache handles that are opened now. */
    public boolean isContended(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        return entry != null && entry.isContended();
    }

    /**
     * Starts using a lease, and acquires it from the server if necessary. May wait. Fails with
     * ESTALE if the inode no longer exists.
     *
     * @param needed the required mode, which may increase during the wait; a weaker grant is then
     *     not accepted. Must not wait.
     * @param kernelIo whether the kernel may need the reply before it can drop its pages, in which
     *     case a lease that is being recalled is also accepted. May change during the wait. Must
     *     not wait.
     * @param learn caches what comes with a new grant, before any user sees it. Runs on the event
     *     loop.
     */
    public LeaseUse use(
            InodeId inode,
            Supplier<LeaseMode> needed,
            BooleanSupplier kernelIo,
            LeaseOptions options,
            Consumer<AcquireLeaseReply> learn) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        long deadlineNs = deadlines.next();
        onWanted(inode);
        while (true) {
            LeaseEntry entry;
            try (LeaseEntry locked = entries.locked(inode)) {
                entry = locked;
                LeaseUse held =
                        isInTime()
                                ? entry.tryUse(needed.get(), kernelIo.getAsBoolean(), options)
                                : null;
                if (held != null) {
                    return held;
                }
                // The server would queue a request behind a recall of the expired lease, which
                // waits for the kernel's page. The next renewal makes the lease usable again.
                boolean isExpired =
                        kernelIo.getAsBoolean()
                                && !isInTime()
                                && entry.holder.mode().covers(needed.get());
                // The server may not know an inode yet that this mount created.
                if (isExpired
                        || entry.acquiring
                        || entry.holder.isReturning()
                        || entry.holder.isGrantPending()) {
                    entry.awaitChange(deadlines.leftNs(deadlineNs), POLL_INTERVAL_NS, inode);
                    continue;
                }
                entry.acquiring = true;
            }
            long askedNs = System.nanoTime();
            LeaseUse use =
                    acquire(
                            inode,
                            entry,
                            needed,
                            options,
                            deadlineNs,
                            learn.andThen(
                                    _ -> slices.onAcquired(inode, System.nanoTime() - askedNs)));
            if (use != null) {
                return use;
            }
        }
    }

    /**
     * Requests the lease from the server. Returns null if the grant is already recalled or too
     * weak, in which case the caller retries.
     */
    private @Nullable LeaseUse acquire(
            InodeId inode,
            LeaseEntry entry,
            Supplier<LeaseMode> needed,
            LeaseOptions options,
            long deadlineNs,
            Consumer<AcquireLeaseReply> learn) {
        try (var use = new AwaitedUse()) {
            if (deadlines.isOver(deadlineNs)) {
                throw new FsException(Errno.EIO, inode + ": no lease within the deadline");
            }
            Consumer<Layout> open = expectLayout.apply(inode);
            AcquireLeaseReply answer =
                    session.call(
                            Rpcs.ACQUIRE_LEASE,
                            id ->
                                    AcquireLeaseRequest.newBuilder()
                                            .setSession(id)
                                            .setInode(inode.value())
                                            .setMode(WireModes.toWire(needed.get()))
                                            .setUnlessShared(options.unlessShared())
                                            .setAddsNoNames(options.addsNoNames())
                                            .setAcceptsDirect(options.acceptsDirect())
                                            .setDirectWriteEnd(options.directWriteEnd())
                                            .setLayout(
                                                    options.wantsLayout()
                                                            && mode(inode) == LeaseMode.NONE)
                                            .build(),
                            reply -> onAcquired(reply, needed.get(), options, learn, open, use));
            if (answer.getErrno() != 0) {
                throw refusal(inode, Errno.of(answer.getErrno()));
            }
            return use.take();
        } finally {
            endAcquiring(entry);
        }
    }

    private static FsException refusal(InodeId inode, Errno errno) {
        return new FsException(
                errno,
                switch (errno) {
                    case EBUSY ->
                            "an unreachable host was building its directory (see keelfs status)";
                    case EIO ->
                            "at the time of the snapshot, an unreachable host was building its directory";
                    default -> inode + ": no lease";
                });
    }

    private static void endAcquiring(LeaseEntry entry) {
        try (LeaseEntry _ = entry.lock()) {
            entry.acquiring = false;
            entry.changed.signalAll();
        }
    }

    /**
     * Asks with one call for WRITE on those inodes that have no lease. The server leaves out busy
     * ones. Waits.
     *
     * <p>Other threads that need one of the leases wait for this call, and do not ask the server. A
     * request of theirs could queue behind a recall that waits for a page which they keep locked.
     *
     * @param learn as for {@link #use}
     */
    public void acquireForWriting(List<InodeId> inodes, Consumer<AcquireLeaseReply> learn) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        var request = AcquireLeasesRequest.newBuilder();
        List<LeaseEntry> asked = new ArrayList<>();
        for (InodeId inode : inodes) {
            try (LeaseEntry entry = entries.locked(inode)) {
                if (entry.holder.mode() == LeaseMode.NONE
                        && !entry.holder.isReturning()
                        && !entry.acquiring) {
                    entry.acquiring = true;
                    asked.add(entry);
                    request.addInodes(inode.value());
                }
            }
        }
        if (asked.isEmpty()) {
            return;
        }
        try {
            var _ =
                    session.call(
                            Rpcs.ACQUIRE_LEASES,
                            id -> request.setSession(id).build(),
                            reply -> onGrants(reply, learn));
        } finally {
            asked.forEach(Leases::endAcquiring);
        }
    }

    private void onGrants(AcquireLeasesReply reply, Consumer<AcquireLeaseReply> learn) {
        for (AcquireLeaseReply one : reply.getGrantsList()) {
            onGrant(one.getLease(), () -> learn.accept(one));
        }
    }

    private void onAcquired(
            AcquireLeaseReply reply,
            LeaseMode needed,
            LeaseOptions options,
            Consumer<AcquireLeaseReply> learn,
            Consumer<Layout> open,
            AwaitedUse use) {
        LeaseMode granted = WireModes.fromWire(reply.getLease().getMode());
        if (granted.covers(needed) || (granted == LeaseMode.DIRECT && options.acceptsDirect())) {
            // If the mount has the lease already, it may have changed the chunk of this layout.
            boolean isFirst = mode(new InodeId(reply.getLease().getInode())) == LeaseMode.NONE;
            accept(
                    reply.getLease(),
                    entry -> {
                        learn.accept(reply);
                        if (isFirst && reply.hasLayout()) {
                            open.accept(reply.getLayout());
                        }
                        use.begin(() -> entry.tryUse(needed, false, options));
                    });
        }
    }

    /**
     * Accepts a grant that came with a reply. Runs on the event loop.
     *
     * @param learn caches what came with the grant. Runs only when the mount may cache it under
     *     READ or WRITE, and before any later recall. Must not wait.
     */
    public void onGrant(LeaseGrant grant, Runnable learn) {
        accept(
                grant,
                entry -> {
                    if (entry.holder.mode().covers(LeaseMode.READ)) {
                        learn.run();
                    }
                });
    }

    /** Like {@link #onGrant(LeaseGrant, Runnable)}, but runs {@code learn} for any mode. */
    public void onGrantOfAnyMode(LeaseGrant grant, Runnable learn) {
        accept(grant, _ -> learn.run());
    }

    /**
     * Accepts a grant that came with a reply, and reserves its first use for the thread that made
     * the request.
     *
     * @param use begins with the grant, in mode {@code needed}
     */
    public void onGrant(LeaseGrant grant, Runnable learn, LeaseMode needed, AwaitedUse use) {
        accept(
                grant,
                entry -> {
                    learn.run();
                    use.begin(() -> entry.tryUse(needed, false));
                });
    }

    private void accept(LeaseGrant grant, Consumer<LeaseEntry> onAccepted) {
        LeaseMode mode = WireModes.fromWire(grant.getMode());
        if (mode == LeaseMode.NONE) {
            return;
        }
        try (LeaseEntry entry = entries.locked(new InodeId(grant.getInode()))) {
            if (entry.holder.onGrant(mode, grant.getGeneration())) {
                entry.noteContended(grant);
                onAccepted.accept(entry);
                entry.changed.signalAll();
            }
        }
    }

    /**
     * This mount creates an inode that the server does not know yet. WRITE is held from now on.
     * Never waits.
     *
     * @param use begins at once
     */
    public void onMade(InodeId inode, AwaitedUse use) {
        try (LeaseEntry entry = entries.locked(inode)) {
            entry.holder.onMade();
            use.begin(() -> entry.tryUse(LeaseMode.READ, false));
        }
    }

    /**
     * Returns the inodes with a lease, including leases that have timed out. Concurrent changes may
     * be missed.
     */
    public List<InodeId> held() {
        return entries.all().entrySet().stream()
                .filter(e -> e.getValue().holder.mode() != LeaseMode.NONE)
                .map(java.util.Map.Entry::getKey)
                .toList();
    }

    /**
     * Takes over a lease of the previous process, under which the kernel may have cached anything.
     */
    public void inherit(InodeId inode, LeaseMode mode, long generation) {
        try (LeaseEntry entry = entries.locked(inode)) {
            if (generation == 0 && mode == LeaseMode.WRITE) {
                entry.holder.onMade();
            } else {
                boolean _ = entry.holder.onGrant(mode, generation);
            }
            entry.kernelMayKeep = true;
        }
    }

    /**
     * Records that a previous process of this mount has crashed. The kernel may then keep pages
     * from a lost lease, which that process was about to drop.
     */
    public void onCrashInherited() {
        hasUnknownPages = true;
    }

    /** Notes an open(2) under a lease, and returns whether the kernel may have older pages. */
    public boolean mayHaveOlderPages(InodeId inode) {
        return hasUnknownPages
                && (!(entries.get(inode) instanceof LeaseEntry entry) || entry.onOpen());
    }

    /** Whether a call uses the lease now. */
    public boolean isInUse(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null) {
            return false;
        }
        try (LeaseEntry _ = entry.lock()) {
            return !entry.holder.isIdle();
        }
    }

    /** Drops a lease that was broken while the session was suspended. Never waits. */
    public void onBroken(InodeId inode) {
        try (LeaseEntry entry = entries.locked(inode)) {
            entry.breaks.incrementAndGet();
            entry.holder.onBroken();
            entry.changed.signalAll();
            entries.maybeForget(inode, entry);
        }
    }

    /** Returns a test of whether {@link #onBroken} has dropped the current lease. Takes no lock. */
    public BooleanSupplier watchBreak(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null) {
            return () -> false;
        }
        int breaks = entry.breaks.get();
        boolean wasBroken = breaks > 0 && entry.holder.mode() == LeaseMode.NONE;
        return () -> wasBroken || entry.breaks.get() != breaks;
    }

    /** The session is gone, and all leases with it. Returns the inodes that had one. */
    public List<InodeId> onSessionLost() {
        List<InodeId> lost = new ArrayList<>();
        for (var e : entries.all().entrySet()) {
            LeaseEntry entry = e.getValue();
            try (LeaseEntry _ = entry.lock()) {
                if (entry.holder.mode() != LeaseMode.NONE) {
                    lost.add(e.getKey());
                }
                entry.holder.onLost();
                entry.changed.signalAll();
            }
        }
        return lost;
    }

    /** The inode does not exist any more, and its number is never used again. Never waits. */
    public void drop(InodeId inode) {
        LeaseEntry entry = entries.get(inode);
        if (entry == null) {
            return;
        }
        try (LeaseEntry _ = entry.lock()) {
            if (!entry.holder.isReturning()) {
                entry.holder.onLost();
                entry.changed.signalAll();
                entries.maybeForget(inode, entry);
            }
        }
    }

    /**
     * Removes the entries of leases that were lost, refused or never granted. No recall comes for
     * them.
     */
    public void sweep() {
        entries.all()
                .forEach(
                        (inode, entry) -> {
                            if (entry.holder.mode() == LeaseMode.NONE) {
                                try (LeaseEntry _ = entry.lock()) {
                                    entries.maybeForget(inode, entry);
                                }
                            }
                        });
    }
}
