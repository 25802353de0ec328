package org.keelfs.client.restart;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.RequestScope.Retry;
import org.keelfs.client.api.SystemCall;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.model.Timestamp;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.proto.MetadataProto.Attr;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.RestartProto.DecidedCommand;
import org.keelfs.wire.proto.RestartProto.SpooledFile;

/**
 * Converts a fact to 64-bit words for the {@link MountRecord}, and back. The first word is the kind
 * of the fact, and its components follow in the order of their declaration. A message or a name
 * comes last, as a length and its bytes. The next release reads these words, so the number and the
 * layout of a kind must never change. Stateless.
 */
final class FactCodec {
    // The flags of a lock.
    private static final long FLOCK = 1;
    private static final long EXCLUSIVE = 2;

    /** The modes of a lease, by their numbers here. */
    private static final List<LeaseMode> MODES =
            List.of(LeaseMode.NONE, LeaseMode.READ, LeaseMode.WRITE, LeaseMode.DIRECT);

    /** The policies for access times, by their numbers here. */
    private static final List<AtimePolicy> ATIMES =
            List.of(AtimePolicy.ALL, AtimePolicy.NOT_OF_DIRECTORIES, AtimePolicy.NONE);

    private FactCodec() {}

    static long[] encode(Fact fact) {
        return switch (fact) {
            case Fact.ServingProcess f ->
                    words(1, f.pid(), f.restarts(), f.crashes(), f.sinceMs(), f.crashedMs());
            case Fact.Identity f -> words(2, f.high(), f.low());
            case Fact.Exported _ -> words(3);
            case Fact.OpenHandle f -> encodeHandle(f);
            case Fact.ListingEnd f -> words(5, f.handle(), f.position());
            case Fact.HeldLock f -> encodeHolder(f);
            case Fact.LostLock f -> words(7, f.handle());
            case Fact.WriteError f -> encodeError(f);
            case Fact.KnownJob f -> words(11, f.job(), f.parent());
            case Fact.StartedBy f -> words(12, f.process(), f.job());
            case Fact.JobStop f -> words(13, f.job(), f.handle());
            case Fact.LostData f -> words(14, f.job(), f.process(), f.inode().value());
            case Fact.LockedRange f -> encode(15, f.inode(), f.lock());
            case Fact.StalePages f -> words(16, f.inode().value());
            case Fact.PendingLock f -> encode(17, f.inode(), f.lock());
            case Fact.RecentLock f -> encodeRecent(f);
            case Fact.UnsavedWrite f ->
                    words(20, f.inode().value(), f.job(), f.thread(), f.firstNs(), f.lastNs());
            case Fact.Session f -> with(f.opened().toByteArray(), 21);
            case Fact.Reclaimed f -> words(22, f.session(), f.incarnation(), f.resuming());
            case Fact.NextCommand f -> words(23, f.session(), f.sequence());
            case Fact.UnusedInodes(long session, InodePool pool) ->
                    words(24, session, pool.next(), pool.end(), pool.spare(), pool.spareEnd());
            case Fact.CounterBound f -> words(25, f.counter());
            case Fact.Lease f ->
                    words(26, f.inode().value(), MODES.indexOf(f.mode()), f.generation());
            case Fact.PendingFile f ->
                    words(27, f.inode().value(), f.size(), f.mtimeNs(), bit(f.killSuidGid()));
            case Fact.Queued f ->
                    with(f.command().toByteArray(), 28, f.number(), f.job(), f.sinceNs());
            case Fact.Cancelled f -> words(29, f.number());
            case Fact.QueueSent f -> words(30, f.firstSequence(), f.count());
            case Fact.BatchSent f -> with(f.batch().toByteArray(), 31, f.request());
            case Fact.Building f -> words(32, f.directory().value());
            case Fact.LockedFile f -> words(33, f.inode().value());
            case Fact.ToldName f -> with(f.name().bytes(), 34, f.directory().value());
            case Fact.ExpiringNames f -> words(35, f.directory().value());
            case Fact.Removed f -> with(f.attributes().toByteArray(), 36);
            case Fact.Begun f -> words(37, f.request());
            case Fact.Written f -> words(38, f.request(), f.offset(), f.bytes());
            case Fact.Applied f -> with(f.made().toByteArray(), 39, f.request(), bit(f.resizes()));
            case Fact.HandleOpened f -> words(40, f.request(), f.handle());
            case Fact.Stamped(long request, long offset, long keyId, Timestamp stamp) ->
                    words(
                            41,
                            request,
                            offset,
                            keyId,
                            stamp.epoch(),
                            stamp.counter(),
                            stamp.session());
            case Fact.InDoubt f -> words(42, f.request());
            case Fact.LastKnown f -> with(f.file().toByteArray(), 43);
            case Fact.SpoolKey f -> with(f.key().toByteArray(), 44);
            case Fact.Bound f -> encodeBound(f);
            case Fact.Deleting f -> words(45, f.inode().value());
            case Fact.Retrying(Retry(int thread, SystemCall call, long sinceNs)) ->
                    with(call.registers().getBytes(StandardCharsets.US_ASCII), 46, thread, sinceNs);
        };
    }

