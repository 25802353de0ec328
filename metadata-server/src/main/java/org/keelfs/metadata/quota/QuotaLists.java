package org.keelfs.metadata.quota;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditPaths;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.QuotaCodec;
import org.keelfs.wire.proto.QuotaProto.ListQuotasReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasRequest;
import org.keelfs.wire.proto.QuotaProto.NamedQuota;

/**
 * Lists quotas and the largest usage totals for administrators. Thread-safe.
 *
 * @param readers runs the long reads, so that they do not block the service
 */
public record QuotaLists(MetadataLog log, Executor readers) {
    /** The limits of ListQuotasReply and of StatusReply. */
    private static final int PAGE = 500;

    private static final int FULL_MAX = 20;

    /** Number of directories, and of users, shown on the dashboard. */
    private static final int LARGEST_MAX = 20;

    private static final double ALERT_FRACTION = 0.9;

    /** Adds the call that this class handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(
                Rpcs.LIST_QUOTAS,
                (rpc, request) ->
                        CallReplies.send(
                                rpc,
                                CompletableFuture.supplyAsync(
                                        () ->
                                                log.readCommitted(
                                                        tables -> list(tables, rpc, request)),
                                        readers)));
    }

    private static ListQuotasReply list(Tables tables, RpcRequest rpc, ListQuotasRequest request) {
        Stream<QuotaUse> found =
                request.getLargest()
                        ? largest(tables, rpc)
                        : tables.usage().quotas().stream()
                                .skip(Integer.toUnsignedLong(request.getSkip()))
                                .limit(PAGE)
                                .map(row -> QuotaUse.of(tables, row));
        return ListQuotasReply.newBuilder()
                .addAllQuotas(found.map(use -> named(tables, use)).toList())
                .build();
    }

    /** The quotas that are used to 90 % or more, the fullest first. */
    public static List<NamedQuota> nearlyFull(Tables tables) {
        return tables.usage().quotas().stream()
                .map(row -> QuotaUse.of(tables, row))
                .filter(use -> use.fraction() >= ALERT_FRACTION)
                .sorted(Comparator.comparingDouble(QuotaUse::fraction).reversed())
                .limit(FULL_MAX)
                .map(use -> named(tables, use))
                .toList();
    }

    private record Sum(QuotaAccount account, Usage used) {}

    /** Reads one row for each directory and each owner of the cluster. */
    private static Stream<QuotaUse> largest(Tables tables, RpcRequest rpc) {
        Comparator<Sum> bySize =
                Comparator.<Sum>comparingLong(sum -> sum.used.blocks())
                        .thenComparingLong(sum -> sum.used.files());
        var directories = new PriorityQueue<>(bySize);
        var users = new PriorityQueue<>(bySize);
        tables.usage()
                .forEachSum(
                        (account, used) -> {
                            if (rpc.isCancelled()) {
                                throw new RpcException(RpcStatus.CANCELLED, "the caller has gone");
                            }
                            if (account.kind() == QuotaAccount.Kind.DIRECTORY
                                    || account.kind() == QuotaAccount.Kind.USER) {
                                PriorityQueue<Sum> top = account.isOwner() ? users : directories;
                                top.add(new Sum(account, used.capped()));
                                if (top.size() > LARGEST_MAX) {
                                    top.remove();
                                }
                            }
                        });
        return Stream.concat(directories.stream(), users.stream())
                .sorted(bySize.reversed())
                .map(
                        sum ->
                                new QuotaUse(
                                        new QuotaRow(sum.account, Usage.UNLIMITED, Usage.ZERO),
                                        sum.used));
    }

    private static NamedQuota named(Tables tables, QuotaUse use) {
        QuotaAccount account = use.quota().account();
        VolumeRow volume = tables.volume(account.volume());
        String name =
                switch (account.kind()) {
                    case VOLUME -> "/";
                    case DIRECTORY -> path(tables, volume, new InodeId(account.id()));
                    case USER, GROUP ->
                            Objects.requireNonNullElse(
                                    tables.users().nameOfId((int) account.id()),
                                    Long.toString(account.id()));
                };
        return NamedQuota.newBuilder()
                .setVolume(volume == null ? "" : volume.name())
                .setName(name)
                .setQuota(QuotaCodec.encode(use))
                .build();
    }

    /** The path of a directory. It is not shown in a private volume, whose names are encrypted. */
    private static String path(Tables tables, @Nullable VolumeRow volume, InodeId directory) {
        if (volume == null || (volume.isPrivate() && !directory.equals(volume.root()))) {
            return AuditPaths.unknown(directory);
        }
        String path = new AuditPaths(tables, volume.id()).of(directory);
        return path.startsWith(volume.name() + ":")
                ? path.substring(volume.name().length() + 1)
                : path;
    }
}
