package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.keelfs.base.KnownRelease;
import org.keelfs.register.NonVoting;
import org.keelfs.wire.MessageLimits;

/**
 * The identity of a store (R12). The identity tells the metadata server whether a store was wiped,
 * exchanged, copied or restored since the last contact. Stored in one small file that is replaced
 * atomically:
 *
 * <pre>
 * offset size
 *      0    4  magic "KLID"
 *      4    4  CRC-32C of the rest
 *      8    4  format of the whole store
 *     12    4  1 while the store knows of lost records and no non-voting epoch covers them
 *     16   16  identity
 *     32   16  seed of the log's checksums
 *     48    8  non-voting before this epoch
 *     56    8  where the log ended, or -1
 *     64    8  number of the last registration
 *     72    4  node number, 0 before the first registration
 *     76    4  number n of starts
 *     80   16  non-voting from and until these epochs
 *     96   8n  random id of each start, the oldest first
 * </pre>
 *
 * @param identity 16 random bytes, made with the store
 * @param logSeed 16 random bytes that never leave the node
 * @param logDamaged acknowledged data is lost, and the metadata server does not know it yet
 * @param nonVoting the chunks for which the store has no vote
 * @param logEnd end of the log, as the first start after the last registration found it; -1 when
 *     this start is registered. Later starts must not change it: their own records would hide that
 *     an older copy lacks some
 * @param registration number from the metadata server for the last registration, greater each time.
 *     A server that knows only an older number runs on an older copy of its own store
 * @param node its number, 0 before the first registration
 * @param starts ids of the last start that registered and of all since, this one last
 */
