package org.keelfs.metadata.mirror;

import com.google.protobuf.InvalidProtocolBufferException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.Printable;
import org.keelfs.metadata.quota.SetQuotaTransaction;
import org.keelfs.metadata.snapshot.SnapshotScheduler.SetScheduleTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.ScheduleRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.UserRow;
import org.keelfs.wire.QuotaCodec;
import org.keelfs.wire.proto.MirrorProto.MirrorPolicy;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;
import org.keelfs.wire.proto.QuotaProto.UsageValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries the quotas and the schedule of a volume to its copy, and compares the users. Quotas hold
 * only at the source, because a round needs room for two versions of a file.
 */
public record MirrorPolicies(Tables tables, int volume) {
    private static final Logger LOG = LoggerFactory.getLogger(MirrorPolicies.class);

    /** The limits of the protocol. */
    private static final int QUOTAS_MAX = 1_000;

    private static final int USERS_MAX = 10_000;
    private static final int PATH_BYTES_MAX = 1_000;

    private static final int NAMED_USERS_MAX = 3;

    /**
     * Describes this volume.
     *
     * @param mayUse whether a user has a role in it
     */
    public MirrorPolicy describe(Predicate<UserRow> mayUse) {
        var policy = MirrorPolicy.newBuilder();
        if (tables.snapshots().schedule(volume) instanceof ScheduleRow row) {
            policy.setSchedule(row.keep());
        }
        for (QuotaRow row : quotas()) {
            String name = nameOf(row.account());
            if (policy.getQuotasCount() == QUOTAS_MAX
                    || name.getBytes(StandardCharsets.UTF_8).length > PATH_BYTES_MAX) {
                policy.setOmittedQuotas(policy.getOmittedQuotas() + 1);
            } else {
                policy.addQuotasBuilder()
                        .setKindValue(row.account().kind().ordinal())
                        .setName(name)
                        .setLimit(QuotaCodec.encode(row.limit()));
            }
        }
        tables.users().usersAfter("", Integer.MAX_VALUE).stream()
                .filter(mayUse)
                .limit(USERS_MAX)
                .forEach(
                        user ->
                                policy.addUsers(
                                        MirrorPolicy.User.newBuilder()
                                                .setName(user.name())
                                                .setUid(user.uid())));
        return policy.build();
    }

    private List<QuotaRow> quotas() {
        return tables.usage().quotas().stream()
                .filter(row -> row.account().volume() == volume)
                .toList();
    }

    private String nameOf(QuotaAccount account) {
        if (account.isOwner()) {
            return Long.toString(account.id());
        }
        var names = new ArrayDeque<String>();
        List<LinkRow> links =
                account.kind() == QuotaAccount.Kind.VOLUME
                        ? List.of()
                        : tables.links(new InodeId(account.id()), 1);
        while (!links.isEmpty()
                && tables.entryAt(links.getFirst().directory(), links.getFirst().position())
                        instanceof EntryRow entry) {
            names.push(entry.name().toString());
            links = tables.links(links.getFirst().directory(), 1);
        }
        return "/" + String.join("/", names);
    }

    /** The policy that this copy has received. */
    public MirrorPolicy stored() {
        try {
            return MirrorPolicy.parseFrom(tables.snapshots().mirrorPolicy(volume));
        } catch (InvalidProtocolBufferException e) {
            throw new InvariantViolation("the policy of volume " + volume + " is unreadable: " + e);
        }
    }

    void store(MirrorPolicy policy) {
        MirrorPolicy kept = policy.toBuilder().clearUsers().build();
        if (!kept.equals(stored())) {
            tables.snapshots().putMirrorPolicy(volume, kept.toByteArray());
        }
    }

    /** Says what a promotion of this copy would lack, or returns an empty string. */
    String lacks(MirrorPolicy policy) {
        List<String> missing =
                policy.getUsersList().stream()
                        .filter(
                                each ->
                                        !(tables.users().user(each.getName()) instanceof UserRow own
                                                && own.uid() == each.getUid()))
                        .map(
                                each ->
                                        each.getName()
                                                + " (uid "
                                                + Integer.toUnsignedString(each.getUid())
                                                + ")")
                        .toList();
        var parts = new ArrayList<>(missing.subList(0, Math.min(missing.size(), NAMED_USERS_MAX)));
        if (missing.size() > NAMED_USERS_MAX) {
            parts.add(missing.size() - NAMED_USERS_MAX + " more users");
        }
        if (policy.getOmittedQuotas() != 0) {
            parts.add(policy.getOmittedQuotas() + " of the quotas");
        }
        return String.join(", ", parts);
    }

    /** Sets the quotas that the former source had. */
    void beginQuotas(String volumeName) {
        for (MirrorPolicy.Quota quota : stored().getQuotasList()) {
            UsageValue limit = quota.getLimit();
            var request =
                    SetQuotaRequest.newBuilder()
                            .setVolume(volumeName)
                            .setSize(
                                    limit.getBlocks() == Usage.NO_LIMIT
                                            ? 0
                                            : limit.getBlocks() * Usage.BLOCK_BYTES)
                            .setFiles(limit.getFiles() == Usage.NO_LIMIT ? 0 : limit.getFiles());
            switch (quota.getKind()) {
                case OWNING_USER -> request.setUser(quota.getName());
                case OWNING_GROUP -> request.setGroup(quota.getName());
                default -> request.setDirectory(quota.getName());
            }
            try {
                var _ = new SetQuotaTransaction(request.build()).apply(tables);
            } catch (FsException e) {
                LOG.warn(
                        "A quota of the former source cannot begin: {}",
                        Printable.of(String.valueOf(e.getMessage())));
            }
        }
    }

    /** Sets the schedule that the former source had, unless this site has its own. */
    void beginSchedule() {
        String keep = stored().getSchedule();
        if (keep.isEmpty() || tables.snapshots().schedule(volume) != null) {
            return;
        }
        try {
            var _ = new SetScheduleTransaction(volume, keep).apply(tables);
        } catch (FsException e) {
            LOG.error(
                    "The schedule of the former source cannot begin: {}",
                    Printable.of(String.valueOf(e.getMessage())));
        }
    }

    /** Suspends the quotas of a former source, until it is promoted again. */
    void endQuotas() {
        store(describe(_ -> false));
        quotas().forEach(row -> tables.usage().deleteQuota(row.account()));
    }
}
