package org.keelfs.client.quota;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.quota.QuotaLedger.Found;
import org.keelfs.client.quota.QuotaLedger.QuotaBalance;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Usage;
import org.keelfs.wire.proto.QuotaProto.RoomReply;
import org.keelfs.wire.proto.QuotaProto.RoomRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reserves quota headroom in the {@link QuotaLedger}, and does the I/O that keeps the ledger
 * current. When a reservation does not fit, it sends the mount's pending changes, queries the
 * server again and retries before it reports EDQUOT. Thread-safe. A caller may be using leases, but
 * must not hold the lock of any file's state.
 */
final class QuotaReservations {
    private static final Logger LOG = LoggerFactory.getLogger(QuotaReservations.class);

    /**
     * How many times a call sends pending changes and queries the server again while other
     * applications on this mount keep adding. After that, the ledger decides with the figures that
     * it has.
     */
    private static final int ROUNDS_MAX = 8;

    final QuotaLedger ledger = new QuotaLedger();
    private final MetadataSession session;
    private final PendingUsage pendingChanges;
    private final Function<InodeId, String> paths;

    /**
     * One future for each large call that is extending a file; it completes when the call finishes.
     */
    private final Set<CompletableFuture<Void>> growing = ConcurrentHashMap.newKeySet();

    private final AtomicBoolean sendingAhead = new AtomicBoolean();

    /** The inode that this mount has last moved to other quotas, or null. */
    private volatile @Nullable InodeId lastMoved;

    /** Finds the quotas that apply to a call. */
    interface Search {
        /**
         * @param anew whether to query the server even if a reply is cached; the thread may then
         *     block
         */
        List<QuotaBalance> reservations(boolean anew);
    }

    QuotaReservations(
            MetadataSession session, PendingUsage pendingChanges, Function<InodeId, String> paths) {
        this.paths = paths;
        this.session = session;
        this.pendingChanges = pendingChanges;
    }

    Found find(Call call, InodeId inode, List<QuotaAccount> owners, boolean anew) {
        if (!anew) {
            Found known = ledger.find(inode, owners, System.nanoTime());
            if (known != null) {
                return known;
            }
            call.beforeWait(WaitRank.SERVER);
        }
        // If the query fails, no quota applies, because the call itself will meet the same error.
        List<QuotaBalance> before = ledger.lastAbove(inode);
        Found found = learn(inode, owners);
        if (before != null && !before.containsAll(found.scope().reservations())) {
            // The inode has come under a quota, and the ledger lacks what this mount has added to
            // it.
            send(true, false);
            return learn(inode, owners);
        }
        return found;
    }

    /**
     * Finds only the quotas of the owners. They do not depend on the inode, so one reply serves the
     * chown of a whole tree.
     */
    List<QuotaBalance> ofOwners(Call call, InodeId inode, List<QuotaAccount> owners, boolean anew) {
        List<QuotaBalance> known = anew ? null : ledger.find(owners, System.nanoTime());
        return known != null ? known : find(call, inode, owners, anew).ofOwners();
    }

    private Found learn(InodeId inode, List<QuotaAccount> owners) {
        QuotaLedger.Question question = ledger.ask(inode, owners, System.nanoTime());
        return ledger.onAnswer(question, session.volume().getId(), ask(inode, owners));
    }

    RoomReply ask(InodeId inode, List<QuotaAccount> owners) {
        if (lastMoved instanceof InodeId moved) {
            pendingChanges.writer().awaitDecided(moved);
        }
        var request = RoomRequest.newBuilder().setInode(inode.value());
        for (QuotaAccount owner : owners) {
            var _ =
                    owner.kind() == QuotaAccount.Kind.USER
                            ? request.setUid((int) owner.id())
                            : request.setGid((int) owner.id());
        }
        long notices = session.news().quotaNotices();
        RoomReply reply = call(request);
        if (reply.getErrno() != 0) {
            // The command that creates the inode or sets its owner may still be queued.
            pendingChanges.writer().drain();
            reply = call(request);
        }
        if (reply.getErrno() == 0 && !reply.getHasQuotas()) {
            session.news().onNoQuotas(notices);
        }
        return reply;
    }

    private RoomReply call(RoomRequest.Builder request) {
        return session.call(Rpcs.ROOM, id -> request.setSession(id).build());
    }

    private String whyRefused(QuotaAccount account) {
        if (account.equals(QuotaAccount.tooDeep(account.volume()))) {
            return "a volume with directory quotas allows only 1,024 levels of directories";
        }
        String path =
                account.kind() == QuotaAccount.Kind.DIRECTORY
                        ? paths.apply(new InodeId(account.id()))
                        : "";
        return "the quota of %s is exceeded"
                .formatted(path.startsWith("/") ? path : account.describe());
    }

