package org.keelfs.metadata.service;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.base.Errno;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.transaction.SubmitTransaction;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Limits the recorded replies and the pins that the unprivileged sessions of one certificate keep
 * in the tables. No quota covers these rows, so a client could otherwise add them without bound.
 * Only PIN commands are limited, because other commands pin only inodes that a quota counts.
 * Confined to the service's executor.
 */
final class SessionRowLimits {
    /**
     * Limit on unacknowledged replies, of about 200 bytes each. An honest mount accumulates this
     * many only while one of its commands waits for a recall.
     */
    private static final long ANSWERS_MAX = 1 << 20;

    /** Limit on pins, which stand for files that applications have open. */
    private static final int PINS_MAX = 1 << 18;

    /** Pins are recounted when their number may have changed by this fraction (as a divisor). */
    private static final int RECOUNT_SHARE = 8;

    private static final class Counts {
        long answers;
        int pins;
        int pinCommands;
    }

    private final Sessions sessions;
    private final Map<ByteString, Map<SessionId, Counts>> holders = new HashMap<>();

    SessionRowLimits(Sessions sessions) {
        this.sessions = sessions;
    }

    /**
     * Admits the recorded replies up to a sequence number.
     *
     * @param acknowledged the number up to which the same record deletes replies
     * @throws RpcException BUSY if they would exceed the limit
     */
    void admitReplies(SessionRow row, String holder, long last, long acknowledged) {
        Map<SessionId, Counts> all = ofCertificate(row);
        Counts own = all.computeIfAbsent(row.id(), _ -> new Counts());
        own.answers = Math.max(0, row.answeredSequence() - row.acknowledgedSequence());
        long answers = Math.max(row.answeredSequence(), last) - acknowledged;
        if (answers > Math.max(own.answers, CommandQueue.BATCH_COMMANDS_MAX)
                && answers - own.answers
                        > ANSWERS_MAX
                                - all.values().stream().mapToLong(each -> each.answers).sum()) {
            throw sessions.budgets().busy(holder, "unacknowledged replies");
        }
        own.answers = Math.max(0, answers);
    }

    private Map<SessionId, Counts> ofCertificate(SessionRow row) {
        var certificate = ByteString.copyFrom(row.certificate());
        if (!holders.containsKey(certificate)) {
            holders.values()
                    .removeIf(
                            each ->
                                    each.keySet().stream()
                                            .allMatch(id -> sessions.find(id) == null));
        }
        Map<SessionId, Counts> all = holders.computeIfAbsent(certificate, _ -> new HashMap<>());
        all.keySet().removeIf(id -> sessions.find(id) == null);
        return all;
    }

    /**
     * Admits a batch that is about to be applied. PIN commands over the limit are marked to fail
     * with ENOSPC.
     *
     * @throws RpcException BUSY if the batch would exceed the limit on recorded replies
     */
    void admit(
            Tables tables,
            SessionRow row,
            String holder,
            SubmitRequest request,
            List<IssuedCommand> commands) {
        admitReplies(
                row,
                holder,
                request.getFirstSequence() + commands.size() - 1,
                SubmitTransaction.acknowledged(row, request.getAcknowledgedSequence()));
        Map<SessionId, Counts> all = ofCertificate(row);
        Counts own = all.computeIfAbsent(row.id(), _ -> new Counts());
        if (own.pinCommands > Math.max(CommandQueue.BATCH_COMMANDS_MAX, own.pins / RECOUNT_SHARE)) {
            own.pins = tables.pinsOf(row.id(), PINS_MAX).size();
            own.pinCommands = 0;
        }
        boolean isFull =
                all.values().stream().mapToLong(each -> each.pins + each.pinCommands).sum()
                        >= PINS_MAX;
        for (int i = 0; i < commands.size(); i++) {
            if (commands.get(i).command() instanceof PinCommand pin) {
                own.pinCommands++;
                if (pin.pinned() && isFull) {
                    commands.set(i, commands.get(i).withRefusal(Errno.ENOSPC));
                    sessions.budgets().onThrottled(holder, "open files");
                }
            }
        }
    }
}
