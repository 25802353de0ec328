package org.keelfs.metadata.raft;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.SnapshotManagementRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage.StartupOption;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Release;
import org.keelfs.metadata.log.replicated.SlowLeaderDetector;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.keelfs.schema.proto.Rows.LogEntry;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RaftReply;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One metadata server's part in its Raft group. It runs Ratis together with the database that holds
 * the committed entries, starts a {@link RatisLog} when the server is elected, and gives up the
 * leadership if the server is slow or its disk is full. Thread-safe.
 */
public final class RaftMember implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RaftMember.class);

    /**
     * A leader steps down when an entry takes longer. A new file of the log takes several syncs.
     */
    private static final long ENTRY_MS = 30_000;

    private static final long WATCH_MS = 100;

    private static final long TRANSFER_MS = 2_000;

    static final long SNAPSHOT_MS = 30_000;

    /** A healthy follower responds several times within this time. */
    private static final long ALIVE_MS = 2_000;

    /** A follower that lags by more entries than this is not handed the leadership. */
    private static final long SUCCESSOR_LAG_MAX = 16;

    /**
     * Interval between syncs of the database, which proves to the next start how far the log must
     * reach.
     */
    private static final long SYNC_STORE_NS = 5_000_000_000L;

    /** How much of {@link MemberProgress} is forgotten if all members are killed at once. */
    private static final long STORE_PROGRESS_NS = 60_000_000_000L;

    /**
     * What a member needs from its server.
     *
     * @param self this server, with the ports of this start
     * @param threads creates an executor with one thread of the given name
     * @param syncMs the latency of the disk; must not block
     * @param lastErrorMs time of the last error in the log of this server, or 0 if there was none
     * @param onRoleChanged must not block
     * @param onFatal called for a failure that the server cannot survive
     */
    public record Setup(
            MetadataMember self,
            Path dataDir,
            Path database,
            StoreBudget budget,
            Function<String, ScheduledExecutorService> threads,
            BooleanSupplier isDiskFull,
            IntSupplier syncMs,
            LongSupplier lastErrorMs,
            Runnable onRoleChanged,
            Consumer<Throwable> onFatal) {}

    private final ClientId client = ClientId.randomId();
    private final AtomicLong calls = new AtomicLong();
    private final Setup setup;
    private final RaftLink link;
    private final SlowLeaderWatch slowLeader;
    private final RaftGroupId group;
    private final CommittedStore store;
    private final TableMachine machine;
    private final VoteFile vote;
    private final MemberProgress progress;
    private final RaftServer server;
    private final RaftServer.Division division;

    /** Never calls the disk, and takes no lock of a thread that does. */
    private final ScheduledExecutorService watching;

    private volatile @Nullable RatisLog log;
    private volatile long electedNs = System.nanoTime();
    private volatile boolean closed;
    private long usedTerm = -1;
    private long storeSyncedNs = System.nanoTime();
    private long progressStoredNs = System.nanoTime();

    /**
     * Opens the database and starts Ratis.
     *
     * @param link is closed with this member
     * @throws IOException with a message of one line
     */
    public RaftMember(Setup setup, MemberFile file, RaftLink link) throws IOException {
        this.setup = setup;
        this.link = link;
        this.slowLeader = new SlowLeaderWatch(setup, link);
        this.group = RaftGroupId.valueOf(file.group());
        Path storage = file.storage(setup.dataDir());
        vote = new VoteFile(storage, setup.onFatal());
        store = new CommittedStore(setup.database(), setup.budget());
        try {
            MemberProgress.requireNotRefused(setup);
            RaftLogCheck.sync(storage);
            RaftLogCheck.requireWhole(setup, file, storage, store.position());
            vote.recover();
            machine = new TableMachine(store, storage, new MachineEvents());
            server = build(file, storage);
        } catch (IOException | RuntimeException e) {
            store.close();
            throw e;
        }
        watching = setup.threads().apply("raft-watch");
        try {
            server.start();
            division = server.getDivision(group);
            requireSameAddress();
            progress = new MemberProgress(setup, division);
        } catch (IOException | RuntimeException e) {
            stop();
            throw e instanceof CompletionException
                    ? RaftLogCheck.damaged(setup, String.valueOf(e.getCause()))
                    : new IOException(e.getMessage(), e);
        }
        var port = new RaftPort(server, storage, vote, progress, setup);
        link.serve(port);
        var _ =
                watching.scheduleWithFixedDelay(
                        () -> watch(port), WATCH_MS, WATCH_MS, TimeUnit.MILLISECONDS);
    }

    private RaftServer build(MemberFile file, Path storage) throws IOException {
        var parameters = new Parameters();
        parameters.put(RaftRpcType.LINK, link, RaftLink.class);
        // The log names the members. A founder's log may be empty still.
        List<RaftPeer> first =
                file.stage() == MemberFile.Stage.FOUNDING
                        ? List.of(RaftPeers.peer(file.id(), setup.self()))
                        : List.of();
        return RaftServer.newBuilder()
                .setServerId(RaftPeerId.valueOf(file.id()))
                .setGroup(RaftGroup.valueOf(group, first))
                .setOption(Files.exists(storage) ? StartupOption.RECOVER : StartupOption.FORMAT)
                .setProperties(RaftSettings.of(MemberFile.directory(setup.dataDir())))
                .setParameters(parameters)
                .setStateMachine(machine)
                .build();
    }

    private void requireSameAddress() throws IOException {
        RaftPeer own = division.getRaftConf().getPeer(server.getId());
        if (own == null) {
            return;
        }
        MetadataMember known = RaftPeers.member(own);
        if (!known.equals(setup.self())) {
            throw new IOException(
                    "the group knows this server as %s with host %s, port %d, raft-port %d, join-port %d and dashboard-port %d. Set these again, or remove the server and add it anew"
                            .formatted(
                                    known.getName(),
                                    known.getHost(),
                                    known.getPort(),
                                    known.getRaftPort(),
                                    known.getJoinPort(),
                                    known.getDashboardPort()));
        }
    }

    private final class MachineEvents implements TableMachine.Events {
        @Override
        public void beforeChange(long term) {
            RatisLog own = log;
            if (own != null && own.term() != term && !own.hasEnded()) {
                own.end("another server leads");
            }
        }

        @Override
        public void onRoleChanged() {
            setup.onRoleChanged().run();
        }

        @Override
        public void onFailure(Throwable cause) {
            if (!closed) {
                setup.onFatal().accept(cause);
            }
        }

        @Override
        public boolean isSnapshotInUse() {
            return link.isSendingSnapshot();
        }
    }

    /** The random id of the group. */
    public String group() {
        return group.getUuid().toString();
    }

    /**
     * The peers, sorted by name. During a membership change these include the old and the new
     * members.
     */
    List<RaftPeer> peers() {
        return division.getRaftConf().getAllPeers().stream()
                .sorted(Comparator.comparing(RaftPeers::name))
                .toList();
    }

    /** The members, by name. */
    public List<MetadataMember> members() {
        return peers().stream().map(RaftPeers::member).toList();
    }

    /** Name of the leader as far as Raft knows, or an empty text. */
    public String leader() {
        RaftPeerId leader = division.getInfo().getLeaderId();
        return leader == null ? "" : MemberFile.nameOf(leader.toString());
    }

    /** The members as a leader sees them. */
    public List<MemberStatus> status() {
        return peers().stream().map(this::status).toList();
    }

    MemberStatus status(RaftPeer peer) {
        var status = MemberStatus.newBuilder().setMember(RaftPeers.member(peer));
        if (isSelf(peer)) {
            return status.setLeader(division.getInfo().isLeader())
                    .setDiskFull(setup.isDiskFull().getAsBoolean())
                    .setSyncMs(setup.syncMs().getAsInt())
                    .setFormat(MetadataFormat.NEWEST)
                    .setRelease(Release.VERSION)
                    .setLastErrorMs(setup.lastErrorMs().getAsLong())
                    .build();
        }
        RaftLink.Heard heard = link.heard(peer.getId());
        long nowNs = System.nanoTime();
        long unresponsiveNs =
                Math.min(nowNs - electedNs, heard == null ? Long.MAX_VALUE : nowNs - heard.atNs());
        long lag =
                division.getRaftLog().getLastCommittedIndex() - (heard == null ? 0 : heard.index());
        RaftReply state = heard == null ? RaftReply.getDefaultInstance() : heard.state();
        return status.setSilentMs(TimeUnit.NANOSECONDS.toMillis(Math.max(0, unresponsiveNs)))
                .setLagEntries(Math.max(0, lag))
                .setDiskFull(state.getDiskFull())
                .setSyncMs(state.getSyncMs())
                .setFormat(state.getFormat())
                .setRelease(state.getRelease())
                .setHeapMib(state.getHeapMib())
                .setLastErrorMs(state.getLastErrorMs())
                .build();
    }

    boolean isSelf(RaftPeer peer) {
        return peer.getId().equals(server.getId());
    }

    /** Whether the member is this server, or has recently responded to it. */
    boolean isAlive(RaftPeer peer) {
        RaftLink.Heard heard = link.heard(peer.getId());
        return isSelf(peer) || (heard != null && isRecent(heard) && !heard.state().getDiskHangs());
    }

    /** Reads the committed tables, also on a follower. */
    public <T> T read(Function<Tables, T> reader) {
        return store.use(open -> open.read(reader));
    }

    /** Index of the last applied entry. */
    public long appliedEntries() {
        return division.getInfo().getLastAppliedIndex();
    }

    /** Whether a snapshot has the rows from before the first entry. */
    public boolean hasSnapshot() {
        return machine.getLatestSnapshot() != null;
    }

    /** Whether a leader has replied that this server is no longer a member. */
    public boolean isRemoved() {
        return link.isRemoved();
    }

    /**
     * Whether Raft has stopped, and the newest members in the log do not include this server. Ratis
     * stops such a server at its next election timeout, without asking any leader.
     */
    public boolean hasStoppedOutsideGroup() {
        return !division.getInfo().isAlive()
                && division.getRaftConf().getCurrentPeers().stream()
                        .noneMatch(peer -> peer.getId().equals(division.getId()));
    }

    /**
     * Whether this server has stepped down because it was slow (see {@link SlowLeaderDetector}).
     */
    public boolean isUnresponsive() {
        return link.isUnresponsive();
    }

    private void watch(RaftPort port) {
        try {
            slowLeader.check(division, port);
        } catch (ReflectiveOperationException | RuntimeException e) {
            if (!closed) {
                setup.onFatal().accept(e);
            }
        }
    }

    static boolean isRecent(RaftLink.Heard heard) {
        return System.nanoTime() - heard.atNs() < TimeUnit.MILLISECONDS.toNanos(ALIVE_MS);
    }

    /**
     * Begins a log if this server has been elected. One thread calls this method and {@link #tick}.
     *
     * @param threads makes the one thread of the log
     * @return null if this server does not lead
     */
    public @Nullable RatisLog beginTerm(ThreadFactory threads) {
        long term = division.getInfo().getCurrentTerm();
        if (!division.getInfo().isLeaderReady()) {
            return null;
        }
        if (term == usedTerm) {
            // An entry of the ended log may still be committed in this term.
            transferTo(null);
            return null;
        }
        usedTerm = term;
        electedNs = System.nanoTime();
        try {
            vote.keep(); // The only member of a group sends no request for votes.
            // The store has all entries of earlier terms when this entry is applied.
            commit(LogEntry.newBuilder().setTerm(term).build());
        } catch (IOException e) {
            LOG.info("The election in term {} has come to nothing: {}", term, e.getMessage());
            return null;
        }
        var begun = new RatisLog(term, store, this::commit, threads, setup.onFatal());
        log = begun;
        begun.start();
        if (division.getInfo().getCurrentTerm() != term) {
            begun.end("another server leads"); // Its entries came before this log was known.
        }
        return begun;
    }

    private void commit(LogEntry entry) throws IOException {
        var bytes =
                org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations.unsafeWrap(
                        entry.toByteArray());
        var request =
                RaftClientRequest.newBuilder()
                        .setClientId(client)
                        .setServerId(server.getId())
                        .setGroupId(group)
                        .setCallId(calls.incrementAndGet())
                        .setMessage(Message.valueOf(bytes))
                        .setType(RaftClientRequest.writeRequestType())
                        .build();
        // The server would pass the request to this division on another thread, and wait for that.
        var own = (RaftClientAsynchronousProtocol) division;
        slowLeader.onSent();
        try {
            if (!TableMachine.counts(
                    await(own.submitClientRequestAsync(request), ENTRY_MS).getMessage())) {
                throw new IOException("its term is over");
            }
        } finally {
            slowLeader.onEnded();
        }
    }

    /** Waits for a reply, and throws unless it is a success. */
    static RaftClientReply await(CompletableFuture<RaftClientReply> call, long timeoutMs)
            throws IOException {
        RaftClientReply reply;
        try {
            reply = call.get(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new IOException("the group has not responded for " + timeoutMs + " ms", e);
        } catch (ExecutionException e) {
            throw new IOException(String.valueOf(e.getCause()), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the server stops");
        }
        if (!reply.isSuccess()) {
            throw new IOException("Raft has ended its leadership", reply.getException());
        }
        return reply;
    }

    /** Performs the periodic work. Called about ten times a second. */
    public void tick() throws IOException {
        DivisionInfo info = division.getInfo();
        if (!info.isAlive() && !link.isRemoved() && !hasStoppedOutsideGroup()) {
            throw new IOException("Raft has stopped");
        }
        RatisLog own = log;
        if (own != null && !own.hasEnded()) {
            if (!info.isLeader() || info.getCurrentTerm() != own.term()) {
                own.end("Raft has ended its leadership");
            } else if (setup.isDiskFull().getAsBoolean() && successor(false) != null) {
                LOG.warn("The disk of this server is full, so another server is to lead");
                handOver();
            }
        }
        if (machine.isSnapshotDue()) {
            var _ = snapshot();
        }
        if (System.nanoTime() - storeSyncedNs >= SYNC_STORE_NS) {
            store.sync();
            storeSyncedNs = System.nanoTime();
        }
        if (System.nanoTime() - progressStoredNs >= STORE_PROGRESS_NS) {
            progress.store();
            progressStoredNs = System.nanoTime();
        }
    }

    CompletableFuture<RaftClientReply> snapshot() throws IOException {
        var request =
                SnapshotManagementRequest.newCreate(
                        client, server.getId(), group, calls.incrementAndGet(), SNAPSHOT_MS, 1);
        return server.snapshotManagementAsync(request);
    }

    CompletableFuture<RaftClientReply> setMembers(List<RaftPeer> peers) throws IOException {
        return server.setConfigurationAsync(
                new SetConfigurationRequest(
                        client, server.getId(), group, calls.incrementAndGet(), peers));
    }

    /** The follower that can lead at once, or null. */
    private @Nullable RaftPeer successor(boolean mayBeFull) {
        return peers().stream()
                .filter(peer -> !isSelf(peer) && isAlive(peer))
                .map(peer -> Map.entry(peer, status(peer)))
                .filter(
                        each ->
                                each.getValue().getLagEntries() <= SUCCESSOR_LAG_MAX
                                        && (mayBeFull || !each.getValue().getDiskFull()))
                .min(
                        Comparator.comparing(
                                each ->
                                        each.getValue().getSilentMs()
                                                + each.getValue().getSyncMs()))
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    /**
     * Closes this server's log and transfers the leadership to a follower, so that the group need
     * not wait for an election timeout.
     */
    public void handOver() {
        RaftPeer withSpace = successor(false);
        RaftPeer next = withSpace == null ? successor(true) : withSpace;
        RatisLog own = log;
        if (own != null) {
            own.close();
        }
        if (next != null && division.getInfo().isLeader()) {
            transferTo(next.getId());
        }
    }

    /**
     * @param next the new leader, or null if this server only steps down
     */
    private void transferTo(@Nullable RaftPeerId next) {
        var request =
                new TransferLeadershipRequest(
                        client, server.getId(), group, calls.incrementAndGet(), next, TRANSFER_MS);
        try {
            var _ = await(server.transferLeadershipAsync(request), TRANSFER_MS);
        } catch (IOException e) {
            LOG.debug("The leadership was not handed over", e);
        }
    }

    @Override
    public void close() throws IOException {
        progress.store();
        stop();
    }

    private void stop() throws IOException {
        closed = true;
        var _ = watching.shutdownNow();
        RatisLog own = log;
        if (own != null) {
            own.end("it stops");
        }
        try (store) {
            server.close();
        }
    }
}
