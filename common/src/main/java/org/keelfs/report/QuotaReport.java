package org.keelfs.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.schema.Usage;
import org.keelfs.wire.QuotaCodec;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasRequest;
import org.keelfs.wire.proto.QuotaProto.NamedQuota;

/**
 * One quota or usage total, for {@code keelfs quota list}, the status and the dashboard.
 *
 * @param volume empty for the default quota of new private volumes
 * @param kind directory, user or group
 * @param limitBytes null if there is no limit
 * @param limitFiles null if there is no limit
 */
public record QuotaReport(
        String volume,
        String kind,
        String name,
        long usedBytes,
        @Nullable Long limitBytes,
        long usedFiles,
        @Nullable Long limitFiles) {
    public static QuotaReport of(NamedQuota named) {
        Usage used = QuotaCodec.decode(named.getQuota().getUsed());
        Usage limit = QuotaCodec.decode(named.getQuota().getLimit());
        String kind =
                switch (named.getQuota().getKind()) {
                    case OWNING_USER -> "user";
                    case OWNING_GROUP -> "group";
                    default -> "directory";
                };
        return new QuotaReport(
                named.getVolume(),
                kind,
                named.getName(),
                used.bytes(),
                limit.blocks() == Usage.NO_LIMIT ? null : limit.bytes(),
                used.files(),
                limit.files() == Usage.NO_LIMIT ? null : limit.files());
    }

    /** All quotas, fetched page by page. */
    public static List<QuotaReport> all(Function<ListQuotasRequest, ListQuotasReply> server) {
        List<QuotaReport> all = new ArrayList<>();
        ListQuotasReply page;
        do {
            page = server.apply(ListQuotasRequest.newBuilder().setSkip(all.size()).build());
            page.getQuotasList().forEach(each -> all.add(of(each)));
        } while (page.getQuotasCount() > 0);
        return all;
    }

    /**
     * Returns alerts for quotas that are nearly used up. These affect only individual users, so the
     * cluster still counts as healthy.
     */
    public static List<Concern> alerts(StatusReply status) {
        return status.getFullQuotasList().stream()
                .map(
                        each ->
                                new Concern(
                                        "quota:%s:%s:%d"
                                                .formatted(
                                                        each.getVolume(),
                                                        each.getQuota().getKind(),
                                                        each.getQuota().getId()),
                                        of(each).text(),
                                        Duration.ZERO))
                .toList();
    }

    private String text() {
        var used = new StringJoiner(" and ");
        if (limitBytes != null) {
            used.add(Units.bytes(usedBytes) + " of " + Units.bytes(limitBytes));
        }
        if (limitFiles != null) {
            used.add("%,d of %s".formatted(usedFiles, Plural.of(limitFiles, "file")));
        }
        boolean isExceeded =
                (limitBytes != null && usedBytes > limitBytes)
                        || (limitFiles != null && usedFiles > limitFiles);
        return "the quota of %s %s in volume %s is %s: %s"
                .formatted(kind, name, volume, isExceeded ? "exceeded" : "90 % full or more", used);
    }
}
