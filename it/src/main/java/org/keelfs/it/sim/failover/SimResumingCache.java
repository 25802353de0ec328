package org.keelfs.it.sim.failover;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.ResumeReply;
import org.keelfs.wire.proto.MetadataProto.ResumeRequest;
import org.keelfs.wire.proto.MetadataProto.SealedReply;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;

/**
 * A model of a mount that resumes after a suspension, and of its programs. They read, overwrite and
 * chmod a few files, with and without a lock, and seldom sync. {@link SimVerdicts} decides what is
 * still sent.
 */
final class SimResumingCache extends SimLeaseCache {
    private static final int FILES = 4;
    private static final long STEP_NS = 100 * SimHost.MS;

    private final SimFileLock lock;
    private final int togglePercent;
    private final SimCommandQueue queue;
    private final Map<Long, LateChangeChecker.BufferedWrite> dirty = new TreeMap<>();

    /** The epochs in which the mount writes without a new layout. */
    private final Map<Long, Long> epochs = new HashMap<>();

    /** Inodes with a program's call on its way. */
    private final Set<Long> waiting = new HashSet<>();

    SimResumingCache(FailoverRun run, SimHost host, SimMount.Session session) {
        super(run, host, session);
        this.togglePercent = run.pick(List.of(0, 1, 3, 8));
        this.lock = new SimFileLock(run, host, session);
        this.queue = new SimCommandQueue(run, session);
    }

    @Override
    void startPrograms() {
        host.every(STEP_NS, this::step);
    }

    @Override
    void onLockRecall() {
        lock.onRecall();
    }

    private void step() {
        if (!session.mayUseLeases()) {
            return;
        }
        lock.tick();
        readable().forEach(cached -> run.onUse(host, cached.inode, cached.holder.usable()));
        int choice = run.scheduler.below(100);
        if (run.isQuiet()) {
            return;
        }
        if (run.late.files.size() < FILES) {
            create();
        } else if (choice < togglePercent) {
            lock.toggle();
        } else if (choice > 97) {
            queue.send();
        } else if (choice < 25) {
            access(1 + run.scheduler.below(FILES - 1));
        } else if (choice < 55) {
            access(1 + run.mountHosts.indexOf(host));
        }
    }

    private void create() {
        if (waiting.add(directory.inode)) {
            var command = Command.newBuilder();
            command.getCreateBuilder()
                    .setParent(directory.inode)
                    .setMode(0100644)
                    .setName(ByteString.copyFromUtf8(host.name + " " + host.nanoTime()));
            session.submit(
                    command,
                    result -> {
                        waiting.remove(directory.inode);
                        run.late.files.add(result.getInode().getInode());
                    });
        }
    }

    /** Each file has one main writer. So some files are only read during a suspension. */
    private void access(int number) {
        Cached cached = of(run.late.files.get(number));
        boolean writes =
                run.scheduler.chance(
                        number == 1 + run.mountHosts.indexOf(host) ? 90 : 3 * number * number);
        LeaseMode mode = writes ? LeaseMode.WRITE : LeaseMode.READ;
        if (!waiting.add(cached.inode)) {
            return;
        }
        Runnable done = () -> waiting.remove(cached.inode);
        var request =
                AcquireLeaseRequest.newBuilder()
                        .setSession(session.id)
                        .setInode(cached.inode)
                        .setMode(toWire(mode));
        session.call(
                RpcMethod.ACQUIRE_LEASE,
                request::build,
                AcquireLeaseReply.class,
                reply -> {
                    if (!onGrant(cached, reply.getLease(), 0)
                            || !usable(cached.inode).covers(mode)) {
                        done.run();
                        return;
                    }

                    run.onStep(host);
                    if (writes) {
                        change(cached, reply.getInode().getVersion(), done);
                    } else {
                        read(cached, done);
                    }
                });
    }

    private void change(Cached cached, long version, Runnable done) {
        if (run.scheduler.chance(30)) {
            queue.add(cached.inode, version, host.nanoTime());
        } else {
            run.trace("%s buffers a write of inode %d", host.name, cached.inode);
            dirty.computeIfAbsent(
                                    cached.inode,
                                    inode ->
                                            run.late.onBuffered(session.id, inode, host.nanoTime()))
                            .underLock |=
                    lock.isUsable();
        }
        if (run.scheduler.chance(10)) {
            store(cached, done);
        } else {
            done.run();
        }
    }

    private void read(Cached cached, Runnable done) {
        long generation = cached.holder.generation();
        layout(
                cached,
                false,
                layout -> {
                    if (layout.getErrno() == 0
                            && lock.isUsable()
                            && usable(cached.inode) != LeaseMode.NONE
                            && cached.holder.generation() == generation) {
                        run.late.onReadUnderLock(session.id, cached.inode);
                    }
                    done.run();
                });
    }

