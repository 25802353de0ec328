package org.keelfs.client.quota;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.Usage;
import org.keelfs.wire.QuotaCodec;
import org.keelfs.wire.proto.QuotaProto.QuotaValue;
import org.keelfs.wire.proto.QuotaProto.RoomReply;

/**
 * Lets a mount check quotas without asking the server on every call (DESIGN, "Quotas"). It caches
 * the server's latest replies about limits and usage, and tracks what this mount has added since.
 * Performs no I/O. Guarded by its own monitor.
 *
 * <p>The ledger never subtracts anything for a removal, and may count an addition twice, so it
 * never shows more headroom than this mount really has. The figure is exact once the mount has sent
 * all its changes and queried the server again.
 */
final class QuotaLedger {
    /** How long a reply from the server is cached. */
    private static final long VALID_NS = 5_000_000_000L;

    /** Maximum number of inodes and owners whose quotas are cached, at about 100 bytes each. */
    private static final int SCOPES_MAX = 50_000;

    /**
     * How many levels of new directories may inherit one cached reply. The server limits the depth.
     */
    private static final int LEVELS_MAX = 256;

    private static final Usage ALLOWANCE = QuotaRow.MOUNT_ALLOWANCE;

    private final Map<QuotaAccount, QuotaBalance> reservations =
            BoundedMap.lru(2 * QuotaRow.COUNT_MAX);
    private final Map<InodeId, Scope> ofInode = BoundedMap.lru(SCOPES_MAX);
    private final Map<QuotaAccount, Scope> ofOwner = BoundedMap.lru(SCOPES_MAX);

    /** Logical clock that orders queries, completed sends, and {@link #forgetAnswers}. */
    private long clock;

    private long forgottenAt;

    /**
     * Total that the calls of this mount have requested to add, including additions under no quota.
     */
    private Usage grown = Usage.ZERO;

    /**
     * The headroom accounting of one quota. This mount's amounts are cumulative since its start.
     */
    static final class QuotaBalance {
        final QuotaAccount account;
        private Usage limit = Usage.UNLIMITED;

        /** The usage that the server last reported. */
        private Usage used = Usage.ZERO;

        /** Amount added by completed calls. */
        private Usage added = Usage.ZERO;

        /** Amount reserved by calls in progress. */
        private Usage reserved = Usage.ZERO;

        /** The part of {@link #added} that the server is known to have received. */
        private Usage sent = Usage.ZERO;

        /** The part of {@link #added} that {@link #used} is known to include. */
        private Usage included = Usage.ZERO;

        private long sentAt;
        private long askedAt;

        private QuotaBalance(QuotaAccount account) {
            this.account = account;
        }

        private Usage uncounted() {
            return added.minus(included).plus(reserved);
        }

        private Usage left() {
            return limit.minus(used).minus(uncounted());
        }

        /** The parts of an amount that this quota limits. */
        private Usage limited(Usage amount) {
            return new Usage(
                    limit.blocks() == Usage.NO_LIMIT ? 0 : amount.blocks(),
                    limit.files() == Usage.NO_LIMIT ? 0 : amount.files());
        }
    }

    /**
     * The quotas above an inode, or the quota of an owner.
     *
     * @param levels the number of new directories between the inode and the one that the server's
     *     reply was about
     * @param inheritedGid the gid of a directory with the setgid bit
     */
    record Scope(
            List<QuotaBalance> reservations, Age age, int levels, @Nullable Integer inheritedGid) {}

    /**
     * When a query was made, both as a time and as the total that this mount had requested to add
     * by then.
     */
    record Age(long askedNs, Usage grown) {}

    /** A quota query in flight to the server. */
    record Question(InodeId inode, List<QuotaAccount> owners, long askedAt, Age age) {}

    /** The quotas above an inode, and those of some owners. */
    record Found(Scope scope, List<QuotaBalance> ofOwners) {
        List<QuotaBalance> all() {
            if (ofOwners.isEmpty()) {
                return scope.reservations;
            }
            var all = new ArrayList<>(scope.reservations);
            all.addAll(ofOwners);
            return all;
        }
    }

    // ---- cached replies ----

    /**
     * Returns the cached quotas of an inode and its owners, or null if the server must be queried.
     */
    synchronized @Nullable Found find(InodeId inode, List<QuotaAccount> owners, long nowNs) {
        Scope scope = ofInode.get(inode);
        if (scope == null || isOld(scope.age, nowNs)) {
            return null;
        }
        List<QuotaBalance> found = find(owners, nowNs);
        return found == null ? null : new Found(scope, found);
    }

