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
 * The server's last answers about quotas, and this mount's additions since (DESIGN, "Quotas"). No
 * I/O. Guarded by itself.
 *
 * <p>The ledger never takes anything off for a removal, and may count an addition twice. So it
 * never shows more room than this mount has left. The figure is exact when the mount has sent
 * everything and asked again.
 */
final class QuotaLedger {
    /** An answer is used for this time. */
    private static final long VALID_NS = 5_000_000_000L;

    /** Inodes and owners whose quotas are remembered, about 100 bytes each. */
    private static final int SCOPES_MAX = 50_000;

    /** Levels of new directories that use one answer. The server limits the depth. */
    private static final int LEVELS_MAX = 256;

    private static final Usage ALLOWANCE = QuotaRow.MOUNT_ALLOWANCE;

    private final Map<QuotaAccount, Room> rooms = BoundedMap.lru(2 * QuotaRow.COUNT_MAX);
    private final Map<InodeId, Scope> ofInode = BoundedMap.lru(SCOPES_MAX);
    private final Map<QuotaAccount, Scope> ofOwner = BoundedMap.lru(SCOPES_MAX);

    /** Orders questions, the ends of sendings, and {@link #forgetAnswers}. */
    private long clock;

    private long forgottenAt;

    /** All that calls of this mount have wanted to add, also under no quota. */
    private Usage grown = Usage.ZERO;

    /** One quota. The amounts of this mount count from its start. */
    static final class Room {
        final QuotaAccount account;
        private Usage limit = Usage.UNLIMITED;

        /** The server's figure. */
        private Usage used = Usage.ZERO;

        /** By calls that have ended. */
        private Usage added = Usage.ZERO;

        /** For calls that run. */
        private Usage reserved = Usage.ZERO;

        /** The part of {@link #added} that the server surely has. */
        private Usage sent = Usage.ZERO;

        /** The part of {@link #added} that {@link #used} surely includes. */
        private Usage included = Usage.ZERO;

        private long sentAt;
        private long askedAt;

