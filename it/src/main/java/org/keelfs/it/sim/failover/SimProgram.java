package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.CreateCommandValue;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.SealedReply;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;
import org.keelfs.wire.proto.MetadataProto.UnlinkCommandValue;

/**
 * The programs of one session. One creates, removes and appends to files of one directory, a step
 * at a time. Another reads everything that is cached, also while the first one waits.
 */
final class SimProgram {
    private static final long PAUSE_MAX_NS = 300 * MS;
    private static final long READ_NS = 100 * MS;
    private static final int FILES_MAX = 3;
    private static final int CHUNKS_MAX = 3;
    private static final int FILE_MODE = 0100644;

    private final FailoverRun run;
    private final SimHost host;
    private final SimMount.Session session;
    private final SimLeaseCache cache;
    private final SimLeaseCache.Cached directory;
    private long nextInode;

    /** A mount shows no names while its own command on the directory is unanswered. */
    private boolean changesNames;

    SimProgram(FailoverRun run, SimHost host, SimMount.Session session) {
        this.run = run;
        this.host = host;
        this.session = session;
        this.cache = session.cache;
        this.directory = cache.directory;
        this.nextInode = session.opened.getInodePool().getNext();
    }

    void start() {
        readCached();
        pause();
    }

    private void readCached() {
        for (SimLeaseCache.Cached cached : cache.readable()) {
            run.onUse(host, cached.inode, cached.holder.usable());
            if (cached.names != null && !changesNames) {
                run.checker.onListed(host.name, cached.names);
            } else if (cached.file != null && !cached.isDirty() && !cached.mayBeGone()) {
                run.checker.onSize(host.name, cached.file, cached.size);
            }
        }
        if (session.isCurrent()) {
            host.after(READ_NS, this::readCached);
        }
    }

    private void pause() {
        if (session.isCurrent()) {
            host.after(run.scheduler.between(0, PAUSE_MAX_NS), this::step);
        }
    }

    private void step() {
        List<SimFile> files = run.checker.liveFiles();
        int choice = run.scheduler.below(100);
        if (run.isQuiet() || !session.mayUseLeases()) {
            pause();
        } else if (choice < 15) {
            list();
        } else if (files.isEmpty() || (choice < 35 && files.size() < FILES_MAX)) {
            create();
        } else {
            SimFile file = run.pick(files);
            SimLeaseCache.Cached cached = cache.of(file.inode);
            if (choice < 45) {
                remove(file, cached);
            } else if (choice < 60) {
                use(cached, LeaseMode.READ, () -> layout(file, cached, false));
            } else if (choice < 80) {
                use(cached, LeaseMode.WRITE, () -> layout(file, cached, true));
            } else {
                use(cached, LeaseMode.WRITE, () -> append(cached));
            }
        }
    }

    /** Runs an action that ends with {@link #endUse}. Skips it if the lease does not stay. */
    private void use(SimLeaseCache.Cached cached, LeaseMode mode, Runnable action) {
        if (tryUse(cached, mode, action)) {
            return;
        }
        var request =
                AcquireLeaseRequest.newBuilder()
                        .setSession(session.id)
                        .setInode(cached.inode)
                        .setMode(SimLeaseCache.toWire(mode));
        session.call(
                RpcMethod.ACQUIRE_LEASE,
                request::build,
                AcquireLeaseReply.class,
                reply -> {
                    boolean held =
                            reply.getErrno() == 0
                                    && cache.onGrant(
                                            cached, reply.getLease(), reply.getInode().getSize());
                    if (!held || !tryUse(cached, mode, action)) {
                        pause();
                    }
                });
    }

    private boolean tryUse(SimLeaseCache.Cached cached, LeaseMode mode, Runnable action) {
        boolean usable = session.mayUseLeases() && cached.holder.tryUse(mode, false);
        if (usable) {
            run.onUse(host, cached.inode, mode);
            action.run();
        }
        return usable;
    }

    private void endUse(SimLeaseCache.Cached cached) {
        cached.holder.endUse(false);
        run.onStep(host);
        pause();
    }

    private void list() {
        var request = ReadDirectoryRequest.newBuilder().setSession(session.id);
        session.call(
                RpcMethod.READ_DIRECTORY,
                request.setInode(directory.inode)::build,
                ReadDirectoryReply.class,
                reply -> {
                    Map<String, Long> names = new TreeMap<>();
                    reply.getEntriesList()
                            .forEach(e -> names.put(e.getName().toStringUtf8(), e.getInode()));
                    if (cache.onGrant(directory, reply.getLease(), 0)) {
                        directory.names = names;
                    }
                    pause();
                });
    }

