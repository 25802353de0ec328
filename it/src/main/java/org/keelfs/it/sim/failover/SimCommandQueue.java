package org.keelfs.it.sim.failover;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * A model of the commands that a mount has decided under WRITE, and sends later. Each one is a
 * chmod.
 */
final class SimCommandQueue {
    private record QueuedChmod(long inode, long version, long sinceNs) {}

    private final FailoverRun run;
    private final SimMount.Session session;
    private final List<QueuedChmod> queue = new ArrayList<>();
    private final Set<QueuedChmod> conflicts = new HashSet<>();
    private boolean sending;

    /** Whether a command of the present replay has failed. */
    private boolean stopped;

    SimCommandQueue(FailoverRun run, SimMount.Session session) {
        this.run = run;
        this.session = session;
    }

    void add(long inode, long version, long nowNs) {
        queue.add(new QueuedChmod(inode, version, nowNs));
    }

    boolean has(long inode) {
        return queue.stream().anyMatch(command -> command.inode == inode);
    }

    void beginReplay(SimVerdicts late) {
        queue.stream()
                .filter(command -> !late.keepsCommand(new InodeId(command.inode), command.sinceNs))
                .forEach(conflicts::add);
        session.replaying = !queue.isEmpty();
        send();
    }

    void send() {
        if (sending || queue.isEmpty()) {
            return;
        }
        sending = true;
        List<QueuedChmod> batch = List.copyOf(queue);
        long first = session.state.commands.begin(batch.size());
        session.call(
                RpcMethod.SUBMIT,
                () -> request(first, batch),
                SubmitReply.class,
                reply -> {
                    session.state.commands.end(first);
                    reply.getResultsList().forEach(result -> onResult(queue.removeFirst(), result));
                    sending = false;
                    session.replaying &= !queue.isEmpty();
                    stopped &= session.replaying;
                    send();
                });
    }

    private SubmitRequest request(long first, List<QueuedChmod> batch) {
        var request = session.state.request(first).setReplay(session.replaying);
        for (QueuedChmod command : batch) {
            if (stopped || conflicts.contains(command)) {
                request.addCancelled(request.getCommandsCount());
            }
            run.late.onAttempt(session.id, command.inode);
            request.addCommandsBuilder()
                    .setTimeNs(command.sinceNs)
                    .getSetAttributesBuilder()
                    .setInode(command.inode)
                    .setMode(0644);
        }
        return request.build();
    }

    private void onResult(QueuedChmod command, CommandResult result) {
        run.trace("session %d: %s ends with errno %d", session.id, command, result.getErrno());
        run.counts.commands++;
        if (result.getErrno() == 0) {
            run.checker.require(
                    !stopped,
                    FailoverPromise.COMMANDS_KEEP_THEIR_ORDER,
                    () -> command + " runs behind a dropped command");
            run.late.onApplied(
                    session.id, command.inode, command.version, result.getInode().getVersion());
        } else {
            run.checker.require(
                    stopped || conflicts.contains(command),
                    FailoverPromise.ONLY_CONFLICTS_ARE_LOST,
                    () -> command + " fails");
            stopped = true;
        }
    }
}