    private void layout(Cached cached, boolean write, Consumer<Layout> then) {
        var request = LayoutRequest.newBuilder().setSession(session.id);
        request.addWantsBuilder()
                .setInode(cached.inode)
                .setWrite(write)
                .setWrappedKey(ByteString.copyFromUtf8("key"));
        session.call(
                RpcMethod.LAYOUT,
                () -> {
                    // A read under WRITE gets a writable layout too.
                    if (write || cached.holder.mode() == LeaseMode.WRITE) {
                        run.late.onAttempt(session.id, cached.inode);
                    }
                    return request.build();
                },
                LayoutReply.class,
                reply -> {
                    Layout layout = reply.getLayouts(0);
                    run.trace(
                            "%s gets epoch %d of inode %d, errno %d",
                            host.name, layout.getEpoch(), cached.inode, layout.getErrno());
                    if (layout.getErrno() != 0 || layout.getAbsent() || layout.getOpen()) {
                        then.accept(layout);
                        return;
                    }
                    boolean _ = run.late.promise(cached.inode, layout.getEpoch());
                    long asked = session.incarnation();
                    var sealed =
                            SealedRequest.newBuilder()
                                    .setSession(session.id)
                                    .setChunk(layout.getChunk())
                                    .setEpoch(layout.getEpoch());
                    session.call(
                            RpcMethod.SEALED,
                            sealed::build,
                            SealedReply.class,
                            _ -> {
                                if (asked == session.incarnation()) {
                                    then.accept(layout);
                                } else {
                                    layout(cached, write, then);
                                }
                            });
                });
    }

    /** A write in a known epoch needs neither the server nor a valid term. */
    private void store(Cached cached, Runnable then) {
        var write = dirty.get(cached.inode);
        if (write == null) {
            then.run();
        } else if (epochs.get(cached.inode) instanceof Long epoch
                && run.late.promise(cached.inode, epoch)) {
            run.trace("%s stores inode %d in epoch %d", host.name, cached.inode, epoch);
            dirty.remove(cached.inode);
            run.late.onStored(write, session.mayUseLeases());
            then.run();
        } else {
            layout(
                    cached,
                    true,
                    layout -> {
                        if (layout.getWritable() && write.equals(dirty.get(cached.inode))) {
                            epochs.put(cached.inode, layout.getEpoch());
                        }
                        host.after(run.scheduler.between(0, STEP_NS), () -> store(cached, then));
                    });
        }
    }

    @Override
    void writeBack(Cached cached, Runnable then) {
        if (queue.has(cached.inode)) {
            queue.send();
            host.after(STEP_NS, () -> writeBack(cached, then));
        } else {
            store(
                    cached,
                    () -> {
                        epochs.remove(cached.inode);
                        then.run();
                    });
        }
    }

    @Override
    void reclaim(long incarnation, Runnable then) {
        lock.hold();
        if (!session.state.isSuspended()) {
            super.reclaim(incarnation, () -> lock.reclaim(then));
            return;
        }
        epochs.clear();
        List<Long> needed =
                run.late.files.stream()
                        .filter(
                                inode ->
                                        (dirty.containsKey(inode) || queue.has(inode))
                                                && of(inode).holder.mode() == LeaseMode.WRITE)
                        .toList();
        resumeCall(
                RpcMethod.BEGIN_RESUME,
                needed,
                () ->
                        ask(
                                incarnation,
                                (request, reply) -> {
                                    Map<InodeId, LeaseVerdict> verdicts = new LinkedHashMap<>();
                                    for (int i = 0; i < request.getLeasesCount(); i++) {
                                        long inode = request.getLeases(i).getInode();
                                        verdicts.put(
                                                new InodeId(inode),
                                                LeaseVerdict.values()[reply.getVerdicts(i)]);
                                        boolean _ =
                                                of(inode)
                                                        .holder
                                                        .onReclaimed(reply.getGenerations(i));
                                    }
                                    lock.reclaim(() -> resume(verdicts, then));
                                }));
    }

    private void resume(Map<InodeId, LeaseVerdict> verdicts, Runnable then) {
        run.trace("%s resumes with %s", host.name, verdicts);
        run.counts.resumptions++;
        var late = new SimVerdicts(verdicts, run.rules.lockLostNs(lock.lostNs));
        verdicts.forEach(
                (inode, verdict) -> {
                    var write = dirty.get(inode.value());
                    boolean drops = write != null && !late.keepsData(inode, write.sinceNs);
                    if (write != null && drops) {
                        dirty.remove(write.inode);
                        run.counts.conflicts++;
                        run.late.onDropped(write, lock.lostNs.orElse(0) >= write.sinceNs);
                    }
                    if (drops || verdict == LeaseVerdict.LOST) {
                        of(inode.value()).holder.onBroken();
                    }
                });
        queue.beginReplay(late);
        List<Long> unchanged =
                dirty.keySet().stream()
                        .filter(inode -> verdicts.get(new InodeId(inode)) != LeaseVerdict.KEPT)
                        .toList();
        run.counts.lateWrites += unchanged.size();
        unchanged.forEach(inode -> run.late.onAttempt(session.id, inode));
        resumeCall(RpcMethod.RESUME, unchanged, then);
    }

    private void resumeCall(RpcMethod method, List<Long> inodes, Runnable then) {
        long asked = session.incarnation();
        var request =
                ResumeRequest.newBuilder()
                        .setSession(session.id)
                        .setServerIncarnation(asked)
                        .addAllInodes(inodes)
                        .setByContents(true);
        session.call(
                method,
                () -> session.incarnation() == asked ? request.build() : null,
                ResumeReply.class,
                _ -> then.run());
    }
}
