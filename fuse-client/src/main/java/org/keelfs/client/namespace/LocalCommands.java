package org.keelfs.client.namespace;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.VolumeRow;

/**
 * Runs commands on the rows that the mount has cached under its leases, and queues them for the
 * server. The server runs the same classes on the same rows, so it comes to the same outcome. No
 * I/O. Guarded by the lock of the {@link NamespaceWriter}.
 */
final class LocalCommands {
    private final MetadataCache cache;
    private final KnownRows known;
    private final VolumeRow volume;
    private final CommandQueue<QueuedCommand> queue;
    private final Set<InodeId> pins = new HashSet<>();

    /** For each job, the number of its last queued command that takes a name away. */
    private final Map<Job, Long> lastRemovals = new HashMap<>();

    private final RecordedQueue recorded;
    private final Cell unusedInodes;
    private final MountRecord record;
    private SessionRow session;

    LocalCommands(
            MetadataCache cache,
            KnownRows known,
            VolumeRow volume,
            SessionRow session,
            CommandQueue<QueuedCommand> queue,
            RecordedQueue recorded,
            MountRecord record) {
        this.recorded = recorded;
        this.record = record;
        this.unusedInodes = record.cell();
        this.cache = cache;
        this.known = known;
        this.volume = volume;
        this.session = session;
        this.queue = queue;
    }

    /** A new session replaces the lost one. */
    void begin(SessionRow newSession) {
        session = newSession;
        pins.clear();
        recordPool();
    }

    private void recordPool() {
        unusedInodes.set(new Fact.UnusedInodes(session.id().value(), session.pool()));
    }

    SessionRow session() {
        return session;
    }

    /** Adds the inode numbers from a reply of the server. */
    void learnPool(InodePool granted) {
        session = session.withPool(session.pool().merged(granted));
    }

    /** The server has run a command that pins or unpins an inode for this session. */
    void learnPin(InodeId inode, boolean pinned) {
        if (pinned) {
            pins.add(inode);
        } else {
            pins.remove(inode);
        }
    }

    /** Returns the number of the next new inode, or 0 if none is left. */
    long nextInode() {
        return session.pool().first();
    }

    /**
     * Uses up a number for an inode that the server is asked to create. Returns 0 in the pool's
     * last range, because the server refills the pool only when such a request succeeds.
     */
    long drawInode() {
        if (!session.pool().hasSpare()) {
            return 0;
        }
        long number = nextInode();
        session = session.withPool(session.pool().after(number));
        recordPool();
        return number;
    }

    private IssuedCommand numbered(IssuedCommand issued) {
        return issued.command() instanceof CreateCommand create && create.inode() == 0
                ? new IssuedCommand(issued.caller(), issued.timeNs(), create.withInode(nextInode()))
                : issued;
    }

    /**
     * Runs commands in order, and returns their outcomes. The outcome of a single command may be a
     * refusal. Returns null, and changes nothing, when a row is not known here or one of several
     * commands is refused.
     */
    @Nullable List<CommandOutcome> run(Job job, List<IssuedCommand> asked, long nowNs) {
        List<IssuedCommand> commands = asked.stream().map(this::numbered).toList();
        InodeId created = made(commands.getLast());

        boolean walksUp = commands.stream().anyMatch(c -> walksUp(c.command()));
        var view = new NamespaceView(cache, known, volume, session, pins, created, walksUp);
        List<CommandOutcome> outcomes = new ArrayList<>(commands.size());
        try {
            for (IssuedCommand issued : commands) {
                Origin origin =
                        new Origin(session.id(), volume.id(), issued.caller(), issued.timeNs());
                CommandOutcome outcome = issued.command().run(view, origin);
                if (outcome.errno() != null) {
                    return commands.size() == 1 ? List.of(outcome) : null;
                }
                outcomes.add(outcome);
            }
        } catch (NotKnown unknown) {
            return null;
        }
        // The record comes first, because other threads see the cache.
        session = view.session();
        if (created != null) {
            recordPool();
            if (commands.getLast().command() instanceof CreateCommand create
                    && create.buildsDirectory()) {
                record.add(new Fact.Building(created));
            }
        }
        List<InodeId> touched = view.touched();
        for (int i = 0; i < commands.size(); i++) {
            recorded.add(new QueuedCommand(commands.get(i), job, nowNs, outcomes.get(i)), touched);
        }
        view.commit();
        view.pinsChanged().forEach(this::learnPin);
        NamespaceCommand<?> last = commands.getLast().command();
        if (job.canBeStopped()
                && (last instanceof UnlinkCommand || last instanceof RenameCommand)) {
            forgetAnsweredRemovals();
            lastRemovals.put(job, queue.lastNumber());
        }
        return outcomes;
    }

    /** Queues a command that reads nothing that the mount caches, and always succeeds. */
    void queueUndecided(IssuedCommand issued, long nowNs) {
        recorded.add(new QueuedCommand(issued, Job.NONE, nowNs, CommandOutcome.DONE), List.of());
    }

    /** The number of the last removal or rename that this job or a related one has queued, or 0. */
    long lastRemovalOf(Job job) {
        forgetAnsweredRemovals();
        long last = 0;
        for (Map.Entry<Job, Long> each : lastRemovals.entrySet()) {
            last = each.getKey().isRelatedTo(job) ? Math.max(last, each.getValue()) : last;
        }
        return last;
    }

    private void forgetAnsweredRemovals() {
        lastRemovals.values().removeIf(number -> number <= queue.answered());
    }

    /**
     * Returns whether the server would accept this command's caller from an unprivileged session.
     */
    static boolean isWithin(SessionPrivileges privileges, IssuedCommand issued) {
        Caller caller = issued.caller();
        return issued.command().isHousekeeping()
                || (caller.capabilities() == 0
                        && privileges.hasUid(caller.uid())
                        && privileges.hasGid(caller.gid())
                        && Arrays.stream(caller.groups()).allMatch(privileges::hasGid));
    }

    /** The inode that a command creates, or null. */
    static @Nullable InodeId made(IssuedCommand issued) {
        return issued.command() instanceof CreateCommand create && create.inode() != 0
                ? new InodeId(create.inode())
                : null;
    }

    private static boolean walksUp(NamespaceCommand<?> command) {
        return command instanceof RenameCommand rename
                && !rename.oldParent().equals(rename.newParent());
    }

    /**
     * Whether the server came to the expected outcome. An inode that should be gone may live on,
     * because another session has it open. Access times are not compared: they change without a new
     * version, so a late reply can put an older one back into the cache.
     */
    static boolean isAsExpected(CommandOutcome expected, CommandOutcome actual) {
        if (expected.equals(actual)) {
            return true;
        }
        boolean livesOn =
                expected.inode() == null
                        && actual.inode() != null
                        && actual.inode().linkCount() == 0;
        return comparable(expected, expected.inode())
                .equals(comparable(actual, livesOn ? null : actual.inode()));
    }

    private static CommandOutcome comparable(CommandOutcome outcome, @Nullable Attributes inode) {
        return new CommandOutcome(
                outcome.errno(),
                predictable(inode),
                predictable(outcome.parent()),
                predictable(outcome.otherParent()),
                predictable(outcome.moved()),
                outcome.entryPosition(),
                outcome.unlinked());
    }

    private static @Nullable Attributes predictable(@Nullable Attributes inode) {
        // The count of sectors depends on the chunks, which only the server knows.
        return inode == null
                ? null
                : inode.withTimes(0, inode.mtimeNs(), inode.ctimeNs()).withSize(inode.size(), 0);
    }
}
