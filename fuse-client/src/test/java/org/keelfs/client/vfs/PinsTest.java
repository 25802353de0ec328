package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Clock;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.Pins;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.Rpcs;

@Timeout(60)
class PinsTest {
    /** {@code UnlinkGrace} has no file to unpin when programs have opened all its files again. */
    @Test
    void noBatchIsSentWithoutAFileToUnpin() {
        var server = new OneMountServer();
        List<Rpc<?, ?>> calls = new CopyOnWriteArrayList<>();
        RpcCaller recording =
                (method, body, payload, timeoutMs) -> {
                    calls.add(method);
                    return server.call(method, body, payload, timeoutMs);
                };
        try (var mount = new OneMount(recording, OneMount.noBytes())) {
            var cache = new MetadataCache(10, 10, MountRecord.NONE);
            var writer =
                    new NamespaceWriter(
                            mount.session,
                            mount.leases,
                            cache,
                            Clock.SYSTEM,
                            false,
                            OneMount.TIMEOUT_MS,
                            MountRecord.NONE,
                            () -> false);
            var states = new FileStates(MountRecord.NONE);
            var access = new InodeAccess(mount.leases, states, null);
            new Pins(mount.leases, writer, cache, OneMount.noBytes(), states, access)
                    .unpin(List.of());
        }
        assertFalse(calls.contains(Rpcs.SUBMIT));
    }
}