    /** The server numbers the file, or a mount with WRITE on the directory does. */
    private void create() {
        if (run.scheduler.chance(50)) {
            create(0, this::pause);
        } else {
            use(directory, LeaseMode.WRITE, () -> create(nextInode++, () -> endUse(directory)));
        }
    }

    private void create(long number, Runnable then) {
        SimFile file = run.checker.newFile();
        if (number != 0) {
            cache.of(number).holder.onMade();
        }
        var create =
                CreateCommandValue.newBuilder()
                        .setParent(directory.inode)
                        .setName(ByteString.copyFromUtf8(file.name))
                        .setMode(FILE_MODE)
                        .setOpen(true)
                        .setInode(number);
        changeNames(
                Command.newBuilder().setCreate(create),
                "create " + file.name,
                result -> {
                    long inode = result.getInode().getInode();
                    run.checker.onCreated(file, inode);
                    if (directory.names != null && file.stage != SimFile.Stage.REMOVED) {
                        directory.names.put(file.name, inode);
                    }
                    if (result.hasLease()) {
                        boolean _ = cache.onGrant(cache.of(inode), result.getLease(), 0);
                    } else if (number != 0) {
                        cache.onRefused(cache.of(inode));
                    }
                    then.run();
                });
    }

    private void remove(SimFile file, SimLeaseCache.Cached cached) {
        file.reach(SimFile.Stage.REMOVING);
        var unlink = UnlinkCommandValue.newBuilder().setParent(directory.inode);
        changeNames(
                Command.newBuilder().setUnlink(unlink.setName(ByteString.copyFromUtf8(file.name))),
                "remove " + file.name,
                _ -> {
                    file.reach(SimFile.Stage.REMOVED);
                    cached.lose();
                    if (directory.names != null) {
                        directory.names.remove(file.name);
                    }
                    pause();
                });
    }

    /** Each name is created once and removed once. So only a second application can fail. */
    private void changeNames(Command.Builder command, String what, Consumer<CommandResult> then) {
        changesNames = true;
        run.trace("%s sends: %s", host.name, what);
        session.submit(
                command,
                result -> {
                    changesNames = false;
                    run.trace("%s has the answer to: %s", host.name, what);
                    run.checker.require(
                            result.getErrno() == 0,
                            FailoverPromise.COMMANDS_APPLY_ONCE,
                            () -> what + " ends with errno " + result.getErrno());
                    then.accept(result);
                });
    }

    /** Half of the appends are followed by an fsync. The others wait for a recall. */
    private void append(SimLeaseCache.Cached cached) {
        cached.size++;
        if (run.scheduler.chance(50)) {
            cache.writeBack(cached, () -> endUse(cached));
        } else {
            endUse(cached);
        }
    }

    private void layout(SimFile file, SimLeaseCache.Cached cached, boolean write) {
        var want =
                LayoutWant.newBuilder()
                        .setInode(cached.inode)
                        .setChunkIndex(run.scheduler.below(CHUNKS_MAX))
                        .setWrite(write)
                        .setWrappedKey(ByteString.copyFromUtf8("key"));
        session.call(
                RpcMethod.LAYOUT,
                LayoutRequest.newBuilder().setSession(session.id).addWants(want)::build,
                LayoutReply.class,
                reply -> {
                    Layout layout = reply.getLayouts(0);
                    if (layout.getErrno() != 0 || layout.getAbsent()) {
                        endUse(cached);
                    } else {
                        onLayout(file, cached, layout);
                    }
                });
    }

    private void onLayout(SimFile file, SimLeaseCache.Cached cached, Layout layout) {
        run.trace("%s gets chunk %d in epoch %d", host.name, layout.getChunk(), layout.getEpoch());
        run.checker.onLayout(file, session.id, layout);
        layout.getReplicasList().forEach(r -> run.node(r.getNode()).chunks.add(layout.getChunk()));
        if (layout.getOpen()) {
            endUse(cached);
            return;
        }
        var sealed = SealedRequest.newBuilder().setSession(session.id).setChunk(layout.getChunk());
        session.call(
                RpcMethod.SEALED,
                sealed.setEpoch(layout.getEpoch())::build,
                SealedReply.class,
                _ -> endUse(cached));
    }
}
