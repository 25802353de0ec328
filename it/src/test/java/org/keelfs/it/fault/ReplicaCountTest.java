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

/** {@code keelfs volume set --replicas} beside programs. */
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class ReplicaCountTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void oneToThreeToFiveToThree() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder()
                                .nodes(1)
                                .replicas(1)
                                .mounts(2)
                                .setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    for i in $(seq 300); do seq $i >$A/f$i; done; head -c 20M /dev/urandom >$A/big; cp $A/big $A/clone; echo x >>$A/clone
                    (cd $A; cksum *) >sums; admin snapshot create first; rm $A/f1??; echo y >>$A/big
                    (i=0; until [ -e stop ]; do ((++i)); echo $i | dd of=$B/log oflag=append conv=notrunc,fsync status=none; echo $i >$B/new$((i % 20)); echo $i >count; sleep 0.1; done) & writer=$!
                    ! admin volume set main --replicas 3 2>said || exit 1; says 'need 3 storage nodes'
                    up --nodes 3; shows '^volume main has 1 replica, and survives no lost node'
                    change() { admin heal pause; admin volume set main --replicas $1 --yes --no-wait; shows "changes to $1 replicas: [1-9].* left"
                        admin snapshot create $2; admin heal resume; sleep 0.5; end KILL $2; start $2; shows '^healthy'; admin fsck; }
                    change 3 metadata1

                    up --nodes 7; change 5 node2
                    end KILL node1 node3; admin node remove node1; admin node remove node3; shows '^healthy'
                    exits 2 admin volume set main --replicas 3 </dev/null; change 3 node4
                    touch stop; wait $writer; end KILL node5
                    seq $(<count) | cmp - $A/log; (cd $D/mnt2/.snapshots/first/$N; cksum *) | cmp - sums; shows 'have 2 of 3 replicas'
                    """);
        }
    }

    @Test
    void theLastReplicaIsScrubbedBeforeTheOthersGo() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder().nodes(3).mounts(2).setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    head -c 8M /dev/urandom >bytes; cp bytes $A/f; sync $A/f; shows '^healthy'
                    for i in 1 2 3; do rot node$i ${i}500000; done
                    admin volume set main --replicas 1 --yes; cmp bytes $B/f; admin fsck --deep; shows '^healthy'; says 'survives no lost node'
                    """);
        }
    }
}
