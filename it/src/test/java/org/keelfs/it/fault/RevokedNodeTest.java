package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** A node goes on running after the revocation of its certificate. */
@Timeout(value = 400, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class RevokedNodeTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void itHasNoVoteAndItsChunksAreHealedAtOnce() throws IOException {
        try (var hosts = new HostScripts(Cluster.builder().nodes(3).mounts(2), directory)) {
            hosts.run(
                    """
                    write() { echo $1 | dd of=$A/f conv=notrunc,fsync status=none; }
                    write one; admin cluster revoke node3; shows 'certificate of node3 is revoked'; sleep 4
                    signal STOP node2; write two & writer=$!
                    sleep 5; kill -0 $writer; signal 0 node3
                    signal CONT node2; wait $writer; is "$(<$B/f)" two

                    signal TERM node3; $KEELFS pki issue node3=node --pki $D/pki; ${KEELFS%/*}/up --dir $D --nodes 4; shows '^healthy'
                    admin cluster revoke node2; write 333; shows 'certificate of node2 is revoked'; shows 'replace the node$'
                    signal KILL node1; is "$(<$B/f)" 333
                    """);
        }
    }

    @Test
    void aMountFindsANodeThatIsTrustedAgainWithoutAskingForALayout() throws IOException {
        try (var hosts = new HostScripts(Cluster.builder().nodes(3).mounts(2), directory)) {
            hosts.run(
                    """
                    admin cluster revoke node3; shows 'certificate of node3 is revoked'
                    # This is the first layout of mount1, so the mount does not learn the port of node3.
                    exec 3>$A/f; for i in 1 2 3 4 5 6 7 8; do echo $i >&3; sync $A/f; sleep 1; done
                    end TERM node3; $KEELFS pki issue node3=node --pki $D/pki; start node3
                    for ((end = SECONDS + 25; SECONDS < end; )); do
                        admin status >said || true; ! says firewall 2>/dev/null || { cat said >&2; false; }
                    done
                    shows '^healthy'
                    """);
        }
    }
}
