package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The Debian package on a new host that boots its own systemd. Needs root. */
@Timeout(value = 1800, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.PACKAGE)
final class PackageTest {
    private static final Duration PREPARE = Duration.ofSeconds(900);

    /** Installs, makes a cluster and fills it. The host then shuts down with a mount in use. */
    private static final String FIRST_DAY =
            """
            dpkg -i /keelfs.deb
            mkdir /disk1 /disk2 /disk3 /data
            keelfs cluster create --name prod --host 127.0.0.1 --node /disk1 --node /disk2 --node /disk3
            keelfs status --wait-nodes 3 --timeout 60
            keelfs node list | grep -c ' up ' | grep -x 3
            # A storage node can renew its certificate. It reads no other key, not even outside of its sandbox.
            node_pid=$(systemctl show --value --property MainPID keelfs-node@1)
            server_pid=$(systemctl show --value --property MainPID keelfs-metadata)
            as_node="runuser -u $(stat -c %U /proc/$node_pid) --"
            nsenter --mount --target $node_pid $as_node touch /var/lib/keelfs-node/new
            for secret in /var/lib/keelfs/pki/{ca,metadata1,admin,*-client1}.key /var/lib/keelfs/metadata1 \\
                    /etc/keelfs/secret/volume.pass /proc/$server_pid/root/var/lib/keelfs/pki/ca.key; do
                test -r "$secret"
                if $as_node test -r "$secret"; then exit 1; fi
            done
            if keelfs cluster create --name prod --host 127.0.0.1 --node /var/lib; then exit 1; fi
            mount -t keelfs main /data
            # Every kind of process starts from its cache. Only root can change a cache.
            aot=/usr/lib/keelfs/aot
            grep -q $aot/storage-node.aot /proc/$node_pid/maps
            grep -q $aot/metadata-server.aot /proc/$server_pid/maps
            grep -q $aot/mount.aot /proc/$(pgrep -f 'java.* mount main /data')/maps
            uses_cache() {
                rm -f /loaded
                KEELFS_JVM_FLAGS=-Xlog:class+load:file=/loaded keelfs "$@" >/said 2>/errors || exit 1
                if [ -s /errors ] || grep -i 'aot\\|cds' /said; then cat /errors; exit 1; fi
                grep -q 'org.keelfs.cli.Keelfs source: shared objects file' /loaded
            }
            uses_cache ls
            uses_cache node list
            test -z "$(find /usr/lib/keelfs ! -type l \\( ! -user root -o -perm /022 \\))"
            # A missing, damaged or stale cache is ignored in silence.
            mv $aot/cli.aot /cli.aot
            if uses_cache node list; then exit 1; fi
            head -c 1000000 /cli.aot >$aot/cli.aot
            if uses_cache node list; then exit 1; fi
            mv /cli.aot $aot/cli.aot
            jar=$(echo /usr/lib/keelfs/lib/keelfs-common-*.jar)
            touch -r $jar /jar-time
            touch $jar
            if uses_cache node list; then exit 1; fi
            touch -r /jar-time $jar
            if mount -t keelfs nothing /mnt; then exit 1; fi
            umount /data
            systemctl start keelfs-mount@srv.service
            findmnt --types fuse.keelfs,fuseblk.keelfs /srv
            systemctl reload keelfs-mount@srv
            kill -9 $(pgrep -f 'java.* mount main /srv')
            ls /srv
            systemctl show --property NRestarts keelfs-mount@srv | grep =0
            # systemd replaces a mount that is killed with its supervisor, also while a program has a file of it open.
            echo kept | dd of=/srv/kept conv=fsync
            exec 3</srv/kept
            systemctl kill --signal KILL keelfs-mount@srv
            timeout 90 sh -c 'until systemctl show --property NRestarts keelfs-mount@srv | grep =1 && stat -f /srv; do sleep 1; done'
            exec 3<&-
            grep -x kept /srv/kept
            for unit in keelfs-{mount@srv,node@1,metadata}; do
                systemctl show --value --property OOMScoreAdjust $unit | grep -x -- -900
                # A container without CAP_SYS_RESOURCE cannot lower the score.
                if choom -n -900 true; then
                    grep -x -- -900 /proc/$(systemctl show --value --property MainPID $unit)/oom_score_adj
                fi
            done
            systemctl stop keelfs-mount@srv.service
            if findmnt /srv; then exit 1; fi
            echo 'main /data keelfs _netdev,noatime 0 0' >>/etc/fstab
            mount -a
            mount -a
            findmnt -n -o FSTYPE /data | sort -u | xargs | grep -xE 'fuse(blk)?.keelfs'
            mount -o remount,ro /data
            if touch /data/read-only; then exit 1; fi
            mount -o remount,rw /data
            touch /data/writable
            keelfs nfs export /data --to 127.0.0.0/8
            # Short times.
            sed -i 's/Period = 45/Period = 5/; s/Lifetime = 30/Lifetime = 5/' /etc/keelfs/nfs.conf
            systemctl restart keelfs-nfs
            until_copied() {
                for i in $(seq 40); do
                    rm -f "/data/$2" || true # nfs-cp overwrites nothing
                    if nfs-cp "$1" "nfs://127.0.0.1/data/$2?version=3&mountport=20048"; then return 0; fi
                    sleep 1
                done
                return 1
            }
            chmod 777 /data
            head -c 200000000 /dev/urandom >/large
            until_copied /etc/os-release release
            cmp /etc/os-release /data/release
            until_copied /large cut-short & copy=$!
            sleep 1
            # The mount dies with its supervisor in the middle of a copy. Mounted again, it is exported again.
            kill -9 $(pgrep -f 'mount main /data')
            mount /data
            test "$(grep -c ' /data ' /proc/mounts)" = 1
            cmp /etc/os-release /data/release
            wait $copy
            until_copied /large copied
            cmp /large /data/copied
            nfs-ls 'nfs://127.0.0.1/data?version=4' | grep copied
            # A program on a mount changes a file. NFS clients see the new size at once.
            echo more >>/data/release
            nfs-ls 'nfs://127.0.0.1/data?version=4' | grep " $(stat -c %s /data/release) release"
            keelfs nfs list | grep /data
            if umount /data 2>/said; then exit 1; fi
            grep 'exported over NFS' /said
            # The UUIDs of mounts need this library.
            grep -q libblkid /proc/$(systemctl show -P MainPID keelfs-nfs)/maps
            rpcinfo -p | grep nlockmgr; systemctl is-active rpc-statd
            keelfs nfs remove /data
            # One of two gateways runs only on request.
            mkdir /data/part; touch /data/part/inner
            keelfs nfs export /data/part --to 127.0.0.0/8 --recovery-dir /data/.recovery
            if systemctl is-active keelfs-nfs; then exit 1; fi
            systemctl start keelfs-nfs
            timeout 60 sh -c 'until nfs-ls "nfs://127.0.0.1/data/part?version=4" | grep inner; do sleep 1; done'
            if nfs-ls 'nfs://127.0.0.1/data/part?version=3&mountport=20048'; then exit 1; fi
            if flock -n /data/.recovery/lock true; then exit 1; fi
            keelfs nfs remove /data/part
            # A container keeps the mount of a subdirectory, while the host mounts a snapshot there.
            mount -t keelfs main:/part/ /srv -o syncfs=false
            mount -o remount,ro /srv
            if touch /srv/read-only; then exit 1; fi
            mount -o remount,rw /srv
            unshare --mount sleep 600 & box=$!
            keelfs snapshot create old
            umount /srv 2>&1 | grep "process $box (sleep) still has"
            mount -t keelfs main:/part /srv -o snapshot=old
            rm /proc/$box/root/srv/inner
            kill $box
            test -e /srv/inner
            umount /srv
            keelfs snapshot remove old
            chmod 755 /data
            echo small | keelfs put - small
            keelfs get small - | grep -x small
            keelfs ls | grep small
            keelfs fsck
            # A node on a new disk starts, and says what it needs.
            systemctl stop keelfs-node@3
            mv /disk3/keelfs /disk3/away
            systemctl start --no-block keelfs-node@3
            timeout 60 sh -c 'until journalctl -u keelfs-node@3 | grep "Is the disk mounted"; do sleep 1; done'
            systemctl stop keelfs-node@3
            rm -r /disk3/keelfs
            mv /disk3/away /disk3/keelfs
            systemctl reset-failed
            systemctl start keelfs-node@3
            systemctl is-active keelfs-pack.timer
            systemctl start keelfs-pack.service
            systemctl is-active keelfs-backup.timer
            for i in $(seq 8); do
                systemctl reset-failed # Also resets the limit of starts.
                systemctl start keelfs-backup.service
            done
            test "$(find /var/backups/keelfs -type f -perm 600 | wc -l)" = 7
            # The replicas of the restarted node are compared after 10 s.
            timeout 30 sh -c 'until keelfs heal status; do sleep 1; done'
            keelfs heal pause
            keelfs heal resume
            node=$(keelfs node list | sed -n 's/.* \\([^ ]*-node1\\) .*/\\1/p')
            keelfs node maintenance "$node" --for 1h
            systemctl restart keelfs-node@1
            keelfs node maintenance "$node" --stop --json | grep -F "$node"
            timeout 60 sh -c 'until keelfs heal status; do sleep 1; done'
            keelfs volume create other
            keelfs volume list | grep ' other$'
            keelfs volume info other
            keelfs config describe mount | grep metadata-port
            keelfs pki issue laptop=client
            if keelfs cluster revoke lapdog; then exit 1; fi
            keelfs cluster revoke laptop
            keelfs cluster certificates | grep 'laptop .* revoked'
            keelfs cluster invite | grep 'keelfs cluster join keelfs-'
            man1=$(ls /usr/share/man/man1/keelfs*.gz | wc -l)
            test "$man1" -ge 35
            # A shutdown unmounts before it stops the servers and the network.
            systemctl daemon-reload
            for unit in data.mount keelfs-{mount@srv,block@disk}.service; do
                systemctl show --value --property After $unit | grep -w remote-fs-pre.target | grep -w network-online.target
            done
            # These bytes are not synced.
            head -c 30000000 /dev/urandom >/data/large
            echo last >/data/last
            sha256sum /data/large /data/last >/sum
            """;

