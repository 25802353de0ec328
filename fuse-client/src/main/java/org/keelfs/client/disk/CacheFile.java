package org.keelfs.client.disk;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.SectorHash;
import org.keelfs.register.StampRun;

/**
 * The cached sectors of one chunk. Sectors get slots in the order of their first arrival, and the
 * file is never synced. Whatever is missing reads as zeros. Confined to one thread.
 *
 * <pre>
 * offset    size
 *      0       2  length of the list
 *      2   3,070  the list: the chunk's timestamps, encrypted ({@link StampLists})
 *  3,072  66,560  the table: for each sector 0, or 16 bits of a hash of its timestamp and its slot
 * 69,632   4,128  each slot: a stored sector. The first slot has the number 1
 * </pre>
 */
final class CacheFile implements Closeable {
    static final int SLOT_BYTES = Payload.STORED_SECTOR_BYTES;

    /** What a file takes besides its slots. The rest of the table is usually a hole. */
    static final int OVERHEAD_BYTES = 8 << 10;

    private static final int TABLE_AT = 3_072;
    private static final int SLOTS_AT = 69_632;

    /**
     * A file that would get more slots is emptied, because half of them were given up as damaged.
     */
    private static final int SLOTS_MAX = 2 * (SLOTS_AT - TABLE_AT) / Integer.BYTES;

    private static final int SLOT_MASK = 0xffff;

    private final FileChannel channel;

    private CacheFile(FileChannel channel) {
        this.channel = channel;
    }

    static CacheFile toRead(Path path) throws IOException {
        return new CacheFile(FileChannel.open(path, LinkOption.NOFOLLOW_LINKS));
    }

    /** Creates the file if need be. */
    static CacheFile toWrite(Path path) throws IOException {
        return new CacheFile(
                FileChannel.open(
                        path,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.CREATE,
                        LinkOption.NOFOLLOW_LINKS));
    }

    /** The space that a file of this length takes. */
    static long spaceOf(long length) {
        return Math.max(0, length - SLOTS_AT) + OVERHEAD_BYTES;
    }

    long space() throws IOException {
        return spaceOf(channel.size());
    }

    /**
     * Whether an entry of the table claims the timestamp with this hash. Only the sector's tag
     * proves it.
     */
    static boolean matches(int entry, int hash) {
        return (entry & SLOT_MASK) != 0 && (entry & ~SLOT_MASK) == hash;
    }

    static int hash(Timestamp timestamp) {
        return (int) SectorHash.of(new SectorRun(0, 1), timestamp).low() & ~SLOT_MASK;
    }

    byte[] list() throws IOException {
        ByteBuffer head = read(ByteBuffer.allocate(TABLE_AT), 0);
        int end = Math.min(TABLE_AT, Character.BYTES + head.getChar(0));
        return Arrays.copyOfRange(head.array(), Character.BYTES, end);
    }

    void putList(byte[] list) throws IOException {
        write(ByteBuffer.allocate(TABLE_AT).putChar((char) list.length).put(list).flip(), 0);
    }

    /**
     * The entries of these sectors. All are 0 if a power failure has cut off one of their slots.
     */
    int[] entries(SectorRun run) throws IOException {
        int[] entries = table(run);
        return isTorn(entries) ? new int[run.count()] : entries;
    }

    private int[] table(SectorRun run) throws IOException {
        var entries = new int[run.count()];
        read(ByteBuffer.allocate(Integer.BYTES * run.count()), entryAt(run.first()))
                .clear()
                .asIntBuffer()
                .get(entries);
        return entries;
    }

    private boolean isTorn(int[] entries) throws IOException {
        long slots = Math.max(0, channel.size() - SLOTS_AT) / SLOT_BYTES;
        return Arrays.stream(entries).anyMatch(entry -> (entry & SLOT_MASK) > slots);
    }

    /** Reads the slot of each entry that is not 0 to its place in the target. */
    void readSlots(int[] entries, ByteBuffer target) throws IOException {
        transfer(entries, target, false);
    }

    private void transfer(int[] entries, ByteBuffer sectors, boolean writes) throws IOException {
        for (int first = 0, end; first < entries.length; first = end) {
            int slot = entries[first] & SLOT_MASK;
            end = first + 1;
            while (slot != 0
                    && end < entries.length
                    && (entries[end] & SLOT_MASK) == slot + end - first) {
                end++;
            }
            ByteBuffer part = sectors.slice(first * SLOT_BYTES, (end - first) * SLOT_BYTES);
            if (slot != 0 && writes) {
                write(part, slotAt(slot));
            } else if (slot != 0) {
                var _ = read(part, slotAt(slot));
            }
        }
    }

    /**
     * Adds those sectors that the table lacks. A torn file begins anew.
     *
     * @param runs ascending, and without holes
     * @param sectors the stored sectors of all runs
     */
    void add(List<StampRun> runs, ByteBuffer sectors) throws IOException {
        var span = SectorRun.between(runs.getFirst().run().first(), runs.getLast().run().end());
        int slots =
                (int)
                        Math.min(
                                SLOTS_MAX,
                                Math.ceilDiv(Math.max(0, channel.size() - SLOTS_AT), SLOT_BYTES));
        int[] entries = table(span);
        if (slots + span.count() > SLOTS_MAX || isTorn(entries)) {
            channel.truncate(0);
            slots = 0;
            Arrays.fill(entries, 0);
        }
        var added = new int[runs.stream().mapToInt(stamp -> stamp.run().count()).sum()];
        int at = 0;
        for (StampRun stamp : runs) {
            int hash = hash(stamp.timestamp());
            for (int i = stamp.run().first() - span.first();
                    i < stamp.run().end() - span.first();
                    i++, at++) {
                if (!matches(entries[i], hash)) {
                    int slot = entries[i] & SLOT_MASK;
                    entries[i] = hash | (slot == 0 ? ++slots : slot);
                    added[at] = entries[i];
                }
            }
        }
        transfer(added, sectors, true);
        putEntries(span, entries);
    }

    /** Removes the sectors from the table. */
    void forget(SectorRun run) throws IOException {
        putEntries(run, new int[run.count()]);
    }

    private void putEntries(SectorRun run, int[] entries) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES * entries.length);
        bytes.asIntBuffer().put(entries);
        write(bytes, entryAt(run.first()));
    }

    private static long entryAt(int sector) {
        return TABLE_AT + (long) Integer.BYTES * sector;
    }

    private static long slotAt(long slot) {
        return SLOTS_AT + (slot - 1) * SLOT_BYTES;
    }

    /** Fills the buffer, or stops at the end of the file. */
    private ByteBuffer read(ByteBuffer target, long at) throws IOException {
        for (int count = 0; count >= 0 && target.hasRemaining(); ) {
            count = channel.read(target, at + target.position());
        }
        return target;
    }

    private void write(ByteBuffer source, long at) throws IOException {
        while (source.hasRemaining()) {
            int _ = channel.write(source, at + source.position());
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
