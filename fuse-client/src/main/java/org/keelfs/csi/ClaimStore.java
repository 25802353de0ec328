package org.keelfs.csi;

import static org.keelfs.csi.CsiCalls.failure;

import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.api.Call;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.transfer.ProgressLine;
import org.keelfs.client.transfer.RestoreOptions;
import org.keelfs.client.transfer.TransferReport;
import org.keelfs.client.transfer.TreeRestore;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the volumes and snapshots of Kubernetes as directories of one Keelfs volume.
 *
 * <pre>
 * /claims/ID/data   what pods see of a volume; the quota is on /claims/ID
 * /copies/ID/data   a snapshot of such a volume
 * /building/RANDOM  a directory that is not complete yet
 * /kept/ID@TIME     a deleted volume that {@link KeptClaims} keeps
 * /deleted/RANDOM   a directory that {@link Trash} is emptying
 * </pre>
 *
 * <p>A directory enters and leaves /claims or /copies by one rename, so that a crash never leaves
 * an incomplete one there. Its size, source and creation time are in an extended attribute, out of
 * the reach of pods. Thread-safe, if only one call at a time changes the same ID.
 */
public final class ClaimStore {
    private static final Logger LOG = LoggerFactory.getLogger(ClaimStore.class);

    static final Name DATA = Name.of("data");
    static final Name DESCRIPTION = Name.of("user.keelfs.csi");

    private static final Name BUILDING = Name.of("building");

    /** Begins the names of the snapshots of the whole volume from which directories are copied. */
    private static final String TEMPORARY_SNAPSHOT = "csi-temporary-";