    /** All is there again. Then the package is upgraded below a busy mount, removed and purged. */
    private static final String SECOND_DAY =
            """
            for i in $(seq 60); do if findmnt /data >/dev/null; then break; fi; sleep 1; done
            sha256sum --check /sum
            (set +x; cd /data && while [ ! -e /stop ]; do echo line >>log; sleep 0.02; done; wc -l <log >/lines) &
            writer=$!
            sleep 1
            # An upgrade closes the logs of earlier releases.
            test "$(stat -c %a /var/log/keelfs{,/mount-data.log} | xargs)" = '750 600'
            chmod -R a+rX /var/log/keelfs
            dpkg -i /keelfs.deb | tee /installed
            test "$(stat -c %a /var/log/keelfs{,/mount-data.log} | xargs)" = '750 600'
            grep '^restarted /data: ' /installed
            grep -q 'aot/mount.aot$' /proc/$(pgrep -f 'java.* mount main /data')/maps
            keelfs status --wait-nodes 3 --heard --timeout 60
            grep -q 'aot/metadata-server.aot$' /proc/$(systemctl show --value --property MainPID keelfs-metadata)/maps
            ls -lR /data >/dev/null
            if umount /data; then exit 1; fi
            # The scripts of an earlier release agree to a downgrade.
            mkdir -p /earlier/DEBIAN
            dpkg-deb --field /keelfs.deb | sed 's/^Version: .*/Version: 0.0.1/' >/earlier/DEBIAN/control
            echo '#!/bin/sh' | install /dev/stdin /earlier/DEBIAN/prerm
            dpkg-deb --build /earlier /earlier.deb
            if dpkg -i /earlier.deb; then exit 1; fi
            dpkg-query --show --showformat='${Status}' keelfs | grep -x 'install ok installed'
            if dpkg -r keelfs; then exit 1; fi
            touch /stop
            wait $writer
            test "$(wc -l </data/log)" = "$(cat /lines)"
            test "$(cat /lines)" -gt 50
            # Root restores, and the server's user can use the result.
            umount /data
            systemctl stop keelfs-metadata
            keelfs metadata restore "$(ls /var/backups/keelfs/* | tail -1)"
            systemctl start keelfs-metadata
            mount /data
            grep -x small /data/small
            dpkg -r keelfs
            test ! -L /etc/systemd/system/timers.target.wants/keelfs-backup.timer
            if findmnt /data; then exit 1; fi
            if pgrep java; then exit 1; fi
            dpkg -P keelfs
            test ! -e /usr/lib/keelfs
            test -s /disk1/keelfs/identity
            test -d /var/lib/keelfs/metadata1
            """;