    /** Reserves the amount for a call that may wait for other mounts, or throws EDQUOT. */
    Reservation reserve(Call call, Search search, Usage amount) {
        return reserve(call, search, amount, false);
    }

    /** Reserves the amount for a call that uses its file's WRITE lease, or throws EDQUOT. */
    Reservation reserveGrowth(Call call, Search search, Usage amount) {
        return reserve(call, search, amount, true);
    }

    private Reservation reserve(Call call, Search search, Usage amount, boolean isGrowth) {
        ledger.onWanted(amount);
        boolean isLarge = QuotaLedger.isLarge(amount) && !search.reservations(false).isEmpty();
        boolean hasFreed = false;
        for (int round = 0; ; round++) {
            List<QuotaBalance> reservations = search.reservations(round > 0);
            if (reservations.isEmpty()) {
                return Reservation.none();
            }
            if (ledger.tryReserve(reservations, amount, round < ROUNDS_MAX)) {
                return isLarge
                        ? ofLargeCall(search, reservations, amount, isGrowth)
                        : new Reservation(
                                used -> onEnded(search, reservations, amount, amount, used), false);
            }
            call.beforeWait(WaitRank.FILE);
            var unfinished = new ArrayList<>(growing);
            QuotaBalance lacking = ledger.lacking(reservations, amount);
            boolean lacks = lacking != null && ledger.surelyLacks(lacking, amount);
            unfinished.addAll(growing);
            if (lacking != null
                    && hasFreed
                    && (round >= ROUNDS_MAX || (lacks && unfinished.isEmpty()))) {
                throw new FsException(Errno.EDQUOT, whyRefused(lacking.account));
            }
            unfinished.forEach(this::await);
            hasFreed = lacking != null;
            send(amount.blocks() > 0 && ledger.hasPendingBlocks(reservations), hasFreed);
        }
    }

    /**
     * Creates the reservation of a large call. The server counts such a call before it finishes, so
     * a reservation counts it twice in the interim. Other calls therefore wait for a file's growth
     * to finish before they fail with EDQUOT. They cannot wait for a chown or a rename, which may
     * itself be waiting for another mount, so those calls reserve nothing and rely on the server's
     * check.
     */
    private Reservation ofLargeCall(
            Search search, List<QuotaBalance> reservations, Usage amount, boolean isGrowth) {
        if (!isGrowth) {
            ledger.release(reservations, amount);
            return new Reservation(
                    used -> onEnded(search, reservations, Usage.ZERO, amount, used), true);
        }
        var ended = new CompletableFuture<Void>();
        growing.add(ended);
        return new Reservation(
                used -> {
                    try {
                        onEnded(search, reservations, amount, amount, used);
                    } finally {
                        growing.remove(ended);
                        ended.complete(null);
                    }
                },
                true);
    }

    private void await(CompletableFuture<Void> ended) {
        session.deadlines().awaitEnd(ended, "a large call under a quota");
    }

    /**
     * Records a finished call, and sends pending usage in the background before the allowance is
     * used up, so that applications seldom wait.
     */
    private void onEnded(
            Search search,
            List<QuotaBalance> reservations,
            Usage reserved,
            Usage amount,
            boolean used) {
        if (ledger.onEnded(reservations, reserved, amount, used)
                && !session.isClosed()
                && sendingAhead.compareAndSet(false, true)) {
            session.execute(
                    () -> {
                        try {
                            send(amount.blocks() > 0, false);
                            var _ = search.reservations(true);
                        } catch (FsException e) {
                            LOG.debug("The usage is sent later: {}", e.getMessage());
                        } finally {
                            sendingAhead.set(false);
                        }
                    });
        }
    }

    /** Calls {@link PendingUsage#send}, and records in the ledger what was sent. */
    void send(boolean withSizes, boolean withRemoved) {
        Map<QuotaBalance, Usage> sending = ledger.beforeSending(withSizes);
        pendingChanges.send(withSizes, withRemoved);
        ledger.onSent(sending);
    }

    /** This mount has moved an inode to other quotas. The command may still be in the queue. */
    void onMoved(Attributes moved) {
        lastMoved = moved.inode();
        ledger.onMoved(moved);
    }

    /**
     * Handles a change of a quota. The ledger has no record of what this mount added before the
     * change, so those additions are sent for the server to count.
     */
    void onQuotaChange() {
        ledger.forgetAnswers();
        try {
            send(true, false);
        } finally {
            ledger.forgetAnswers();
        }
    }
}
