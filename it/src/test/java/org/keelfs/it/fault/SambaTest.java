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

/** smbclient through Samba, with the share of docs/operations/nfs-samba-sftp.md. */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class SambaTest {
    private static final String SCRIPT =
            """
            cat >smb.conf <<END
            [global]
                log file = /run/smbd.log
                map to guest = bad user
                disable spoolss = yes
            [data]
                path = /mnt
                guest ok = yes
                $(sed -n '/^\\[data\\]/,/^```/{/ = /p}' ${KEELFS%/*/*}/docs/operations/nfs-samba-sftp.md | grep -v path)
            END
            echo 0 >$B/f
            python3 -c '
            import itertools, os, sys, time
            os.chdir(sys.argv[1])
            for version in itertools.count(1):
                with open("new", "w") as file:
                    print(version, file=file)
                os.rename("new", "f")
                time.sleep(0.02)' $B &
            for i in {1..600}; do echo "get f got$i"; done >commands
            A=$A unshare --net --mount --pid --fork --kill-child --mount-proc bash -ec '
                ip link set lo up; mount --bind $A /mnt
                for each in /run /var/lib/samba /var/cache/samba /var/log/samba; do mount -t tmpfs tmpfs $each; done
                mkdir /run/samba /var/lib/samba/private
                /usr/sbin/smbd -s $PWD/smb.conf
                until smbclient -s smb.conf -N //127.0.0.1/data -c ls; do sleep 0.2; done >/dev/null 2>&1
                smbclient -s smb.conf -N //127.0.0.1/data <commands' >said 2>&1
            is "$(grep NT_STATUS said | sort | uniq -c | xargs)" ''
            is $(cat got* | wc -l) 600
            [ $(sort -u got* | wc -l) -gt 20 ]
            """;

    @Test
    void aFileThatAnotherHostKeepsReplacingCanAlwaysBeRead(
            @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
                    Path directory)
            throws IOException {
        try (var hosts = new HostScripts(Cluster.builder().mounts(2), directory)) {
            hosts.run(SCRIPT);
        }
    }
}