    /** The older package is replaced while programs use a mount, NFS and a block device. */
    private static final String UPGRADE =
            """
            dpkg -i /older.deb
            older=$(keelfs --version)
            mkdir /disk1 /disk2 /disk3 /data
            keelfs cluster create --name prod --host 127.0.0.1 --node /disk1 --node /disk2 --node /disk3
            # Parity needs three hosts.
            sed -i /^hostname:/d /etc/keelfs/node?.yaml
            for i in 1 2 3; do echo "hostname: host$i" >>/etc/keelfs/node$i.yaml; done
            systemctl restart keelfs-node@{1,2,3}
            keelfs status --wait-nodes 3 --heard --timeout 60
            for i in 1 2 3; do keelfs node accept --id $i; done
            mount -t keelfs main /data
            systemctl start keelfs-mount@srv
            chmod 777 /data
            head -c 20000000 /dev/urandom >/model
            cp /model /data/plain
            keelfs put /model packed --parity 2+1 --lz4
            keelfs snapshot create before
            keelfs quota set / --size 10G
            keelfs block create disk --size 1M
            systemd-run --unit nbd keelfs block serve disk --socket /run/disk
            keelfs nfs export /data --to 127.0.0.0/8
            sed -i 's/Period = .*;/Period = 5;/; s/Lifetime = .*;/Lifetime = 5;/' /etc/keelfs/nfs.conf
            systemctl restart keelfs-nfs
            nfs_has() { nfs-cat "nfs://127.0.0.1/data/$1?version=3&mountport=20048" | cmp - $2; }
            await() { for i in $(seq 90); do if "$@"; then return; fi; sleep 1; done; return 1; }
            await nfs_has plain /model
            await test -S /run/disk
            systemctl start keelfs-backup.service
            cp /var/backups/keelfs/* /older.backup
            (
                set +x
                while [ ! -e /stop ]; do
                    date +%N | tee -a /log | dd of=/srv/log oflag=append conv=notrunc,fsync status=none
                    cmp /log /data/log
                    nfs_has log /log
                    nbdcopy --flush /log 'nbd+unix:///?socket=/run/disk'
                    cmp -n $(stat -c %s /log) /log /srv/block-devices/disk
                    sleep 0.2
                done
            ) &
            programs=$!
            await test -s /log
            # The first node stands for one on a host that is upgraded later.
            first=$(keelfs node list | awk '$1 == 1 { print substr($2, length($2)) }')
            cp -a /usr/lib/keelfs /older
            systemctl stop keelfs-node@$first
            systemd-run --unit other-host --uid keelfs-node /older/keelfs storage-node --config /etc/keelfs/node$first.yaml
            keelfs status --wait-nodes 3 --heard --timeout 60
            dpkg -i /keelfs.deb 2>&1 | tee /installed
            await sh -c 'keelfs status >/said'
            if [ "$older" != "$(keelfs --version)" ]; then
                grep "storage node .*node$first runs release" /installed
                grep 'not upgraded yet: storage nodes .*node1, .*node2, .*node3. Next' /said
                if grep restarted /installed; then exit 1; fi
                lines=$(wc -l </log)
                await sh -c "test \\$(wc -l </log) -gt $((lines + 10))"
                systemctl is-active keelfs-upgrade
            fi
            systemctl stop other-host
            systemctl start keelfs-node@$first
            timeout 300 sh -c 'while systemctl is-active keelfs-upgrade; do sleep 2; done'
            lines=$(wc -l </log)
            await sh -c 'keelfs status >/said'
            if [ "$older" != "$(keelfs --version)" ]; then
                test "$(grep -c 'not upgraded yet' /said)" = 1
                grep -x 'not upgraded yet: mount [^,]*block device disk[^,]*' /said
            fi
            # The older mounts first need the code for packs and snapshots when their jars are gone.
            compare() { for file in $1/{,.snapshots/before/}{plain,packed}; do cmp /model $file; done; }
            compare /data
            compare /srv
            systemctl start keelfs-backup.service keelfs-pack.service
            await sh -c "test \\$(wc -l </log) -gt $((lines + 10))"
            touch /stop
            wait $programs
            # The new commands end the older mounts, with bytes that are not synced.
            systemctl stop nbd
            cp /model /srv/late1
            systemctl restart keelfs-mount@srv
            cp /model /data/late2
            systemctl stop data.mount
            mount -t keelfs main /data
            await nfs_has late1 /model
            cmp /model /srv/late2
            await sh -c 'keelfs status >/said'
            if grep 'not upgraded' /said; then exit 1; fi
            keelfs fsck --deep
            systemctl stop data.mount keelfs-mount@srv
            systemctl stop keelfs-metadata
            keelfs metadata restore /older.backup
            systemctl start keelfs-metadata
            mount -t keelfs main /data
            compare /data
            test ! -e /data/late1
            """;

