package org.keelfs.it.system.workload;

import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.keelfs.it.system.host.IntervalLock;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.kernel.UserProcess;

/**
 * The expected contents and attributes of a file, against which the results of calls are checked.
 *
 * <p>While the model is <i>exact</i>, conflicting calls are serialized by locks that exist only in
 * the simulator, called <i>turns</i>. Each call then has exactly one correct result, and all other
 * calls still overlap. A call whose outcome is unknown, such as a killed write, makes the model
 * permanently inexact.
 */
final class FileModel {
    /**
     * Turns lock byte ranges. The attributes are locked as the positions after the last possible
     * byte.
     */
    static final long END = 1L << 50;

    static final long OWNER = END + 1;
    static final long MODE = END + 2;
    static final long XATTR = END + 3;

    private final IntervalLock turns = new IntervalLock();

    /** The arrays are never changed, so that copies of the model can share them. */
    private final TreeMap<Long, byte[]> pages = new TreeMap<>();

    /** Offsets of pages that were changed through a mapping, which the mount may not have seen. */
    final Set<Long> mapped = new HashSet<>();

    boolean exact;
    long size;
    int uid;
    int mode = UserProcess.FILE_MODE;
    int xattrLength;

    /** The number of shared file locks, or -1 for an exclusive one. */
    int lockHolders;

    FileModel(boolean exact, int uid) {
        this.exact = exact;
        this.uid = uid;
    }

    FileModel copy() {
        var copy = new FileModel(exact, uid);
        copy.size = size;
        copy.pages.putAll(pages);
        return copy;
    }

    Held turn(long from, long to, boolean exclusive) {
        return exact ? turns.lock(from, to, exclusive) : Held.NONE;
    }

    /** Locks all bytes and the size. */
    Held turn(boolean exclusive) {
        return turn(0, END, exclusive);
    }

    /** Locks a range, or the whole file if the write would change its size. */
    Held turnToWrite(long offset, long length) {
        Held range = turn(offset, offset + length, true);
        if (offset + length <= size) {
            return range;
        }
        range.close();
        return turn(true);
    }

    /** The bytes of a range, without those after the end of the file. */
    byte[] read(long offset, int length) {
        byte[] bytes = new byte[Math.clamp(size - offset, 0, length)];
        long end = offset + bytes.length;
        pages.subMap(offset & -PAGE_BYTES, end)
                .forEach(
                        (start, page) -> {
                            long from = Math.max(offset, start);
                            int count = (int) (Math.min(end, start + PAGE_BYTES) - from);
                            System.arraycopy(
                                    page,
                                    (int) (from - start),
                                    bytes,
                                    (int) (from - offset),
                                    count);
                        });
        return bytes;
    }

    /**
     * The least number of sectors that the file may show. A mount does not see a store into a
     * mapped page, so all such pages count as one.
     */
    long sectorsMin() {
        var used =
                pages.keySet().stream()
                        .filter(at -> sectorsWithData(read(at, PAGE_BYTES)) > 0)
                        .toList();
        return Math.max(
                Math.min(1, used.size()), used.stream().filter(at -> !mapped.contains(at)).count());
    }

    /** The number of sectors that are not all zeros. */
    static long sectorsWithData(byte[] bytes) {
        var zeros = new byte[PAGE_BYTES];
        return IntStream.iterate(0, at -> at < bytes.length, at -> at + PAGE_BYTES)
                .filter(
                        at -> {
                            int count = Math.min(PAGE_BYTES, bytes.length - at);
                            return !Arrays.equals(bytes, at, at + count, zeros, 0, count);
                        })
                .count();
    }

    /** Writes the first {@code length} bytes, and extends the file if necessary. */
    void write(long offset, byte[] bytes, int length) {
        overwrite(offset, bytes, length);
        if (length > 0) {
            size = Math.max(size, offset + length);
        }
    }

    /** Replaces a range with zeros, without changing the size. */
    void zero(long offset, int length) {
        overwrite(offset, new byte[length], length);
    }

    void resize(long newSize) {
        zero(newSize, PAGE_BYTES);
        pages.tailMap(newSize, true).clear();
        size = newSize;
    }

    private void overwrite(long offset, byte[] bytes, int length) {
        for (int done = 0; exact && done < length; ) {
            long start = (offset + done) & -PAGE_BYTES;
            int inPage = (int) (offset + done - start);
            int count = Math.min(PAGE_BYTES - inPage, length - done);
            byte[] page =
                    pages.get(start) instanceof byte[] old ? old.clone() : new byte[PAGE_BYTES];
            System.arraycopy(bytes, done, page, inPage, count);
            pages.put(start, page);
            done += count;
        }
    }
}