    /** Returns the cached quotas of these owners, or null if the server must be queried. */
    synchronized @Nullable List<QuotaBalance> find(List<QuotaAccount> owners, long nowNs) {
        List<QuotaBalance> found = new ArrayList<>(0);
        for (QuotaAccount owner : owners) {
            Scope known = ofOwner.get(owner);
            if (known == null || isOld(known.age, nowNs)) {
                return null;
            }
            found.addAll(known.reservations);
        }
        return found;
    }

    synchronized Question ask(InodeId inode, List<QuotaAccount> owners, long nowNs) {
        return new Question(inode, owners, ++clock, new Age(nowNs, grown));
    }

    /**
     * Returns whether a cached reply has expired. It also expires after the mount has added half of
     * its allowance, because another mount may have moved the inode under a quota.
     */
    private boolean isOld(Age age, long nowNs) {
        Usage since = grown.minus(age.grown);
        return nowNs - age.askedNs >= VALID_NS
                || since.blocks() >= ALLOWANCE.blocks() / 2
                || since.files() >= ALLOWANCE.files() / 2;
    }

    /** Whether one call adds more than half of an allowance. */
    static boolean isLarge(Usage amount) {
        return amount.blocks() > ALLOWANCE.blocks() / 2 || amount.files() > ALLOWANCE.files() / 2;
    }

    synchronized void onWanted(Usage amount) {
        grown = grown.plus(amount);
    }

    /**
     * Returns the quotas above an inode according to the last reply, however old, or null if there
     * is none.
     */
    synchronized @Nullable List<QuotaBalance> lastAbove(InodeId inode) {
        return ofInode.get(inode) instanceof Scope scope ? scope.reservations : null;
    }

    synchronized Found onAnswer(Question question, int volume, RoomReply reply) {
        List<QuotaBalance> above = new ArrayList<>();
        List<QuotaBalance> owned = new ArrayList<>();
        for (QuotaValue quota : reply.getQuotasList()) {
            QuotaBalance balance =
                    reservations.computeIfAbsent(
                            QuotaCodec.account(volume, quota), QuotaBalance::new);
            if (question.askedAt > balance.askedAt) {
                balance.askedAt = question.askedAt;
                balance.limit = QuotaCodec.decode(quota.getLimit());
                balance.used = QuotaCodec.decode(quota.getUsed());
                balance.included =
                        balance.sentAt < question.askedAt ? balance.sent : balance.included;
            }
            (balance.account.isOwner() ? owned : above).add(balance);
        }
        var scope =
                new Scope(
                        List.copyOf(above),
                        question.age,
                        0,
                        reply.hasInheritedGid() ? reply.getInheritedGid() : null);
        if (reply.getErrno() == 0 && question.askedAt > forgottenAt) {
            ofInode.put(question.inode, scope);
            for (QuotaAccount owner : question.owners) {
                ofOwner.put(
                        owner,
                        new Scope(
                                owned.stream()
                                        .filter(balance -> balance.account.equals(owner))
                                        .toList(),
                                question.age,
                                0,
                                null));
            }
        }
        return new Found(scope, owned);
    }

    /** Records that a new inode inherits the quotas of its directory. */
    synchronized void onMade(InodeId parent, Attributes made) {
        Scope above = ofInode.get(parent);
        if (above != null && above.levels < LEVELS_MAX) {
            ofInode.put(
                    made.inode(),
                    made.isDirectory()
                            ? new Scope(
                                    above.reservations,
                                    above.age,
                                    above.levels + 1,
                                    above.inheritedGid)
                            : above);
        }
    }

    /**
     * Invalidates cached replies because different quotas now apply to an inode and everything
     * below it.
     */
    synchronized void onMoved(Attributes moved) {
        if (moved.isDirectory()) {
            forgetAnswers();
        } else {
            forgottenAt = ++clock;
            // Keep the old reply, marked as expired, so that the next query can tell what has
            // changed.
            ofInode.computeIfPresent(
                    moved.inode(),
                    (_, old) ->
                            new Scope(
                                    old.reservations,
                                    new Age(old.age.askedNs - VALID_NS, old.age.grown),
                                    0,
                                    null));
        }
    }

