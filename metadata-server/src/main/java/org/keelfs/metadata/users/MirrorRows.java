package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.report.MirrorReport;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.MirrorProto.MirrorStatus;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;

/** Reads the state of mirrors from the tables, and says what that state allows. Stateless. */
public final class MirrorRows {
    /** Begins the account of each mirror process, and no other account. */
    public static final String ACCOUNT_PREFIX = "mirror-";

    /** The snapshot that a copy shows until its first round is complete. */
    public static final String BEFORE = MirrorReport.SNAPSHOT_PREFIX + "before";

    /** A mirror process that has not reported for so long loses its turn to another one. */
    public static final long SILENT_MS = 30_000;

    private static final IdRanges ALL_IDS = new IdRanges(List.of(new IdRanges.Range(0, -1)));

    private MirrorRows() {}

    /** The state of a volume's mirror. Without a mirror, all its fields are zero. */
    public static MirrorState of(Tables tables, int volume) {
        try {
            return MirrorState.parseFrom(tables.snapshots().mirror(volume));
        } catch (InvalidProtocolBufferException e) {
            throw new InvariantViolation("the mirror of volume " + volume + " is unreadable: " + e);
        }
    }

    /** Whether a certificate's account is that of this mirror's processes. */
    public static boolean isAgent(MirrorState state, String account) {
        return !account.isEmpty() && account.equals(state.getAccount());
    }

    /** The subjects of all certificates of this mirror's processes, as sessions have them. */
    public static Set<ByteString> agents(Tables tables, int volume) {
        MirrorState state = of(tables, volume);
        return names(tables, account -> isAgent(state, account))
                .map(
                        name ->
                                ByteString.fromHex(
                                        PeerIdentity.subjectOf(
                                                Role.CLIENT, name, state.getAccount())))
                .collect(Collectors.toSet());
    }

    /** The names in the certificates of all removed mirrors that are not revoked yet. */
    public static Stream<String> formerAgents(Tables tables) {
        Set<String> accounts =
                tables.volumes().stream()
                        .map(volume -> of(tables, volume.id()).getAccount())
                        .collect(Collectors.toSet());
        var revocations = new Accounts(tables);
        return names(tables, each -> each.startsWith(ACCOUNT_PREFIX) && !accounts.contains(each))
                .filter(name -> revocations.revokedUntilMs(name) < 0);
    }

    private static Stream<String> names(Tables tables, Predicate<String> accounts) {
        return tables.users().hostsAfter("", Integer.MAX_VALUE).stream()
                .filter(host -> accounts.test(host.account()))
                .map(HostRow::name);
    }

    /** Whether the live tree may be in the middle of a round, and so must not be shown. */
    public static boolean isBeingWritten(MirrorState state) {
        return state.getRole() == MirrorRole.MIRROR_COPY
                || state.getRole() == MirrorRole.MIRROR_RESTORING;
    }

    /** Whether this site has the original, or had it until a switch that is not complete. */
    public static boolean isOriginal(MirrorState state) {
        return state.getRole() == MirrorRole.MIRROR_SOURCE
                || state.getRole() == MirrorRole.MIRROR_FROZEN;
    }

    /** Whether the newest known generation was begun by this site. */
    public static boolean hasOwnGeneration(MirrorState state) {
        return state.getInvited() == (state.getGeneration() % 2 == 1);
    }

    /**
     * Returns the permissions that a volume's mirror leaves to a certificate, or null if none.
     *
     * @param otherwise its permissions without a mirror
     */
    public static @Nullable SessionPrivileges limit(
            Tables tables, int volume, String account, @Nullable SessionPrivileges otherwise) {
        MirrorState state = of(tables, volume);
        if (otherwise == null || account.startsWith(ACCOUNT_PREFIX)) {
            return isAgent(state, account) ? otherwise : null;
        }
        boolean isReadOnly = isBeingWritten(state) || state.getRole() == MirrorRole.MIRROR_FROZEN;
        return isReadOnly ? readOnly(otherwise) : otherwise;
    }