        private Room(QuotaAccount account) {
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
     * @param levels of new directories between the inode and the one that the answer was about
     * @param inheritedGid of a directory with the setgid bit
     */
    record Scope(List<Room> rooms, Age age, int levels, @Nullable Integer inheritedGid) {}

    /** The moment of a question. */
    record Age(long askedNs, Usage grown) {}

    /** A question on its way to the server. */
    record Question(InodeId inode, List<QuotaAccount> owners, long askedAt, Age age) {}

    /** The quotas above an inode, and those of some owners. */
    record Found(Scope scope, List<Room> ofOwners) {
        List<Room> all() {
            if (ofOwners.isEmpty()) {
                return scope.rooms;
            }
            var all = new ArrayList<>(scope.rooms);
            all.addAll(ofOwners);
            return all;
        }
    }

    // ---- answers ----

    /** Null: the server must be asked. */
    synchronized @Nullable Found find(InodeId inode, List<QuotaAccount> owners, long nowNs) {
        Scope scope = ofInode.get(inode);
        if (scope == null || isOld(scope.age, nowNs)) {
            return null;
        }
        List<Room> found = new ArrayList<>(0);
        for (QuotaAccount owner : owners) {
            Scope known = ofOwner.get(owner);
            if (known == null || isOld(known.age, nowNs)) {
                return null;
            }
            found.addAll(known.rooms);
        }
        return new Found(scope, found);
    }

    synchronized Question ask(InodeId inode, List<QuotaAccount> owners, long nowNs) {
        return new Question(inode, owners, ++clock, new Age(nowNs, grown));
    }

    /**
     * Another mount may have moved the inode under a quota. So an answer ends after half of an
     * allowance too.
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

    /** The quotas above an inode in the last answer, however old. Null if there is none. */
    synchronized @Nullable List<Room> lastAbove(InodeId inode) {
        return ofInode.get(inode) instanceof Scope scope ? scope.rooms : null;
    }

    synchronized Found onAnswer(Question question, int volume, RoomReply reply) {
        List<Room> above = new ArrayList<>();
        List<Room> owned = new ArrayList<>();
        for (QuotaValue quota : reply.getQuotasList()) {
            Room room = rooms.computeIfAbsent(QuotaCodec.account(volume, quota), Room::new);
            if (question.askedAt > room.askedAt) {
                room.askedAt = question.askedAt;
                room.limit = QuotaCodec.decode(quota.getLimit());
                room.used = QuotaCodec.decode(quota.getUsed());
                room.included = room.sentAt < question.askedAt ? room.sent : room.included;
            }
            (room.account.isOwner() ? owned : above).add(room);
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
                                owned.stream().filter(room -> room.account.equals(owner)).toList(),
                                question.age,
                                0,
                                null));
            }
        }
        return new Found(scope, owned);
    }

    /** A new inode has the quotas of its directory. */
    synchronized void onMade(InodeId parent, Attributes made) {
        Scope above = ofInode.get(parent);
        if (above != null && above.levels < LEVELS_MAX) {
            ofInode.put(
                    made.inode(),
                    made.isDirectory()
                            ? new Scope(
                                    above.rooms, above.age, above.levels + 1, above.inheritedGid)
                            : above);
        }
    }

    /** Other quotas apply to an inode now, and to all below it. */
    synchronized void onMoved(Attributes moved) {
        if (moved.isDirectory()) {
            forgetAnswers();
        } else {
            forgottenAt = ++clock;
            // The old answer stays, to show what has changed.
            ofInode.computeIfPresent(
                    moved.inode(),
                    (_, old) ->
                            new Scope(
                                    old.rooms,
                                    new Age(old.age.askedNs - VALID_NS, old.age.grown),
                                    0,
                                    null));
        }
    }

    /** Other quotas may apply to any inode now. */
    synchronized void forgetAnswers() {
        forgottenAt = ++clock;
        ofInode.clear();
        ofOwner.clear();
    }

    // ---- additions ----

    /**
     * Reserves an amount in all quotas, or in none.
     *
     * @param withinAllowance whether to refuse while the server has not counted too much of this
     *     mount
     */
    synchronized boolean tryReserve(List<Room> all, Usage amount, boolean withinAllowance) {
        for (Room room : all) {
            Usage wanted = room.limited(amount);
            // One large call cannot be split. It counts as half of the allowance, and is sent at
            // once.
            var counted =
                    new Usage(
                            Math.min(wanted.blocks(), ALLOWANCE.blocks() / 2),
                            Math.min(wanted.files(), ALLOWANCE.files() / 2));
            if (!fits(wanted, room.left())
                    || (withinAllowance && !fits(counted, ALLOWANCE.minus(room.uncounted())))) {
                return false;
            }
        }
        all.forEach(room -> room.reserved = room.reserved.plus(amount));
        return true;
    }

    /** A quota that is exceeded in one part still takes additions to the other. */
    private static boolean fits(Usage amount, Usage left) {
        return amount.blocks() <= Math.max(0, left.blocks())
                && amount.files() <= Math.max(0, left.files());
    }

    /** Ends a reservation, and adds nothing. */
    synchronized void release(List<Room> all, Usage amount) {
        all.forEach(room -> room.reserved = room.reserved.minus(amount));
    }

    /**
     * A call has ended. Returns whether half of an allowance is used, so that the mount should
     * send.
     *
     * @param reserved the part of the amount that the call still has reserved
     */
    synchronized boolean onEnded(List<Room> all, Usage reserved, Usage amount, boolean isAdded) {
        release(all, reserved);
        boolean due = false;
        for (Room room : all) {
            room.added = isAdded ? room.added.plus(amount) : room.added;
            Usage wanted = room.limited(amount);
            Usage uncounted = room.uncounted();
            due |=
                    (wanted.blocks() > 0 && uncounted.blocks() >= ALLOWANCE.blocks() / 2)
                            || (wanted.files() > 0 && uncounted.files() >= ALLOWANCE.files() / 2);
        }
        return due;
    }

    /** The first quota that has no room for the amount, or null. */
    synchronized @Nullable Room lacking(List<Room> all, Usage amount) {
        return all.stream()
                .filter(room -> !fits(room.limited(amount), room.left()))
                .findFirst()
                .orElse(null);
    }

    /** Whether the quota lacks the room also if the server has counted all additions already. */
    synchronized boolean surelyLacks(Room room, Usage amount) {
        return !fits(room.limited(amount), room.limit.minus(room.used).minus(room.reserved));
    }

    /** The blocks that all these quotas have left. */
    synchronized long blocksLeft(List<Room> all) {
        return Math.max(
                0,
                all.stream().mapToLong(room -> room.left().blocks()).min().orElse(Usage.NO_LIMIT));
    }

    // ---- sending ----

    synchronized boolean hasUnsentBlocks(List<Room> all) {
        return all.stream().anyMatch(room -> room.added.blocks() != room.sent.blocks());
    }

    /**
     * The mount begins to send. Returns what the server will have afterwards.
     *
     * @param withSizes false: only the queue of commands is sent
     */
    synchronized Map<Room, Usage> beforeSending(boolean withSizes) {
        Map<Room, Usage> sending = new IdentityHashMap<>();
        for (Room room : rooms.values()) {
            if (!room.added.equals(room.sent)) {
                sending.put(room, withSizes ? room.added : new Usage(0, room.added.files()));
            }
        }
        return sending;
    }

    synchronized void onSent(Map<Room, Usage> sent) {
        long now = ++clock;
        sent.forEach(
                (room, amount) -> {
                    room.sent = room.sent.max(amount);
                    room.sentAt = now;
                });
    }
}
