package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.rpc.Rpcs;
import org.keelfs.rpc.TransportKind;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.DirectoryEntry;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;

/** A mount goes through files that another one writes. */
@Timeout(60)
@ParameterizedClass
@EnumSource(TransportKind.class)
final class NeighboursTest {
    @Parameter TransportKind kind;

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private TestServer.Mount b;

    @BeforeEach
    void start() throws Exception {
        server = TestServer.withLongTerms(directory);
        server.kind = kind;
        a = server.mount("a");
        b = server.mount("b");
        for (String name : List.of("f1", "f2", "f3", "f4")) {
            a.create(a.root, name);
        }
    }

    private CompletableFuture<LookupReply> looksUp(String name) {
        return b.askAsync(Rpcs.LOOKUP, b.lookupRequest(b.root, name), LookupReply.parser());
    }

    private void giveBack(int leases) throws Exception {
        for (int i = 0; i < leases; i++) {
            assertEquals(LeaseMode.READ, a.giveBack(a.recalled()).getLease().getMode());
        }
    }

    @Test
    void theSecondFileBringsTheLeasesOfAllThatFollow() throws Exception {
        var first = looksUp("f1");
        giveBack(1);
        assertEquals(0, first.get(5, TimeUnit.SECONDS).getErrno());
        assertTrue(a.recalls.isEmpty(), "one file says nothing about the others");
        var second = looksUp("f2");
        giveBack(3);
        assertEquals(0, second.get(5, TimeUnit.SECONDS).getErrno());
        assertEquals(0, b.lookup(b.root, "f4").getErrno());
    }

    @Test
    void aListingThenWaitsForAllItsFiles() throws Exception {
        var first = looksUp("f1");
        giveBack(1);
        assertEquals(0, first.get(5, TimeUnit.SECONDS).getErrno());
        var second = looksUp("f2");
        giveBack(3);
        assertEquals(0, second.get(5, TimeUnit.SECONDS).getErrno());
        assertTrue(lists(0).stream().allMatch(DirectoryEntry::hasAttributes));

        for (var entry : lists(0)) {
            assertEquals(LeaseMode.WRITE, takesBack(entry.getInode()));
        }
        assertEquals(4, lists(4).stream().filter(DirectoryEntry::hasAttributes).count());
    }

    @Test
    void aBusyFileDoesNotHoldUpAListing() throws Exception {
        var first = looksUp("f1");
        giveBack(1);
        assertEquals(0, first.get(5, TimeUnit.SECONDS).getErrno());
        var _ = looksUp("f2");
        var busy = a.recalled();
        giveBack(2);
        var listing = listing();
        Awaitility.await()
                .until(
                        () -> {
                            var _ = a.renew(true); // Its session does not end.
                            return listing.isDone();
                        });
        var entries = listing.get().getEntriesList();
        var late = entries.stream().filter(entry -> !entry.hasAttributes()).toList();
        assertEquals(List.of(busy.getInode()), late.stream().map(e -> e.getInode()).toList());
    }

    @Test
    void aCallForManyLeasesLeavesOutBusyAndUnknownFiles() throws Exception {
        List<Long> files = lists(0).stream().map(DirectoryEntry::getInode).toList();
        var request = AcquireLeasesRequest.newBuilder().setSession(b.session).addAllInodes(files);
        request.addInodes(files.getFirst()).addInodes(999_999);
        var call = b.askAsync(Rpcs.ACQUIRE_LEASES, request.build(), AcquireLeasesReply.parser());
        long busy = a.recalled().getInode();
        for (int i = 1; i < files.size(); i++) {
            a.giveBack(a.recalled());
        }
        Awaitility.await()
                .until(
                        () -> {
                            var _ = a.renew(true);
                            return call.isDone();
                        });
        var leases = call.get().getGrantsList().stream().map(grant -> grant.getLease()).toList();
        assertEquals(
                files.stream().filter(file -> file != busy).toList(),
                leases.stream().map(lease -> lease.getInode()).toList());
        assertTrue(leases.stream().allMatch(lease -> lease.getMode() == LeaseMode.WRITE));
    }

    /** A writes the file again. */
    private LeaseMode takesBack(long inode) throws Exception {
        var acquired = a.acquireAsync(inode, LeaseMode.WRITE);
        b.giveBack(b.recalled());
        return acquired.get(5, TimeUnit.SECONDS).getLease().getMode();
    }

    /**
     * B lists the directory with attributes.
     *
     * @param leases that A returns meanwhile
     */
    private List<DirectoryEntry> lists(int leases) throws Exception {
        var listing = listing();
        giveBack(leases);
        return listing.get(5, TimeUnit.SECONDS).getEntriesList();
    }

    private CompletableFuture<ReadDirectoryReply> listing() {
        return b.askAsync(
                Rpcs.READ_DIRECTORY,
                ReadDirectoryRequest.newBuilder()
                        .setSession(b.session)
                        .setInode(b.root)
                        .setAttributes(true)
                        .build(),
                ReadDirectoryReply.parser());
    }
}
