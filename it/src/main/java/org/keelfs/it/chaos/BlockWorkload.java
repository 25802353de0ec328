package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * Two hosts write and read the same extents of a shared block device over NBD. A thread locks an
 * extent while it uses the extent. Thread-safe.
 */
final class BlockWorkload implements ChaosWorkload {
    static final String DEVICE = "shared";

    /** The device has two chunks. */
    static final int DEVICE_MIB = 128;

    private static final int EXTENTS = 32;

    /** The byte that fills each extent. */
    private final List<AtomicInteger> patterns =
            Stream.generate(AtomicInteger::new).limit(EXTENTS).toList();

    private final List<Path> sockets;

    /**
     * @param sockets of {@code keelfs block serve}, one for each mount's thread
     */
    BlockWorkload(List<Path> sockets) {
        this.sockets = sockets;
    }

    @Override
    public String name() {
        return "shared block device";
    }

    @Override
    public String directory() {
        return "block-devices";
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        String own = uri(worker.mount() - 1);
        int written = worker.random().nextInt(EXTENTS);
        AtomicInteger pattern = patterns.get(written);
        synchronized (pattern) {
            // The new byte differs from the old one, and from that of a hole.
            pattern.set((pattern.get() + worker.random().nextInt(254)) % 255 + 1);
            access(worker, own, "write", written);
            access(worker, uri(worker.mount() % sockets.size()), "read", written);
        }
        int older = worker.random().nextInt(EXTENTS);
        synchronized (patterns.get(older)) {
            access(worker, own, "read", older);
        }
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        for (int extent = 0; extent < EXTENTS; extent++) {
            fresh.expect(
                    "",
                    "qemu-io",
                    "-f",
                    "raw",
                    "-r",
                    "-U",
                    "-c",
                    request("read", extent),
                    fresh.path(DEVICE));
        }
    }

    private String uri(int host) {
        return "nbd+unix:///?socket=" + sockets.get(host);
    }

    private void access(ChaosWorker worker, String uri, String operation, int extent) {
        worker.expect("", "qemu-io", "-f", "raw", "-c", request(operation, extent), uri);
    }

    private String request(String operation, int extent) {
        return "%s -q -P %d %dM 16k"
                .formatted(operation, patterns.get(extent).get(), extent * DEVICE_MIB / EXTENTS);
    }
}