    private static long[] encodeHandle(Fact.OpenHandle f) {
        return words(
                4,
                f.handle(),
                f.inode().value(),
                f.flags(),
                bit(f.cached()),
                f.job(),
                f.errorsSeen());
    }

    private static long[] encodeHolder(Fact.HeldLock f) {
        LockOwner owner = f.owner();
        return words(
                6,
                f.handle(),
                f.job(),
                owner.session().value(),
                flags(owner),
                owner.number(),
                f.sinceNs());
    }

    private static long[] encodeError(Fact.WriteError f) {
        return words(
                10,
                f.inode().value(),
                f.last().number(),
                f.count(),
                f.told(),
                f.toldToOthers(),
                f.toldToOwner(),
                (long) f.toldToReader() << Integer.SIZE | f.beforeResize());
    }

    private static long[] words(long... words) {
        return words;
    }

    private static long bit(boolean value) {
        return value ? 1 : 0;
    }

    private static long[] with(byte[] bytes, long... words) {
        int count = Math.ceilDiv(bytes.length, Long.BYTES);
        long[] all = Arrays.copyOf(words, words.length + 1 + count);
        all[words.length] = bytes.length;
        ByteBuffer.wrap(Arrays.copyOf(bytes, count * Long.BYTES))
                .asLongBuffer()
                .get(all, words.length + 1, count);
        return all;
    }

    private static byte[] bytes(long[] words, int at) {
        int count = Math.toIntExact(Math.ceilDiv(words[at], Long.BYTES));
        Objects.checkFromIndexSize(at + 1, count, words.length);
        var bytes = ByteBuffer.allocate(count * Long.BYTES);
        bytes.asLongBuffer().put(words, at + 1, count);
        return Arrays.copyOf(bytes.array(), (int) words[at]);
    }

    private static long[] encode(int kind, InodeId inode, RangeLock lock) {
        return words(
                kind,
                inode.value(),
                lock.owner().session().value(),
                flags(lock.owner()) | (lock.exclusive() ? EXCLUSIVE : 0),
                lock.owner().number(),
                lock.start(),
                lock.end(),
                lock.process());
    }

    private static RangeLock lock(long[] w) {
        return new RangeLock(owner(w[2], w[3], w[4]), (w[3] & EXCLUSIVE) != 0, w[5], w[6], w[7]);
    }

    private static long flags(LockOwner owner) {
        return owner.kind() == LockKind.FLOCK ? FLOCK : 0;
    }

    private static LockOwner owner(long session, long flags, long number) {
        return new LockOwner(
                new SessionId(session),
                (flags & FLOCK) != 0 ? LockKind.FLOCK : LockKind.POSIX,
                number);
    }

    /** Whether these words describe the mount or its session as a whole, and so rarely change. */
    static boolean isOfMount(long[] words) {
        return (words[0] >= 1 && words[0] <= 3) || words[0] == 22;
    }

    /**
     * Returns the fact, or nothing for the kinds with which 0.3.0 has only reported losses.
     *
     * @throws FsException EINVAL for words that this release cannot read
     */
    static Stream<Fact> decode(long[] words) {
        try {
            return words[0] == 8 || words[0] == 9 || words[0] == 18
                    ? Stream.empty()
                    : Stream.of(parse(words));
        } catch (InvalidProtocolBufferException e) {
            throw new FsException(Errno.EINVAL, "a damaged entry of the kind " + words[0], e);
        }
    }

    private static long[] encodeRecent(Fact.RecentLock f) {
        return words(
                19,
                f.inode().value(),
                f.job(),
                f.sinceNs(),
                f.untilNs(),
                bit(f.exclusive()),
                bit(f.exposed()));
    }

    private static long[] encodeBound(Fact.Bound f) {
        return words(
                47,
                f.key(),
                f.directory().value(),
                ATIMES.indexOf(f.atimes()),
                bit(f.isReadOnly()));
    }

    private static Fact decodeBound(long[] w) {
        return new Fact.Bound(w[1], new InodeId(w[2]), ATIMES.get((int) w[3]), w[4] != 0);
    }