    /** The recipes of replace-disk.md and restore-metadata.md, in their written order. */
    private static final String REPAIRS =
            """
            await() { for i in $(seq 90); do if "$@"; then return; fi; sleep 1; done; return 1; }
            dpkg -i /keelfs.deb
            mkdir /disk{1,2,3,4} /data
            keelfs cluster create --name prod --host 127.0.0.1 --node /disk1 --node /disk2 --node /disk3
            keelfs status --wait-nodes 3 --timeout 60
            mount -t keelfs main /data
            head -c 20000000 /dev/urandom >/model
            dd if=/model of=/data/file bs=1M conv=fsync
            slow=$(keelfs node list | grep -o '[^ ]*-node1')
            $(keelfs cluster invite) --node /disk4 2>&1 | tee /said
            grep -F ${slow%1}4 /said
            keelfs node replace $slow ${slow%1}4
            systemctl disable --now keelfs-node@1
            rm /etc/keelfs/node1.yaml
            keelfs node remove $slow
            await keelfs status

            keelfs metadata backup /backup
            echo later | dd of=/data/file conv=notrunc,fsync
            umount /data
            systemctl disable --now keelfs-metadata
            keelfs metadata restore /backup --key-file /etc/keelfs/secret/backup.key --accept
            systemctl enable --now keelfs-metadata
            await sh -c 'keelfs status >/said && ! grep -i restore /said'
            mount -t keelfs main /data
            cmp /model /data/file
            keelfs fsck --deep
            """;

