package org.keelfs.metadata.transaction;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditContext;
import org.keelfs.audit.CommandTrail;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;
import org.keelfs.metadata.access.CommandGate;
import org.keelfs.metadata.access.QuotaCheck;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.Replay;
import org.keelfs.namespace.SectorCount;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Attr;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/**
 * Applies a batch of namespace commands from one session. A mount resends a batch whose reply it
 * has not received, yet each command must take effect exactly once. Its reply is therefore stored
 * in the same write as its effect, and a repeated sequence number gets the stored reply. The
 * batches of a session may arrive in any order. Fails with ESTALE if the session is not open.
 *
 * @param session the submitting session
 * @param firstSequence sequence number of the first command, starting from 1
 * @param commands up to {@link CommandQueue#BATCH_COMMANDS_MAX}
 * @param acknowledgedSequence the client has received all replies up to this number, so they can be
 *     deleted
 * @param stamp for the audit log, which records the commands in the same write
 * @param dropped in a {@link Replay}, the earlier commands of the batch that have failed; otherwise
 *     null
 */
public record SubmitTransaction(
        SessionId session,
        long firstSequence,
        List<IssuedCommand> commands,
        long acknowledgedSequence,
        AuditContext stamp,
        CommandObserver observer,
        @Nullable List<IssuedCommand> dropped)
        implements Transaction<List<CommandResult>> {
    /**
     * The most stored replies that one record deletes. Very many can accumulate while one command
     * waits for a long time. The limit lets each record delete more than it adds.
     */
    private static final int FORGOTTEN_MAX = 4 * CommandQueue.BATCH_COMMANDS_MAX;

    /**
     * Limit on the rows that one record reads and writes, in bytes. A short command may touch long
     * rows: each new directory inherits up to 128 kB of access control lists.
     */
    private static final int RECORD_BYTES = 4 << 20;

    public SubmitTransaction {
        commands = List.copyOf(commands);
    }

    /** Creates a batch without an observer. */
    public SubmitTransaction(
            SessionId session,
            long firstSequence,
            List<IssuedCommand> commands,
            long acknowledgedSequence,
            AuditContext stamp) {
        this(
                session,
                firstSequence,
                commands,
                acknowledgedSequence,
                stamp,
                CommandObserver.NONE,
                null);
    }

    /** Submits all commands: in one record, or in several if their rows are very long. */
    public CompletableFuture<Submitted<List<CommandResult>>> submitTo(MetadataLog log) {
        var results = new ArrayList<CommandResult>();
        CompletableFuture<Submitted<List<CommandResult>>> last = log.submit(this);
        // Use a loop, because chaining one future stage for each of a thousand records could
        // overflow the stack.
        while (last.state() == Future.State.SUCCESS) {
            Submitted<List<CommandResult>> done = last.resultNow();
            results.addAll(done.result());
            if (results.size() == commands.size()) {
                return CompletableFuture.completedFuture(new Submitted<>(results, done.position()));
            }
            List<IssuedCommand> rest = commands.subList(results.size(), commands.size());
            last =
                    log.submit(
                            new SubmitTransaction(
                                    session,
                                    firstSequence + results.size(),
                                    rest,
                                    acknowledgedSequence,
                                    stamp,
                                    observer,
                                    dropped == null ? null : failed(results)));
        }
        Invariant.check(last.isDone(), "the log applies a command at once");
        return last;
    }

    private List<IssuedCommand> failed(List<CommandResult> results) {
        return IntStream.range(0, results.size())
                .filter(i -> results.get(i).getErrno() != 0)
                .mapToObj(commands::get)
                .toList();
    }

    /**
     * Returns the sequence number up to which the next record deletes the session's stored replies.
     */
    public static long acknowledged(SessionRow row, long claimed) {
        return Math.clamp(
                claimed, row.acknowledgedSequence(), row.acknowledgedSequence() + FORGOTTEN_MAX);
    }

    /**
     * Returns the results in the order of the commands, without leases. The list ends early if the
     * record reaches its size limit.
     */
    @Override
    public List<CommandResult> apply(Tables tables) {
        SessionRow row = tables.session(session);
        if (row == null || row.state() != SessionRow.State.OPEN) {
            throw new FsException(Errno.ESTALE, "session " + session + " is not open");
        }
        if (firstSequence < 1 || commands.size() > CommandQueue.BATCH_COMMANDS_MAX) {
            throw new FsException(Errno.EINVAL, "bad batch of session " + session);
        }
        List<CommandResult> results = new ArrayList<>(commands.size());
        long sequence = firstSequence;
        var trail = new CommandTrail(tables, row);
        Replay replay = dropped == null ? null : Replay.after(dropped);
        for (IssuedCommand issued : commands) {
            boolean admitted = replay == null || replay.admits(issued.command());
            results.add(
                    answer(
                            tables,
                            row,
                            sequence++,
                            admitted ? issued : issued.withRefusal(Errno.EIO),
                            trail));
            if (replay != null && results.getLast().getErrno() != 0) {
                replay.onFailed(issued.command());
                if (issued.command() instanceof CreateCommand create) {
                    EarlyChunks.abandon(tables, session, new InodeId(create.inode()));
                }
            }
            if (tables.heldBytes() >= RECORD_BYTES) {
                break;
            }
        }
        trail.append(stamp);
        long acknowledged = acknowledged(row, acknowledgedSequence);
        long answered = Math.max(row.answeredSequence(), sequence - 1);
        long forgetEnd = Math.min(acknowledged, answered) + 1;
        if (forgetEnd > row.acknowledgedSequence() + 1) {
            var _ =
                    tables.deleteReplies(
                            session, row.acknowledgedSequence() + 1, forgetEnd, FORGOTTEN_MAX);
        }
        // Read again: the commands may have used inode numbers.
        SessionRow now = tables.session(session);
        InodePool pool = (now == null ? row : now).pool();
        InodePool refilled = pool.equals(row.pool()) ? pool : pool.refilled(tables);
        tables.putSession(row.withPool(refilled).withSequences(answered, acknowledged));
        return results;
    }

    private CommandResult answer(
            Tables tables,
            SessionRow row,
            long sequence,
            IssuedCommand issued,
            CommandTrail trail) {
        if (sequence <= row.acknowledgedSequence()) {
            return CommandResult.getDefaultInstance();
        }
        if (sequence <= row.answeredSequence()) {
            byte[] recorded = tables.reply(session, sequence);
            if (recorded != null) {
                return CommandCodec.parseResult(recorded);
            }
        }
        trail.before(issued);
        Origin origin = new Origin(session, row.volume(), issued.caller(), issued.timeNs());
        CommandResult result =
                encode(
                        tables,
                        CommandGate.run(
                                tables,
                                row.privileges(),
                                QuotaCheck.screen(tables, issued, origin),
                                origin));
        trail.after(issued, result);
        observer.onCommand(tables, row.privileges(), issued, result);
        tables.putReply(session, sequence, result.toByteArray());
        return result;
    }

    private static CommandResult encode(Tables tables, CommandOutcome outcome) {
        CommandResult.Builder result = CommandCodec.encode(outcome).toBuilder();
        if (outcome.inode() instanceof Attributes inode) {
            result.setInode(shown(tables, inode));
        }
        if (outcome.moved() instanceof Attributes moved) {
            result.setMoved(shown(tables, moved));
        }
        return result.build();
    }

    private static Attr shown(Tables tables, Attributes file) {
        boolean mayDiffer =
                file.isRegular() && file.allocatedSectors() != SectorCount.ofSize(file.size());
        return mayDiffer && tables.inode(file.inode()) instanceof InodeRow row
                ? AttributesCodec.encode(file, SectorCount.shown(tables, row))
                : AttributesCodec.encode(file);
    }
}