public record StoreIdentity(
        byte[] identity,
        byte[] logSeed,
        boolean logDamaged,
        NonVoting nonVoting,
        long logEnd,
        long registration,
        int node,
        List<Long> starts) {
    private static final String NAME = "identity";
    private static final String NEW_NAME = "identity.new";

    /** Magic, checksum and format. Every format begins with these. */
    private static final int HEAD_BYTES = 12;

    private static final int BYTES_MIN = 96;
    private static final int MAGIC = 0x44494c4b;

    /** Covers this file, the log and the index. Older formats stay readable. */
    private static final int FORMAT = KnownRelease.CURRENT.nodeFormat();

    private static final int RANDOM_BYTES = 16;
    private static final long NO_END = -1;

    /**
     * Maximum number of starts to remember while no registration succeeds. Beyond this, the store
     * may forget a start whose registration reply was lost, and would then be mistaken for an older
     * copy.
     */
    private static final int STARTS_MAX = MessageLimits.STARTS_MAX;

    /** Loads the identity, or makes one in an empty directory. Records this start durably. */
    static StoreIdentity start(StoreFiles files) throws IOException {
        var names = files.list();
        StoreIdentity before;
        if (names.contains(NAME)) {
            before = load(files);
        } else if (names.stream().anyMatch(name -> Segment.number(name) >= 0)) {
            throw new IOException(
                    "the store has a log but no file '"
                            + NAME
                            + "': move its directory away to start as a new node");
        } else {
            before =
                    new StoreIdentity(
                            random(), random(), false, NonVoting.NONE, NO_END, 0, 0, List.of());
        }
        var starts = new ArrayList<>(before.starts);
        if (starts.size() == STARTS_MAX) {
            starts.remove(1);
        }
        starts.add(new SecureRandom().nextLong());
        return new StoreIdentity(
                        before.identity,
                        before.logSeed,
                        before.logDamaged,
                        before.nonVoting,
                        before.logEnd,
                        before.registration,
                        before.node,
                        List.copyOf(starts))
                .saved(files);
    }

    /**
     * Saves the result of recovery.
     *
     * @param end where the log ended
     * @param damaged whether acknowledged records are known to be lost
     */
    StoreIdentity recovered(StoreFiles files, long end, boolean damaged) throws IOException {
        return new StoreIdentity(
                        identity,
                        logSeed,
                        logDamaged || damaged,
                        nonVoting,
                        logEnd == NO_END ? end : logEnd,
                        registration,
                        node,
                        starts)
                .saved(files);
    }

    /**
     * Saves the fact that the metadata server has registered this start.
     *
     * <p>A running node must be able to register again on a full disk, because only a registered
     * node is told to drop chunks. In that case the file keeps its length, which is less than a
     * disk sector, so it can be overwritten atomically in place. PostgreSQL updates pg_control in
     * the same way.
     *
     * @param told the non-voting epochs sent by the server; they are combined with the stored ones,
     *     which the store never forgets
     */
    StoreIdentity registered(StoreFiles files, int number, NonVoting told, long drawn)
            throws IOException {
        var next =
                new StoreIdentity(
                        identity,
                        logSeed,
                        false,
                        nonVoting.and(told),
                        NO_END,
                        drawn,
                        number,
                        List.of(start()));
        try {
            next.writeTo(files, NEW_NAME);
        } catch (IOException e) {
            if (starts.size() > 1) {
                throw e;
            }
            next.writeTo(files, NAME);
            return next;
        }
        publish(files);
        return next;
    }

    /** Random id of this start. */
    public long start() {
        return starts.getLast();
    }

    private static byte[] random() {
        byte[] bytes = new byte[RANDOM_BYTES];
        new SecureRandom().nextBytes(bytes);
        return bytes;
    }

    private static StoreIdentity load(StoreFiles files) throws IOException {
        ByteBuffer in;
        try (var file = files.open(NAME)) {
            if (file.size() < HEAD_BYTES || file.size() > BYTES_MIN + 8 * STARTS_MAX) {
                throw damaged();
            }
            in = ByteBuffer.allocate((int) file.size()).order(ByteOrder.LITTLE_ENDIAN);
            file.readFully(in, 0);
        }
        in.flip();
        if (in.getInt() != MAGIC || in.getInt() != checksum(in.array())) {
            throw damaged();
        }
        int format = in.getInt();
        int oldest = KnownRelease.FIRST.nodeFormat();
        if (format < oldest || format > FORMAT) {
            throw new IOException(
                    "the store has format %d, and this program reads only the formats %d to %d: use the build of Keelfs that wrote the store"
                            .formatted(format, oldest, FORMAT));
        }
        boolean logDamaged = in.getInt() != 0;
        byte[] identity = new byte[RANDOM_BYTES];
        byte[] seed = new byte[RANDOM_BYTES];
        in.get(identity).get(seed);
        long nonVotingBefore = in.getLong();
        long logEnd = in.getLong();
        long registration = in.getLong();
        int node = in.getInt();
        var starts = new ArrayList<Long>();
        int startCount = in.getInt();
        var nonVoting = new NonVoting(nonVotingBefore, in.getLong(), in.getLong());
        for (int left = startCount; left > 0; left--) {
            starts.add(in.getLong());
        }
        return new StoreIdentity(
                identity, seed, logDamaged, nonVoting, logEnd, registration, node, starts);
    }

    private static IOException damaged() {
        return new IOException(
                "the store's file '"
                        + NAME
                        + "' is damaged: move its directory away to start as a new node");
    }

    private StoreIdentity saved(StoreFiles files) throws IOException {
        writeTo(files, NEW_NAME);
        publish(files);
        return this;
    }

    private static void publish(StoreFiles files) throws IOException {
        files.rename(NEW_NAME, NAME);
        files.syncDirectory();
    }

    private void writeTo(StoreFiles files, String name) throws IOException {
        var out = ByteBuffer.allocate(BYTES_MIN + 8 * starts.size()).order(ByteOrder.LITTLE_ENDIAN);
        out.putInt(MAGIC).putInt(0).putInt(FORMAT).putInt(logDamaged ? 1 : 0);
        out.put(identity).put(logSeed);
        out.putLong(nonVoting.before())
                .putLong(logEnd)
                .putLong(registration)
                .putInt(node)
                .putInt(starts.size())
                .putLong(nonVoting.gapFrom())
                .putLong(nonVoting.gapUntil());
        starts.forEach(out::putLong);
        out.putInt(4, checksum(out.array()));
        out.flip();
        try (var file = files.open(name)) {
            if (file.size() > out.limit()) {
                file.truncate(out.limit());
            }
            var buffers = new ByteBuffer[] {out};
            while (out.hasRemaining()) {
                if (file.write(buffers, 1, out.position()) <= 0) {
                    throw new IOException("no bytes written to '" + name + "'");
                }
            }
            file.sync();
        }
    }

    private static int checksum(byte[] bytes) {
        var crc = new CRC32C();
        crc.update(bytes, 8, bytes.length - 8);
        return (int) crc.getValue();
    }
}
