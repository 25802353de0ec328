package org.keelfs.client.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.client.api.DirectoryDescriptor;
import org.keelfs.client.api.FileLock.Type;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;

final class KernelFlockTest {
    private record Descriptor(Type flock, boolean isForeign) implements DirectoryDescriptor {}

    @Test
    void theSameInodeNumberInAnotherFileSystemHidesNoLock() {
        Map<Integer, List<Descriptor>> byProcess = new HashMap<>();
        var flock =
                new KernelFlock(
                        new KernelCache() {
                            @Override
                            public List<Descriptor> findDescriptors(
                                    int thread, InodeId directory, Runnable beforeWait) {
                                return byProcess.getOrDefault(thread, List.of());
                            }
                        },
                        InodeId.ROOT);
        byProcess.put(2, List.of(new Descriptor(Type.UNLOCK, true)));
        flock.onOpened(7, 1);
        // The kernel installs the opener's descriptor only after the reply.
        assertNull(flock.search(() -> Stream.of(1, 2)));
        byProcess.put(1, List.of(new Descriptor(Type.EXCLUSIVE, false)));
        assertEquals(Type.EXCLUSIVE, flock.search(Stream::empty));
    }
}