    private static final String HASHED = "sha256-";
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,127}");

    /** The two kinds of objects. Each has its own IDs. */
    enum Kind {
        VOLUME("claims"),
        SNAPSHOT("copies");

        final Name directory;

        Kind(String directory) {
            this.directory = Name.of(directory);
        }
    }

    /** A volume or a snapshot, which need not exist. */
    record Claim(Kind kind, String id) {
        /** The object with the name that its creator has chosen, which may be any text. */
        static Claim named(Kind kind, String name) {
            byte[] hash = Sha256.begin().digest(name.getBytes(StandardCharsets.UTF_8));
            boolean fits = ID.matcher(name).matches() && !name.startsWith(HASHED);
            return new Claim(kind, fits ? name : HASHED + HexFormat.of().formatHex(hash));
        }

        /** False for an ID that the driver never returns, such as a path. */
        boolean isValid() {
            return ID.matcher(id).matches();
        }

        EntryPath path() {
            return EntryPath.of(List.of(kind.directory, Name.of(id)));
        }

        @Override
        public String toString() {
            return "the " + kind.name().toLowerCase(Locale.ROOT) + " " + id;
        }
    }

    /**
     * What the driver knows about an object.
     *
     * @param bytes the size of a volume; for a snapshot, the size that its source had
     * @param source the object from which it was copied, or null
     * @param createdMs in milliseconds since 1970
     */
    record Description(long bytes, @Nullable Claim source, long createdMs) {
        byte[] encode() {
            String from = source == null ? "" : " " + source.kind + " " + source.id;
            return (bytes + " " + createdMs + from).getBytes(StandardCharsets.US_ASCII);
        }

        static Description decode(byte[] encoded) {
            String[] words = new String(encoded, StandardCharsets.US_ASCII).split(" ", -1);
            return new Description(
                    Long.parseLong(words[0]),
                    words.length < 4 ? null : new Claim(Kind.valueOf(words[2]), words[3]),
                    Long.parseLong(words[1]));
        }
    }

    /** Sets the quotas of the volume's directories. */
    public interface Quotas {
        /**
         * Sets the size of a quota, which is durable on return.
         *
         * @param directory a path from the root of the volume
         */
        void set(String directory, long bytes);
    }

    private final ClientStack client;
    private final Volume volume;
    private final Quotas quotas;
    private final Trash trash;
    private final KeptClaims kept;
    private final Supplier<ExecutorService> copiers;
    private final ToLongFunction<String> parseMs;

    /** The names in /building of attempts that have failed. Each may also have left a snapshot. */
    private final Set<Name> abandoned = ConcurrentHashMap.newKeySet();

    /** How often this process has found that its session has lost changes. */
    private int losses;

    /**
     * @param copiers makes the threads for one copy
     * @param parseMs reads a time such as 7d, or throws {@link IllegalArgumentException}
     */
    public ClaimStore(
            ClientStack client,
            Quotas quotas,
            Supplier<ExecutorService> copiers,
            ToLongFunction<String> parseMs) {
        int pid = Math.toIntExact(ProcessHandle.current().pid());
        this.client = client;
        this.volume = new Volume(client.fileSystem(), new Call(Caller.ROOT, pid, 0, true));
        this.quotas = quotas;
        this.trash = new Trash(volume);
        this.kept = new KeptClaims(volume);
        this.copiers = copiers;
        this.parseMs = parseMs;
    }

    /** Finds the unfinished work of earlier processes. Call it before any other method. */
    public void recover() {
        volume.list(top(BUILDING)).forEachRemaining(abandoned::add);
        for (SnapshotValue each : client.snapshots().list(false).getSnapshotsList()) {
            if (each.getName().startsWith(TEMPORARY_SNAPSHOT)) {
                abandoned.add(Name.of(each.getName().substring(TEMPORARY_SNAPSHOT.length())));
            }
        }
    }

    /** Removes deleted objects and unfinished work, until the thread is interrupted. */
    public void cleanUp() {
        trash.run(
                () -> {
                    kept.expire(trash);
                    abandoned.forEach(this::discard);
                });
    }

    private void discard(Name attempt) {
        for (SnapshotValue each : client.snapshots().list(false).getSnapshotsList()) {
            if (each.getName().equals(TEMPORARY_SNAPSHOT + attempt) && !each.getDeleting()) {
                client.snapshots().delete(each);
            }
        }
        InodeId building = top(BUILDING);
        if (volume.find(building, attempt) != null) {
            trash.put(building, attempt);
        }
        abandoned.remove(attempt);
    }

    private InodeId top(Name name) {
        return volume.findOrMakeDirectory(InodeId.ROOT, name, 0700).inode();
    }

    /** Returns null if the object does not exist. */
    @Nullable Description find(Claim claim) {
        return claim.isValid() && volume.find(claim.path()) instanceof Attributes found
                ? describe(claim, found.inode())
                : null;
    }

    /** Like {@link #find}, but throws NOT_FOUND. */
    Description get(Claim claim) {
        if (find(claim) instanceof Description found) {
            return found;
        }
        throw failure(Status.NOT_FOUND, claim + " does not exist in the Keelfs volume");
    }

    /** Throws NOT_FOUND unless this path from the root of the Keelfs volume is a directory. */
    void requireDirectory(String path) {
        var inVolume = EntryPath.parse("." + EntryPath.raw(path.getBytes(StandardCharsets.UTF_8)));
        if (!(volume.find(inVolume) instanceof Attributes found && found.isDirectory())) {
            throw failure(Status.NOT_FOUND, "the Keelfs volume has no directory " + path);
        }
    }

    private Description describe(Claim claim, InodeId directory) {
        byte[] encoded = volume.xattrs(directory).get(DESCRIPTION);
        if (encoded == null) {
            throw failure(
                    Status.FAILED_PRECONDITION,
                    "/%s was not created by the CSI driver: it lacks the attribute %s"
                            .formatted(claim.path(), DESCRIPTION));
        }
        return Description.decode(encoded);
    }

    /** The IDs of all objects of one kind, in ascending order. */
    SortedSet<String> ids(Kind kind) {
        var ids = new TreeSet<String>();
        volume.list(top(kind.directory)).forEachRemaining(name -> ids.add(name.toString()));
        return ids;
    }

    /**
     * Creates an object that does not exist, and returns when it is complete and durable.
     *
     * @param source the object to copy, or null for an empty volume
     */
    Description create(
            Claim claim, long bytes, @Nullable Claim source, ClaimParameters parameters) {
        var _ = parameters.keptFor(parseMs);
        int lossesBefore = countLosses();
        InodeId building = top(BUILDING);
        Name name = Name.of(UUID.randomUUID().toString());
        var path = EntryPath.of(List.of(BUILDING, name));
        var description = new Description(bytes, source, System.currentTimeMillis());
        try {
            InodeId made = volume.findOrMakeDirectory(building, name, 0700).inode();
            if (source == null) {
                // A pod without an fsGroup may run as any user.
                var _ = volume.findOrMakeDirectory(made, DATA, 0777);
            } else {
                copy(source, path.child(DATA));
            }
            describeAs(made, description);
            parameters.store(volume, made);
            sync(lossesBefore);
            if (claim.kind == Kind.VOLUME) {
                quotas.set("/" + path, bytes);
            }
            InodeId parent = top(claim.kind.directory);
            volume.files()
                    .rename(
                            volume.call(),
                            building,
                            name,
                            parent,
                            claim.path().name(),
                            RenameCommand.NOREPLACE);
        } catch (RuntimeException e) {
            abandoned.add(name);
            trash.wake();
            throw e;
        }
        sync(lossesBefore);
        LOG.info("Created {}{}", claim, source == null ? "" : " from " + source);
        return description;
    }

    private void describeAs(InodeId directory, Description description) {
        volume.files()
                .setXattr(volume.call(), directory, DESCRIPTION, description.encode(), 0, false);
    }

    /** Copies a tree as it is at one moment. The copy shares the stored contents of its files. */
    private void copy(Claim source, EntryPath to) {
        SnapshotReply taken = client.snapshots().create(TEMPORARY_SNAPSHOT + to.parent().name());
        SnapshotValue snapshot = taken.getSnapshot();
        if (!taken.getMessage().isEmpty()) {
            LOG.warn("Copying {}: {}", source, Printable.of(taken.getMessage()));
        }
        var root = EntryPath.of(List.of(Name.SNAPSHOTS, Name.of(snapshot.getName())));
        Volume frozen = volume.below(volume.directory(root));
        EntryPath from = source.path().child(DATA);
        if (frozen.find(from) == null) {
            throw failure(Status.NOT_FOUND, source + " has been deleted");
        }
        var report = new TransferReport(LOG::warn, ProgressLine.HIDDEN);
        var options = new RestoreOptions(snapshot, from, to, null, false);
        try (var restore = new TreeRestore(client, frozen, options, report, copiers.get())) {
            restore.run();
        }
        report.requireComplete();
        client.snapshots().delete(snapshot);
    }

    /** Raises the quota of a volume. */
    void expand(Claim claim, Description old, long bytes) {
        int lossesBefore = countLosses();
        quotas.set("/" + claim.path(), bytes);
        describeAs(
                volume.directory(claim.path()), new Description(bytes, old.source, old.createdMs));
        sync(lossesBefore);
        LOG.info("Expanded {} to {}", claim, Units.bytes(bytes));
    }

    /** Deletes an object, if it exists. Unless it is kept, its space is freed in the background. */
    void delete(Claim claim) {
        int lossesBefore = countLosses();
        if (find(claim) != null) {
            Duration time =
                    ClaimParameters.of(volume.xattrs(volume.directory(claim.path())))
                            .keptFor(parseMs);
            if (time.isZero()) {
                trash.put(top(claim.kind.directory), claim.path().name());
                LOG.info("Deleted {}", claim);
            } else {
                Instant until = Instant.now().plus(time).truncatedTo(ChronoUnit.SECONDS);
                kept.put(claim, until);
                LOG.info("Deleted {}, which is kept until {}", claim, until);
            }
        }
        sync(lossesBefore);
    }

    /** Makes all changes durable, including those of an earlier call that has failed. */
    void sync() {
        sync(countLosses());
    }

    private void sync(int lossesBefore) {
        client.vfs().finalFlush().sync();
        FsException.require(
                countLosses() == lossesBefore,
                Errno.EIO,
                "the controller was cut off from the Keelfs servers, and has lost changes");
    }

    /** The client reports a loss only once, but it must fail every call that is in progress. */
    private synchronized int countLosses() {
        if (!client.vfs().finalFlush().takeUnreported(true).isEmpty()) {
            losses++;
        }
        return losses;
    }
}