    /** What is left of these permissions in a volume that is read-only. */
    public static SessionPrivileges readOnly(SessionPrivileges granted) {
        return granted.intersect(
                new SessionPrivileges(VolumeRole.READER, ALL_IDS, ALL_IDS, granted.personGid()));
    }

    /** The root that readers of a volume see instead of the live one, or 0. */
    public static long shownRoot(Tables tables, int volume) {
        MirrorState state = of(tables, volume);
        return isBeingWritten(state)
                        && tables.volume(volume) instanceof VolumeRow row
                        && snapshot(
                                        tables,
                                        volume,
                                        state.getBase().isEmpty() ? BEFORE : state.getBase())
                                instanceof SnapshotRow base
                ? row.root().inSnapshot(base.number()).value()
                : 0;
    }

    public static @Nullable SnapshotRow snapshot(Tables tables, int volume, String name) {
        return tables.snapshots().of(volume).stream()
                .filter(row -> row.isVisible() && row.name().equals(name))
                .findAny()
                .orElse(null);
    }

    /** Throws EPERM if the mirror forbids this change of the volume's snapshots. */
    public static void requireAllowed(
            Tables tables, int volume, String account, SnapshotRequest request) {
        MirrorState state = of(tables, volume);
        if (state.getRole() == MirrorRole.MIRROR_NONE) {
            return;
        }
        boolean isAgent = isAgent(state, account);
        String name =
                tables.snapshots().of(volume).stream()
                        .filter(row -> row.number() == request.getDelete().getNumber())
                        .map(SnapshotRow::name)
                        .findAny()
                        .orElse(request.getCreate().getName());
        boolean isOfMirror = name.startsWith(MirrorReport.SNAPSHOT_PREFIX);
        if (!isAgent) {
            FsException.require(
                    !isOfMirror,
                    Errno.EPERM,
                    "the snapshot " + name + " belongs to the volume's mirror; see keelfs mirror");
            FsException.require(
                    !request.hasCreate() || !isBeingWritten(state),
                    Errno.EPERM,
                    "a copy may be in the middle of a round, so only a schedule takes its snapshots");
        } else if (!request.hasCreate()) {
            // Whoever has taken over the source must not be able to erase the copy's past.
            boolean isSpent = isOfMirror && isOriginal(state) && !name.equals(state.getBase());
            FsException.require(
                    request.hasDelete()
                            && (name.isEmpty() || isSpent || name.startsWith("keelfs-import-")),
                    Errno.EPERM,
                    "a mirror process may not remove this snapshot, or change the schedule");
        }
    }

    /** The status of all mirrors. */
    public static List<MirrorStatus> all(Tables tables, long nowMs) {
        return tables.volumes().stream()
                .map(volume -> status(volume.name(), of(tables, volume.id()), nowMs))
                .filter(status -> status.getRole() != MirrorRole.MIRROR_NONE)
                .toList();
    }

    public static MirrorStatus status(String volume, MirrorState state, long nowMs) {
        long silentMs = nowMs - state.getHeardMs();
        return MirrorStatus.newBuilder()
                .setVolume(volume)
                .setRole(state.getRole())
                .setSuperseded(
                        state.getRole() == MirrorRole.MIRROR_FROZEN && !hasOwnGeneration(state))
                .setPeer(state.getPeer())
                .setHasCopy(!state.getBase().isEmpty())
                .setCurrentMs(state.getCurrentMs())
                .setAgeMs(Math.max(0, nowMs - state.getCurrentMs()))
                .setMaxAgeMs(state.getSettings().getMaxAgeMs())
                .setSilentMs(silentMs > SILENT_MS ? silentMs : 0)
                .setActivity(state.getActivity())
                .setLacks(state.getLacks())
                .build();
    }
}
