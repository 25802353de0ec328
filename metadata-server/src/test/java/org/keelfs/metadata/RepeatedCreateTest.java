package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/** A mount sends a create again, and gets the recorded answer. */
@Timeout(60)
class RepeatedCreateTest {
    /** With the recorded attributes the mount would append at offset 0. */
    @Test
    void aRepeatedCreateGetsNoLeaseOnAFileThatHasChanged(@TempDir Path directory) throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount a = server.mount("a");
            var create = a.batch(TestServer.createCommand(a.root, "new"));
            CommandResult made = a.ask(Rpcs.SUBMIT, create, SubmitReply.parser()).getResults(0);
            long file = made.getInode().getInode();
            long generation = made.getLease().getGeneration();
            var _ =
                    a.giveBack(
                            Recall.newBuilder().setInode(file).setGeneration(generation).build());
            var written = Command.newBuilder();
            written.getWriteBackBuilder().setInode(file).setSize(100);
            var _ = server.mount("b").submit(written);
            SubmitReply again = a.ask(Rpcs.SUBMIT, create, SubmitReply.parser());
            assertFalse(again.getResults(0).hasLease());
        }
    }
}
