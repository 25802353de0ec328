package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.keelfs.wire.proto.MetadataProto.PinCommandValue;

/** A client that uses one volume, and names files of another one by their numbers. */
@Timeout(60)
final class OtherVolumeTest {
    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount owner;
    private TestServer.Mount stranger;
    private long file;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        assertEquals(0, server.createVolume("other").getErrno());
        owner = server.mount("a");
        stranger = server.mount("b", "other");
        file = owner.create(owner.root, "secret").getInode().getInode();
    }

    @Test
    void itSeesNoAttributes() {
        var unpin = PinCommandValue.newBuilder().setInode(file).setPinned(false);
        assertFalse(stranger.submit(Command.newBuilder().setPin(unpin)).getResults(0).hasInode());
    }

    @Test
    void itRecallsNoLease() throws Exception {
        owner.acquire(file, LeaseMode.WRITE);
        int errno = stranger.submit(TestServer.truncateCommand(file)).getResults(0).getErrno();
        assertEquals(Errno.ESTALE.number(), errno);
        assertNull(owner.recalls.poll(200, TimeUnit.MILLISECONDS));
    }

    @Test
    void itReclaimsNoLease() throws Exception {
        server.changed.put("lease-margin", "60s");
        server.restart();
        stranger.reconnect();
        owner.reconnect();
        assertFalse(stranger.reclaim(file));
        assertTrue(owner.reclaim(file));
    }

    @Test
    void itLocksNothing() {
        assertThrows(CompletionException.class, () -> stranger.lock(file, false));
        assertEquals(LockStatus.LOCK_DONE, owner.lock(file, false));
    }
}
