package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.Recall;

/**
 * After a power cut the mounts send their commands again, in any order. So no mount may depend on
 * an unsynced command of another one.
 */
@Timeout(60)
class SyncedBeforeSharedTest {
    /** The server also syncs by time, which may hit one or two rounds. */
    private static final int ROUNDS = 10;

    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private TestServer.Mount b;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        server = new TestServer(directory);
        a = server.mount("a");
        b = server.mount("b");
    }

    /**
     * The first mount removes a name, and then {@code next} uses this name. Counts the removals
     * that are synced by then.
     */
    private int syncedAfter(Consumer<String> next) {
        int synced = 0;
        for (int i = 0; i < ROUNDS; i++) {
            assertEquals(0, a.create(a.root, "f").getErrno());
            long removal = a.submit(TestServer.unlinkCommand(a.root, "f")).getPosition();
            next.accept("f");
            synced += b.renew(false).getSyncedPosition() >= removal ? 1 : 0;
        }
        return synced;
    }

    private static void lookAndLeave(TestServer.Mount mount, String name) {
        long generation = mount.lookup(mount.root, name).getParentLease().getGeneration();
        var _ =
                mount.giveBack(
                        Recall.newBuilder().setInode(mount.root).setGeneration(generation).build());
    }

    @Test
    void anotherMountSeesOnlySyncedChanges() {
        assertEquals(ROUNDS, syncedAfter(name -> lookAndLeave(b, name)));
    }

    @Test
    void anotherMountsCommandFollowsOnlySyncedChanges() {
        assertEquals(ROUNDS, syncedAfter(name -> b.submit(TestServer.unlinkCommand(b.root, name))));
    }

    @Test
    void aMountAloneWaitsForNoDisk() {
        assertTrue(syncedAfter(name -> lookAndLeave(a, name)) < ROUNDS);
    }

    /** Otherwise another mount's removal could be sent again first, and end the open file. */
    @Test
    void aPinForARecallIsSynced() {
        for (int i = 0; i < ROUNDS; i++) {
            var pin = Command.newBuilder();
            pin.getPinBuilder()
                    .setInode(a.create(a.root, "f" + i).getInode().getInode())
                    .setPinned(true);
            var reply = a.submit(pin);
            assertTrue(reply.getSyncedPosition() >= reply.getPosition());
        }
    }
}
