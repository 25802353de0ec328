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
import org.keelfs.client.quota.QuotaLedger.Room;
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
 * Keeps the {@link QuotaLedger} current, and reserves room in it. Thread-safe. A caller may use
 * leases, but has locked no file's state.
 */
final class QuotaReservations {
    private static final Logger LOG = LoggerFactory.getLogger(QuotaReservations.class);

    /**
     * Times that a call sends and asks while other programs of this mount go on adding. Then the
     * ledger decides as it is.
     */
    private static final int ROUNDS_MAX = 8;

    final QuotaLedger ledger = new QuotaLedger();
    private final MetadataSession session;
    private final UnsentUsage unsent;
    private final Function<InodeId, String> paths;

    /** The ends of the large calls that are making files longer. */
    private final Set<CompletableFuture<Void>> growing = ConcurrentHashMap.newKeySet();

    private final AtomicBoolean sendingAhead = new AtomicBoolean();

    /** The inode that this mount has last moved to other quotas, or null. */
    private volatile @Nullable InodeId lastMoved;

    /** Finds the quotas of a call. */
    interface Search {
        /**
         * @param anew whether to ask the server even if an answer is known; the thread may wait
         *     then
         */
        List<Room> rooms(boolean anew);
    }

    QuotaReservations(
            MetadataSession session, UnsentUsage unsent, Function<InodeId, String> paths) {
        this.paths = paths;
        this.session = session;
        this.unsent = unsent;
    }

    Found find(Call call, InodeId inode, List<QuotaAccount> owners, boolean anew) {
        if (!anew) {
            Found known = ledger.find(inode, owners, System.nanoTime());
            if (known != null) {
                return known;
            }
            call.beforeWait(WaitRank.SERVER);
        }
        // After an error no quota applies: the call itself meets the error too.
        List<Room> before = ledger.lastAbove(inode);
        Found found = learn(inode, owners);
        if (before != null && !before.containsAll(found.scope().rooms())) {
            // The inode has come under a quota, and the ledger lacks what this mount has added to
            // it.
            send(true, false);
            return learn(inode, owners);
        }
        return found;
    }

    private Found learn(InodeId inode, List<QuotaAccount> owners) {
        QuotaLedger.Question question = ledger.ask(inode, owners, System.nanoTime());
        return ledger.onAnswer(question, session.volume().getId(), ask(inode, owners));
    }

    RoomReply ask(InodeId inode, List<QuotaAccount> owners) {
        if (lastMoved instanceof InodeId moved) {
            unsent.writer().awaitDecided(moved);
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
            // The inode or its owner may still be in the queue of commands.
            unsent.writer().drain();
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

    private String describe(QuotaAccount account) {
        String path =
                account.kind() == QuotaAccount.Kind.DIRECTORY
                        ? paths.apply(new InodeId(account.id()))
                        : "";
        return path.startsWith("/") ? path : account.describe();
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
        boolean isLarge = QuotaLedger.isLarge(amount) && !search.rooms(false).isEmpty();
        if (isLarge) {
            // A server of release 0.2.0 does not check the command, so the figures must be fresh.
            call.beforeWait(WaitRank.SERVER);
            var _ = search.rooms(true);
        }
        boolean hasFreed = false;
        for (int round = 0; ; round++) {
            List<Room> rooms = search.rooms(round > 0);
            if (rooms.isEmpty()) {
                return Reservation.none();
            }
            if (ledger.tryReserve(rooms, amount, round < ROUNDS_MAX)) {
                return isLarge
                        ? ofLargeCall(search, rooms, amount, isGrowth)
                        : new Reservation(
                                used -> onEnded(search, rooms, amount, amount, used), false);
            }
            call.beforeWait(WaitRank.FILE);
            var unfinished = new ArrayList<>(growing);
            Room lacking = ledger.lacking(rooms, amount);
            boolean lacks = lacking != null && ledger.surelyLacks(lacking, amount);
            unfinished.addAll(growing);
            if (lacking != null
                    && hasFreed
                    && (round >= ROUNDS_MAX || (lacks && unfinished.isEmpty()))) {
                throw new FsException(
                        Errno.EDQUOT, "the quota of " + describe(lacking.account) + " is exceeded");
            }
            unfinished.forEach(this::await);
            hasFreed = lacking != null;
            send(amount.blocks() > 0 && ledger.hasUnsentBlocks(rooms), hasFreed);
        }
    }

    /**
     * The server counts a large call before the call ends, so a reservation would count it twice
     * meanwhile. Other calls therefore wait for the end of a growth before they get EDQUOT. They
     * cannot wait for a chown or a rename, which may be waiting for another mount, so these reserve
     * nothing, and rely on the server's check.
     */
    private Reservation ofLargeCall(
            Search search, List<Room> rooms, Usage amount, boolean isGrowth) {
        if (!isGrowth) {
            ledger.release(rooms, amount);
            return new Reservation(used -> onEnded(search, rooms, Usage.ZERO, amount, used), true);
        }
        var ended = new CompletableFuture<Void>();
        growing.add(ended);
        return new Reservation(
                used -> {
                    try {
                        onEnded(search, rooms, amount, amount, used);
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

    /** Sends in the background before the allowance is used up, so that programs seldom wait. */
    private void onEnded(
            Search search, List<Room> rooms, Usage reserved, Usage amount, boolean used) {
        if (ledger.onEnded(rooms, reserved, amount, used)
                && !session.isClosed()
                && sendingAhead.compareAndSet(false, true)) {
            session.execute(
                    () -> {
                        try {
                            send(amount.blocks() > 0, false);
                            var _ = search.rooms(true);
                        } catch (FsException e) {
                            LOG.debug("The usage is sent later: {}", e.getMessage());
                        } finally {
                            sendingAhead.set(false);
                        }
                    });
        }
    }

    /** {@link UnsentUsage#send}. */
    void send(boolean withSizes, boolean withRemoved) {
        Map<Room, Usage> sending = ledger.beforeSending(withSizes);
        unsent.send(withSizes, withRemoved);
        ledger.onSent(sending);
    }

    /** This mount has moved an inode to other quotas. The command may still be in the queue. */
    void onMoved(Attributes moved) {
        lastMoved = moved.inode();
        ledger.onMoved(moved);
    }

    /**
     * A quota has changed. The ledger has nothing of what this mount added before, so the server
     * must count that.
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
