package org.keelfs.nbd;

import static org.awaitility.Awaitility.await;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.BlockDevice.Extent;

/** A device in memory whose reads and writes a test can hold up. */
final class MemoryDevice implements BlockDevice {
    static final int SIZE = 40 << 20;
    static final int SECTOR = 4096;

    final byte[] bytes = new byte[SIZE];
    final AtomicInteger begun = new AtomicInteger();
    final AtomicInteger interrupted = new AtomicInteger();
    final AtomicInteger flushes = new AtomicInteger();
    final AtomicInteger trims = new AtomicInteger();
    volatile CountDownLatch gate = new CountDownLatch(0);
    volatile RuntimeException failure;

    /** An interrupted call goes on until this gate opens, as a round of a shared device does. */
    volatile CountDownLatch interruptedGate = new CountDownLatch(0);

    @Override
    public long size() {
        return SIZE;
    }

    @Override
    public int blockBytesMin() {
        return SECTOR;
    }

    @Override
    public void read(long offset, ByteBuffer target) {
        pass();
        target.put(bytes, (int) offset, target.remaining());
    }

    @Override
    public void write(long offset, ByteBuffer source) {
        pass();
        source.get(bytes, (int) offset, source.remaining());
    }

    @Override
    public void trim(long offset, long length) {
        trims.incrementAndGet();
        Arrays.fill(bytes, (int) offset, (int) (offset + length), (byte) 0);
    }

    @Override
    public void flush() {
        flushes.incrementAndGet();
    }

    /** One extent for each sector. A sector of zeros is a hole. */
    @Override
    public List<Extent> extents(long offset, long length) {
        var extents = new ArrayList<Extent>();
        for (long at = offset; at < offset + length; at += SECTOR) {
            byte[] sector = Arrays.copyOfRange(bytes, (int) at, (int) at + SECTOR);
            extents.add(new Extent(SECTOR, Arrays.equals(sector, new byte[SECTOR])));
        }
        return extents;
    }

    private void pass() {
        begun.incrementAndGet();
        try {
            gate.await();
        } catch (InterruptedException _) {
            interrupted.incrementAndGet();
            await().until(() -> interruptedGate.getCount() == 0);
            throw new FsException(Errno.EINTR);
        }
        if (failure != null) {
            throw failure;
        }
    }
}