    /** Drops all cached replies, because different quotas may now apply to any inode. */
    synchronized void forgetAnswers() {
        forgottenAt = ++clock;
        ofInode.clear();
        ofOwner.clear();
    }

    // ---- additions ----

    /**
     * Reserves an amount in all of the quotas, or in none.
     *
     * @param withinAllowance whether to refuse if this mount's additions that the server has not
     *     counted yet would exceed the allowance
     */
    synchronized boolean tryReserve(List<QuotaBalance> all, Usage amount, boolean withinAllowance) {
        for (QuotaBalance balance : all) {
            Usage wanted = balance.limited(amount);
            // One large call cannot be split. It counts as half of the allowance, and is sent at
            // once.
            var counted =
                    new Usage(
                            Math.min(wanted.blocks(), ALLOWANCE.blocks() / 2),
                            Math.min(wanted.files(), ALLOWANCE.files() / 2));
            if (!fits(wanted, balance.left())
                    || (withinAllowance && !fits(counted, ALLOWANCE.minus(balance.uncounted())))) {
                return false;
            }
        }
        all.forEach(balance -> balance.reserved = balance.reserved.plus(amount));
        return true;
    }

    /**
     * Checks blocks and files separately, so that a quota that is exceeded in one still accepts
     * additions to the other.
     */
    private static boolean fits(Usage amount, Usage left) {
        return amount.blocks() <= Math.max(0, left.blocks())
                && amount.files() <= Math.max(0, left.files());
    }

    /** Releases a reservation without adding anything. */
    synchronized void release(List<QuotaBalance> all, Usage amount) {
        all.forEach(balance -> balance.reserved = balance.reserved.minus(amount));
    }

    /**
     * Records that a call has finished. Returns whether half of the allowance is used, in which
     * case the mount should send its changes.
     *
     * @param reserved the part of the amount that the call still has reserved
     */
    synchronized boolean onEnded(
            List<QuotaBalance> all, Usage reserved, Usage amount, boolean isAdded) {
        release(all, reserved);
        boolean due = false;
        for (QuotaBalance balance : all) {
            balance.added = isAdded ? balance.added.plus(amount) : balance.added;
            Usage wanted = balance.limited(amount);
            Usage uncounted = balance.uncounted();
            due |=
                    (wanted.blocks() > 0 && uncounted.blocks() >= ALLOWANCE.blocks() / 2)
                            || (wanted.files() > 0 && uncounted.files() >= ALLOWANCE.files() / 2);
        }
        return due;
    }

    /** Returns the first quota without enough headroom for the amount, or null. */
    synchronized @Nullable QuotaBalance lacking(List<QuotaBalance> all, Usage amount) {
        return all.stream()
                .filter(balance -> !fits(balance.limited(amount), balance.left()))
                .findFirst()
                .orElse(null);
    }

    /**
     * Returns whether the quota lacks the headroom even if the server's figure already includes all
     * additions of this mount.
     */
    synchronized boolean surelyLacks(QuotaBalance balance, Usage amount) {
        return !fits(
                balance.limited(amount), balance.limit.minus(balance.used).minus(balance.reserved));
    }

    /** Returns the number of blocks left in the tightest of these quotas. */
    synchronized long blocksLeft(List<QuotaBalance> all) {
        return Math.max(
                0,
                all.stream()
                        .mapToLong(balance -> balance.left().blocks())
                        .min()
                        .orElse(Usage.NO_LIMIT));
    }

    // ---- sending ----

    synchronized boolean hasPendingBlocks(List<QuotaBalance> all) {
        return all.stream().anyMatch(balance -> balance.added.blocks() != balance.sent.blocks());
    }

    /**
     * Called before the mount sends its changes. Returns the amounts that the server will have
     * afterwards.
     *
     * @param withSizes false if only the command queue is sent, without file sizes
     */
    synchronized Map<QuotaBalance, Usage> beforeSending(boolean withSizes) {
        Map<QuotaBalance, Usage> sending = new IdentityHashMap<>();
        for (QuotaBalance balance : reservations.values()) {
            if (!balance.added.equals(balance.sent)) {
                sending.put(
                        balance, withSizes ? balance.added : new Usage(0, balance.added.files()));
            }
        }
        return sending;
    }

    synchronized void onSent(Map<QuotaBalance, Usage> sent) {
        long now = ++clock;
        sent.forEach(
                (balance, amount) -> {
                    balance.sent = balance.sent.max(amount);
                    balance.sentAt = now;
                });
    }
}
