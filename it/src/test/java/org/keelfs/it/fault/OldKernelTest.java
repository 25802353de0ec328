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

/** A mount on the kernel of user-mode-linux, which is Linux 6.1 in Debian 12. */
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class OldKernelTest {
    private static final String SCRIPT =
            """
            . ${KEELFS%/*/*}/it/src/test/resources/nfs/hosts.sh
            # The guest reaches the servers at their loopback addresses.
            ports=$(sed -n 's/^port: *//p' $D/conf/{metadata,node}*.yaml | xargs)
            CLIENT_MEMORY=2G boot_client "for port in $ports; do
                    socat TCP-LISTEN:\\$port,fork,nodelay TCP:10.99.0.9:\\$port,nodelay &
                done
                modprobe -d /run fuse; umount /mnt; mkdir -p /dev/shm; mount -t tmpfs tmpfs /dev/shm
                cp -a $D/pki $D/secret $D/conf /run; sed -i 's#$D#/run#' /run/conf/*
                export KEELFS_CLASSPATH='${KEELFS_CLASSPATH:-}' JAVA_HOME=$JAVA_HOME
                setsid -w $KEELFS mount main:/$N /mnt --config /run/conf/mount1.yaml &>/run/log
                touch /run/ended; wait"
            for port in $ports; do
                socat UNIX-LISTEN:$port,fork TCP:127.0.0.1:$port,nodelay &
                nsenter --net -t $network socat TCP-LISTEN:$port,fork,nodelay UNIX-CONNECT:$port &
            done
            client 'until grep -q keelfs /proc/mounts; do [ ! -e /run/ended ] || { cat /run/log; exit 1; }; sleep 1; done'

            head -c 5000000 /dev/urandom >$A/large; mkdir -p $A/d/{below,work}
            client 'cp /mnt/large /mnt/copy; dd if=/mnt/large of=/mnt/direct bs=2M iflag=direct oflag=direct status=none'
            cmp $A/large $A/copy; cmp $A/large $A/direct

            # Another host's create leaves mounts and working directories alone.
            client 'mount -t tmpfs tmpfs /mnt/d/below; touch /mnt/d/below/kept; [ ! -e /mnt/d/new ]'
            touch $A/d/new
            is "$(client 'cd /mnt/d/work; ls ../new ../below/kept; /bin/pwd' | xargs)" '../below/kept ../new /mnt/d/work'

            for i in 1 2 3; do echo a$i >>$A/log; client "echo b$i >>/mnt/log"; done
            is "$(xargs <$A/log)" 'a1 b1 a2 b2 a3 b3'
            program $A 'open F, "$d/log"; flock F, LOCK_EX' ''
            exits 1 client 'flock -n /mnt/log true'; touch go; wait $program
            client 'flock /mnt/log sqlite3 /mnt/db "create table t(x); insert into t values (7)"'
            is $(sqlite3 $A/db 'select x from t') 7

            # This kernel does not pass sync(2) on, so close(2) has to store.
            client 'echo last >>/mnt/log; ! grep ERROR /run/log'; kill -9 $network
            is $(tail -1 $A/log) last
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void itsMountSharesFilesAndLosesNoClosedOneAtAPowerFailure() throws IOException {
        try (var hosts = new HostScripts(Cluster.builder().nodes(3).mounts(2), directory)) {
            hosts.run(SCRIPT);
        }
    }
}