    /** systemd runs a mirror to a second cluster on the same host. */
    private static final String MIRROR =
"""
await() { for i in $(seq 90); do if "$@"; then return; fi; sleep 1; done; return 1; }
has() { test "$(keelfs get file - --dir /second)" = "$1"; }
dpkg -i /keelfs.deb
mkdir /disk1
keelfs cluster create --name prod --host 127.0.0.1 --node /disk1 --replicas 1
keelfs status --wait-nodes 1 --timeout 60
keelfs up --dir /second --base-port 24100 --nodes 1 --replicas 1
echo one | keelfs put - file
keelfs mirror invite main --dir /second | keelfs mirror add --token-file - --every 2s
systemctl is-enabled keelfs-mirror@main
await has one
systemctl kill --signal KILL keelfs-mirror@main
echo two | keelfs put - file
await has two
keelfs mirror promote main --dir /second
keelfs mirror promote main --force
keelfs mirror remove main
if systemctl is-active keelfs-mirror@main || systemctl is-enabled keelfs-mirror@main; then exit 1; fi
test ! -e /etc/keelfs/secret/mirrors/main
keelfs down --dir /second
""";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private static Path host;

    /** A minimal Debian with the package in its root directory. */
    @BeforeAll
    static void install() throws IOException {
        host = directory.resolve("host");
        Path project = Path.of(System.getProperty("keelfs.root"));
        Map<String, String> environment = new TreeMap<>();
        environment.put("JAVA_HOME", System.getProperty("java.home"));
        String packages = "libisal2,nfs-ganesha,nfs-ganesha-vfs,libnfs-utils,libnbd-bin";
        String build = "unset KEELFS_CLASSPATH KEELFS_TRAIN; scripts/package deb";
        String built;
        try (var system = new Background(() -> DebianHost.create(host, packages))) {
            built = Shell.bash(project, environment, build, PREPARE).orThrow();
            system.join(PREPARE).orThrow();
        }
        String training = Files.readString(project.resolve("target/package-aot/train.log"));
        assertFalse(training.contains("[warning]"), training);
        Files.copy(
                Path.of(built.strip()),
                host.resolve("keelfs.deb"),
                StandardCopyOption.REPLACE_EXISTING);
        Files.copy(
                Path.of(System.getProperty("keelfs.older.package", built.strip())),
                host.resolve("older.deb"));
        Shell.bash(
                        directory,
                        Map.of(),
                        "for copy in upgraded repaired mirrored; do cp -a host $copy || exit; done",
                        PREPARE)
                .orThrow();
    }