    private static Fact parse(long[] w) throws InvalidProtocolBufferException {
        return switch ((int) w[0]) {
            case 1 -> new Fact.ServingProcess(w[1], (int) w[2], (int) w[3], w[4], w[5]);
            case 2 -> new Fact.Identity(w[1], w[2]);
            case 3 -> new Fact.Exported();
            case 4 ->
                    new Fact.OpenHandle(
                            w[1], new InodeId(w[2]), (int) w[3], w[4] != 0, (int) w[5], (int) w[6]);
            case 5 -> new Fact.ListingEnd(w[1], w[2]);
            case 6 -> new Fact.HeldLock(w[1], (int) w[2], owner(w[3], w[4], w[5]), w[6]);
            case 7 -> new Fact.LostLock(w[1]);
            case 10 ->
                    new Fact.WriteError(
                            new InodeId(w[1]),
                            Errno.of((int) w[2]),
                            (int) w[3],
                            (int) w[4],
                            (int) w[5],
                            (int) w[6],
                            (int) (w[7] >> Integer.SIZE),
                            (int) w[7]);
            case 11 -> new Fact.KnownJob((int) w[1], (int) w[2]);
            case 12 -> new Fact.StartedBy((int) w[1], (int) w[2]);
            case 13 -> new Fact.JobStop((int) w[1], w[2]);
            case 14 -> new Fact.LostData((int) w[1], (int) w[2], new InodeId(w[3]));
            case 15 -> new Fact.LockedRange(new InodeId(w[1]), lock(w));
            case 16 -> new Fact.StalePages(new InodeId(w[1]));
            case 17 -> new Fact.PendingLock(new InodeId(w[1]), lock(w));
            case 19 ->
                    new Fact.RecentLock(
                            new InodeId(w[1]), (int) w[2], w[3], w[4], w[5] != 0, w[6] != 0);
            case 20 -> new Fact.UnsavedWrite(new InodeId(w[1]), (int) w[2], (int) w[3], w[4], w[5]);
            case 21 -> new Fact.Session(OpenSessionReply.parseFrom(bytes(w, 1)));
            case 22 -> new Fact.Reclaimed(w[1], w[2], w[3]);
            case 23 -> new Fact.NextCommand(w[1], w[2]);
            case 24 -> new Fact.UnusedInodes(w[1], new InodePool(w[2], w[3], w[4], w[5]));
            case 25 -> new Fact.CounterBound(w[1]);
            case 26 -> new Fact.Lease(new InodeId(w[1]), MODES.get((int) w[2]), w[3]);
            case 27 -> new Fact.PendingFile(new InodeId(w[1]), w[2], w[3], w[4] != 0);
            case 28 ->
                    new Fact.Queued(w[1], (int) w[2], w[3], DecidedCommand.parseFrom(bytes(w, 4)));
            case 29 -> new Fact.Cancelled(w[1]);
            case 30 -> new Fact.QueueSent(w[1], (int) w[2]);
            case 31 -> new Fact.BatchSent(w[1], SubmitRequest.parseFrom(bytes(w, 2)));
            case 32 -> new Fact.Building(new InodeId(w[1]));
            case 33 -> new Fact.LockedFile(new InodeId(w[1]));
            case 34 -> new Fact.ToldName(new InodeId(w[1]), Name.of(bytes(w, 2)));
            case 35 -> new Fact.ExpiringNames(new InodeId(w[1]));
            case 36 -> new Fact.Removed(Attr.parseFrom(bytes(w, 1)));
            case 37 -> new Fact.Begun(w[1]);
            case 38 -> new Fact.Written(w[1], w[2], (int) w[3]);
            case 39 -> new Fact.Applied(w[1], w[2] != 0, Attr.parseFrom(bytes(w, 3)));
            case 40 -> new Fact.HandleOpened(w[1], w[2]);
            case 41 -> new Fact.Stamped(w[1], w[2], w[3], new Timestamp(w[4], w[5], w[6]));
            case 42 -> new Fact.InDoubt(w[1]);
            case 43 -> new Fact.LastKnown(SpooledFile.parseFrom(bytes(w, 1)));
            case 44 -> new Fact.SpoolKey(ByteString.copyFrom(bytes(w, 1)));
            case 47 -> decodeBound(w);
            case 45 -> new Fact.Deleting(new InodeId(w[1]));
            case 46 ->
                    new Fact.Retrying(
                            new Retry(
                                    (int) w[1],
                                    new SystemCall(
                                            new String(bytes(w, 3), StandardCharsets.US_ASCII)),
                                    w[2]));
            default -> throw new FsException(Errno.EINVAL, "an entry of the unknown kind " + w[0]);
        };
    }
}
