package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.MemberSlot;
import org.keelfs.wire.proto.KeysProto.NewPrivateVolume;
import org.keelfs.wire.proto.KeysProto.SetSlots;

/**
 * Creates a private volume, or changes its key slots. The slots are opaque to the server. A
 * repeated request finds its own slot, and changes nothing. Returns whether a new key generation
 * begins.
 *
 * @param unique a random number for the name of a new volume's revocation
 * @param nowNs nanoseconds since 1970
 */
public record ChangeKeysTransaction(
        PeerIdentity caller, ChangeKeysRequest request, long unique, long nowNs)
        implements Transaction<Boolean> {
    /** Private volumes of one owner. */
    static final int OWNED_MAX = 16;

    /** The rest of {@link MessageLimits#VOLUMES_MAX} is for administrators. */
    private static final int VOLUMES_MAX = MessageLimits.VOLUMES_MAX * 9 / 10;

    /**
     * Maximum number of revocations that one owner may cause, because revocations are kept forever.
     * All owners together may fill half of the table.
     */
    private static final int OWN_REVOCATIONS_MAX = 100;

    private static final byte[] NO_OFFER = {};

    @Override
    public Boolean apply(Tables tables) {
        switch (request.getChangeCase()) {
            case CREATE -> create(tables, request.getCreate());
            case OFFER -> offer(tables, new Members(tables).require(caller, request.getVolume()));
            case SET -> {
                return set(
                        tables,
                        new Members(tables).require(caller, request.getVolume()),
                        request.getSet());
            }
            case CHANGE_NOT_SET -> throw new FsException(Errno.EINVAL, "nothing asked");
        }
        return false;
    }

    private void create(Tables tables, NewPrivateVolume wanted) {
        UserRow user = new Accounts(tables).userRowOf(caller);
        if (user == null) {
            throw new FsException(Errno.EACCES, "this login has ended");
        }
        byte[] digest = wanted.getDigest().toByteArray();
        List<VolumeRow> owned = new Members(tables).ownedBy(user.account());
        if (owned.stream()
                .anyMatch(
                        row ->
                                row.name().equals(request.getVolume())
                                        && Arrays.equals(
                                                Objects.requireNonNull(row.owner()).digest(),
                                                digest))) {
            return;
        }
        FsException.require(
                tables.usage().quota(QuotaAccount.NEW_PRIVATE_VOLUMES) != null,
                Errno.EACCES,
                "an administrator first allows private volumes: keelfs quota set --new-private-volumes --size 100G --files 1000000");
        if (owned.size() >= OWNED_MAX) {
            throw new FsException(
                    Errno.EDQUOT, "a user has up to " + OWNED_MAX + " private volumes");
        }
        if (tables.volumes().size() + tables.removedVolumes().all().size() >= VOLUMES_MAX) {
            throw new FsException(
                    Errno.ENOSPC, "the cluster has no space for another private volume");
        }
        // Such a volume could store nothing, and any user could make the cluster unhealthy.
        long nodes =
                tables.nodes().stream().filter(node -> !node.gone() && !node.draining()).count();
        if (wanted.getReplicas() > nodes) {
            throw new FsException(
                    Errno.EINVAL,
                    "each replica needs a storage node, and the cluster has %d: lower --replicas"
                            .formatted(nodes));
        }
        var owner =
                new VolumeOwner(
                        user.name(),
                        user.account(),
                        revocationsOf(user) + Long.toHexString(unique),
                        0,
                        digest);
        VolumeRow volume =
                new CreateVolumeTransaction(
                                request.getVolume(),
                                wanted.getChunkBytes(),
                                wanted.getReplicas(),
                                new byte[0],
                                user.uid(),
                                user.uid(),
                                nowNs,
                                owner)
                        .apply(tables);
        tables.users()
                .putMember(
                        volume.id(),
                        new MemberRow(
                                user.name(),
                                user.account(),
                                VolumeRole.WRITER,
                                wanted.getSlot().toByteArray(),
                                NO_OFFER));
    }

    private static String revocationsOf(UserRow owner) {
        return RevocationRow.OF_KEYS + Integer.toUnsignedString(owner.uid()) + ":";
    }

    /**
     * Stores an offer for the owner. The owner's own slot is kept, because the owner's recovery
     * code may still open it.
     */
    private void offer(Tables tables, Members.AskingMember giver) {
        int volume = giver.volume().id();
        MemberRow owner =
                Objects.requireNonNull(tables.users().member(volume, giver.owner().user()));
        tables.users()
                .putMember(
                        volume,
                        new MemberRow(
                                owner.user(),
                                owner.account(),
                                owner.role(),
                                owner.slot(),
                                request.getOffer().toByteArray()));
    }

    private boolean set(Tables tables, Members.AskingMember asking, SetSlots next) {
        VolumeOwner owner = asking.owner();
        if (!asking.isOwner()) {
            throw new FsException(
                    Errno.EACCES,
                    "only its owner %s changes the members of '%s'"
                            .formatted(owner.user(), request.getVolume()));
        }
        ByteString present = ByteString.copyFrom(asking.own().slot());
        List<MemberSlot> own =
                next.getMembersList().stream()
                        .filter(each -> each.getUser().equals(owner.user()))
                        .toList();
        if (own.size() != 1) {
            throw new FsException(Errno.EINVAL, "the owner needs one slot");
        }
        if (own.getFirst().getSlot().equals(present)) {
            return false;
        }
        if (!next.getOldSlot().equals(present)) {
            throw new FsException(
                    Errno.EAGAIN, "the members have changed meanwhile: run the command again");
        }
        int volume = asking.volume().id();
        boolean advances = next.getGeneration() != owner.generation();
        if (advances) {
            advance(tables, asking, next.getGeneration());
        }
        for (MemberSlot member : next.getMembersList()) {
            if (tables.users().member(volume, member.getUser()) instanceof MemberRow last
                    && last.role().compareTo(PrivilegesCodec.decode(member.getRole())) > 0) {
                Reduction.MEMBERS.record(tables, owner.revocation(), nowNs / 1_000_000);
            }
            put(tables, volume, member);
        }
        int others = tables.users().members(volume).size() - 1;
        if (others > MessageLimits.VOLUME_MEMBERS_MAX) {
            throw new FsException(
                    Errno.ENOSPC,
                    "a private volume has up to %d members beside its owner"
                            .formatted(MessageLimits.VOLUME_MEMBERS_MAX));
        }
        // Revoking a member must never fail, so one unused generation must remain for each member.
        if (next.getGeneration() + others > MessageLimits.GENERATIONS_MAX) {
            throw usedUp();
        }
        keepGeneration(tables, owner, next.getGeneration());
        tables.putVolume(
                asking.volume()
                        .withOwner(
                                owner.withKeys(
                                        next.getGeneration(), next.getDigest().toByteArray())));
        return advances;
    }

    private void advance(Tables tables, Members.AskingMember asking, int generation) {
        int last = new Accounts(tables).lastGeneration(asking.owner());
        if (generation > MessageLimits.GENERATIONS_MAX) {
            throw usedUp();
        }
        // The last generation can be taken again only when no later one is left, and so without
        // members.
        if (generation < Math.min(last + 1, MessageLimits.GENERATIONS_MAX)) {
            throw new FsException(
                    Errno.EAGAIN,
                    "this generation of the keys was used already: run the command again");
        }
        int volume = asking.volume().id();
        tables.users()
                .members(volume)
                .forEach(each -> tables.users().deleteMember(volume, each.user()));
    }

    private FsException usedUp() {
        return new FsException(
                Errno.ENOSPC,
                "'%s' has used up its %d generations of keys: copy its files to a new volume"
                        .formatted(request.getVolume(), MessageLimits.GENERATIONS_MAX));
    }

    private static void put(Tables tables, int volume, MemberSlot member) {
        UserRow user = tables.users().user(member.getUser());
        if (user == null) {
            throw new FsException(Errno.ENOENT, "there is no user '" + member.getUser() + "'");
        }
        VolumeRole role = PrivilegesCodec.decode(member.getRole());
        if (role == VolumeRole.ROOT) {
            throw new FsException(
                    Errno.EINVAL, "a member of a private volume is a reader or a writer");
        }
        tables.users()
                .putMember(
                        volume,
                        new MemberRow(
                                user.name(),
                                user.account(),
                                role,
                                member.getSlot().toByteArray(),
                                NO_OFFER));
    }

    /**
     * Records the highest generation in a revocation row, which the nodes keep too. The first grant
     * creates the row, so that revoking a member never fails for lack of space in the table.
     */
    private void keepGeneration(Tables tables, VolumeOwner owner, int generation) {
        List<RevocationRow> all = tables.revocations();
        RevocationRow kept =
                all.stream()
                        .filter(row -> row.name().equals(owner.revocation()))
                        .findAny()
                        .orElse(null);
        if (kept == null) {
            String own = revocationsOf(Objects.requireNonNull(tables.users().user(owner.user())));
            if (all.size() >= MessageLimits.REVOCATIONS_MAX / 2
                    || all.stream().filter(row -> row.name().startsWith(own)).count()
                            >= OWN_REVOCATIONS_MAX) {
                throw new FsException(Errno.ENOSPC, "too many private volumes were shared already");
            }
        }
        if (kept == null || kept.untilMs() < generation) {
            tables.putRevocation(new RevocationRow(owner.revocation(), generation));
            // Any change of this value makes the nodes fetch the list.
            tables.addTo(Counter.REVOKED_MS, 1);
        }
    }
}