    @Test
    void aHostWorksWithItForItsWholeLife() throws IOException {
        DebianHost.boot(host, FIRST_DAY);
        DebianHost.boot(host, SECOND_DAY);
        // Its links lead out of the directory, which JUnit would report one by one.
        Shell.bash(directory, Map.of(), "rm -rf --one-file-system host", PREPARE).orThrow();
    }

    /**
     * {@code -Dkeelfs.older.package=FILE} names the package of the last release. Default: that of
     * this build.
     */
    @Test
    void anUpgradeFailsNoCall() throws IOException {
        DebianHost.boot(directory.resolve("upgraded"), UPGRADE);
        Shell.bash(directory, Map.of(), "rm -rf --one-file-system upgraded", PREPARE).orThrow();
    }

    @Test
    void systemdRunsAMirror() throws IOException {
        DebianHost.boot(directory.resolve("mirrored"), MIRROR);
        Shell.bash(directory, Map.of(), "rm -rf --one-file-system mirrored", PREPARE).orThrow();
    }

    @Test
    void aDiskIsReplacedAndABackupRestoredAsTheDocumentsSay() throws IOException {
        DebianHost.boot(directory.resolve("repaired"), REPAIRS);
        Shell.bash(directory, Map.of(), "rm -rf --one-file-system repaired", PREPARE).orThrow();
    }
}
