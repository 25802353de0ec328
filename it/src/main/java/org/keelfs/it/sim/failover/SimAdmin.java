package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;

/**
 * An administrator who takes and deletes snapshots, sets quotas and grants roles. Each call is
 * repeated until it is answered. Every later leader must have each answered change.
 */
final class SimAdmin {
    private static final long PAUSE_MAX_NS = 600 * MS;

    /** No program reaches this quota. */
    private static final long FILES_MAX = 1_000_000;

    private final SimHost host;
    private final FailoverRun run;
    private final SimLeaderLink link;

    /** What the tables must show, by the description of the change. */
    private final Map<String, Predicate<Tables>> answered = new LinkedHashMap<>();

    private int count;

    SimAdmin(FailoverRun run, SimHost host) {
        this.run = run;
        this.host = host;
        this.link = new SimLeaderLink(run, new SimPeer.Party(host, Role.ADMIN, _ -> {}), () -> {});
        var _ = new SimBackups(run, host, link);
        later(this::step);
    }

    /** Compares the committed tables with all answers so far. */
    void check(Tables tables) {
        answered.forEach(
                (change, holds) ->
                        run.checker.require(
                                holds.test(tables),
                                FailoverPromise.ADMIN_CHANGES_STAY,
                                () -> "the tables lack " + change));
    }

    private void later(Runnable action) {
        host.after(run.scheduler.between(MS, PAUSE_MAX_NS), action);
    }

    /** At the end all snapshots go, so that their chunks become garbage. */
    private void step() {
        count++;
        switch (run.isQuiet() ? 0 : run.scheduler.below(4)) {
            case 0 -> deleteSnapshot();
            case 1 -> takeSnapshot("s" + count);
            case 2 -> setQuota(count);
            default -> grantRole("group" + count);
        }
    }

    private static Stream<Integer> snapshots(Tables tables) {
        return tables.snapshots().all().stream()
                .filter(SnapshotRow::isVisible)
                .map(SnapshotRow::number);
    }

    private void takeSnapshot(String name) {
        run.checker.onSnapshotBegun();
        var create =
                SnapshotRequest.Create.newBuilder()
                        .setName(name)
                        .setCall(ByteString.copyFromUtf8(name));
        call(
                Rpcs.SNAPSHOT,
                SnapshotRequest.newBuilder()
                        .setVolume(FailoverRun.VOLUME)
                        .setCreate(create)
                        .build(),
                reply -> {
                    if (reply.getErrno() == Errno.EBUSY.number()) {
                        later(this::step); // A writer is silent.
                        return;
                    }
                    Integer number = Rpcs.SNAPSHOT.orThrow(reply).getSnapshot().getNumber();
                    run.checker.onNumber("snapshot", number, name);
                    run.counts.snapshots++;
                    onAnswered(
                            "snapshot " + number,
                            tables -> snapshots(tables).anyMatch(number::equals));
                });
    }

    private void deleteSnapshot() {
        List<Integer> all = snapshots(run.committed()).toList();
        if (all.isEmpty()) {
            later(this::step);
            return;
        }
        Integer number = run.pick(all);
        answered.remove("snapshot " + number);
        var delete = SnapshotRequest.Delete.newBuilder().setNumber(number);
        call(
                Rpcs.SNAPSHOT,
                SnapshotRequest.newBuilder()
                        .setVolume(FailoverRun.VOLUME)
                        .setDelete(delete)
                        .build(),
                _ ->
                        onAnswered(
                                "the deletion of snapshot " + number,
                                tables -> snapshots(tables).noneMatch(number::equals)));
    }

    private void setQuota(int uid) {
        var account = QuotaAccount.ofUser(run.committed().volumes().getFirst().id(), uid);
        call(
                Rpcs.SET_QUOTA,
                SetQuotaRequest.newBuilder()
                        .setVolume(FailoverRun.VOLUME)
                        .setUser(Integer.toString(uid))
                        .setFiles(FILES_MAX)
                        .build(),
                _ ->
                        onAnswered(
                                "the quota of uid " + uid,
                                tables -> tables.usage().quota(account) != null));
    }

    private void grantRole(String group) {
        var add =
                ChangePeopleRequest.newBuilder()
                        .setAction(PeopleAction.GROUP_ADD)
                        .setName(group)
                        .setRequestId(ByteString.copyFromUtf8("add " + group))
                        .build();
        var grant =
                add.toBuilder()
                        .setRequestId(ByteString.copyFromUtf8("role " + group))
                        .setAction(PeopleAction.ROLE_GRANT)
                        .setVolume(FailoverRun.VOLUME)
                        .setRole(RoleValue.ROLE_WRITER)
                        .build();
        Predicate<Tables> holds =
                tables -> tables.people().role(group, FailoverRun.VOLUME) == VolumeRole.WRITER;
        call(
                Rpcs.CHANGE_PEOPLE,
                add,
                _ ->
                        call(
                                Rpcs.CHANGE_PEOPLE,
                                grant,
                                _ -> onAnswered("the role of " + group, holds)));
    }

    private void onAnswered(String change, Predicate<Tables> holds) {
        run.trace("%s is answered", change);
        answered.put(change, holds);
        later(this::step);
    }

    private <Q extends Message, R extends Message> void call(
            Rpc<Q, R> rpc, Q request, Consumer<R> onReply) {
        link.call(
                rpc.method(),
                request,
                rpc.reply(),
                run.options.callTimeoutMs(),
                onReply,
                _ -> later(() -> call(rpc, request, onReply)));
    }
}
