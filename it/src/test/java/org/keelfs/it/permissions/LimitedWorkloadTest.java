package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.posix.PosixChecks;

/**
 * Programs and commands on a squashed host, for a reader, for a person, and in her private volume.
 */
@Tag(Tags.WORKLOADS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class LimitedWorkloadTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    static Path home;

    private static LimitedMounts mounts;

    @BeforeAll
    static void start() throws IOException {
        mounts = new LimitedMounts(directory, home);
        mounts.start();
        mounts.run(
                "echo her-password | alice keelfs volume create vault --private --replicas 1 --password-file -; install -d -o 1 vault; start vault alice keelfs mount vault");
        mounts.compile("/rights/tree");
        mounts.compile("/posix/checks");
        mounts.compile("/posix/differ");
    }

    @AfterAll
    static void stop() {
        mounts.close();
    }

    /**
     * Runs bash as an ordinary user, in a new directory of hers. {@code $LOCAL} is one on a local
     * disk.
     */
    private static String asUser(String mount, String name, String script) {
        return mounts.run(
                """
    mount=%s; name=%s-$mount
    if [ $mount = host ]; then here=1001 there=1001; else here=1 there=1500; fi
    if [ $mount = vault ]; then alice mkdir vault/$name; else install -d -o $there -g $there root/$name; fi
    install -d -o $here -g $here $name
    cat >$name.sh <<'END'
    %s
    END
    LOCAL=$HOME/$name as $here bash -euo pipefail -c "cd $mount/$name; . $HOME/$name.sh"
    """
                        .formatted(mount, name, script));
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void moreRandomTreesAnswerAsOnALocalDisk(int seed) {
        mounts.compareWithLocalDisk("host", seed);
        mounts.compareWithLocalDisk("person", seed);
    }

    @ParameterizedTest
    @ValueSource(strings = {"host", "person", "vault"})
    void theConformanceChecksOfOneUserPass(String mount) {
        var checks = new ArrayList<>(PosixChecks.ALL);
        checks.removeAll(List.of("attributes", "special", "setuid_bits"));
        asUser(
                mount,
                "checks",
                """
    for check in %s; do mkdir $check; $HOME/checks $check $check; done
    """
                        .formatted(String.join(" ", checks)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"host", "person", "vault"})
    void gitCpAndRsyncWork(String mount) {
        assertEquals(
                "two\none\n",
                asUser(
                        mount,
                        "tools",
                        """
    git init -q repo; cd repo; git config user.name t; git config user.email t@t
    for i in $(seq 200); do mkdir -p d$((i % 9)); seq $i >d$((i % 9))/f$i; done
    git add .; git commit -q -m one; git rm -q d1/f1; git mv d2/f2 d3/; git commit -q -a -m two
    git gc -q; git fsck --strict; git status --porcelain; git log --format=%s
    git clone -q . ../clone; cd ..; git -C clone fsck; diff -r --exclude .git repo clone
    cp -a repo $LOCAL/tree; ln -s d1 $LOCAL/tree/link; head -c 3M /dev/urandom >$LOCAL/tree/big
    setfacl -m u:1002:r $LOCAL/tree/big; chmod 444 $LOCAL/tree/d4/*; chmod 555 $LOCAL/tree/d4
    kinds() { (cd $1; find . -printf '%p %y %m %U %G %l %T@\\n' | sort; getfacl -n big); }
    cp -Rp $LOCAL/tree copy; cp -Rp copy again; rsync -aHAX $LOCAL/tree/ synced
    for tree in copy again synced; do diff -r $LOCAL/tree $tree; diff <(kinds $LOCAL/tree) <(kinds $tree); done
    rsync -anci $LOCAL/tree/ synced; chmod -R u+w .; rm -r repo clone copy again synced
    """));
    }

    @Test
    void aReaderReadsAndGetsErofs() {
        mounts.addHost("reader", "reader");
        mounts.run(
                """
    mkdir -m 777 root/read; head -c 3M /dev/urandom >big; install -m 666 big root/read/big
    start reader keelfs mount --config reader.yaml main
    as 1001 cmp big reader/read/big; as 1001 flock -s reader/read/big true
    fails 'Read-only' as 1001 touch reader/read/new
    fails 'Read-only' as 1001 sh -c 'echo >>reader/read/big'
    as_host 1001 reader get /read/big - | cmp big -
    fails 'role reader' as_host 1001 reader put big /read/new
    """);
    }

    @Test
    void commandsAndBlockDevicesAreJudgedAsFiles() {
        assertEquals(
                "hers\nfile\none\ntwo\ntwo\nthree\n",
                mounts.run(
                        """
    block() { keelfs block "$@" --dir "$RUN"; }
    sector() { alice keelfs block read $1 0 | tr -d '\\0'; }
    install -d -o 1500 -m 700 root/hers; install -d -m 733 root/drop
    echo hers | alice keelfs put - /hers/file; alice keelfs get /hers/file -; alice keelfs ls /hers
    fails 'permission denied' as_host 1001 host get /hers/file -
    fails 'permission denied' as_host 1001 host ls /hers
    echo x | as_host 1001 host put - /drop/file; test $(stat -c %u root/drop/file) = 1001
    block create single --size 1M; block create shared --size 1M --shared; devices=$(dirname $(find root/ -maxdepth 2 -name single))
    echo one | block write single 0; echo two | block write shared 0
    chmod 755 $devices; fails 'permission denied' sector single; fails 'permission denied' sector shared
    chmod 644 $devices/*; sector single; sector shared; alice keelfs block list | grep -c ^s | grep -qx 2
    for device in single shared; do echo x | fails 'permission denied' alice keelfs block write $device 0; done
    fails 'permission' alice keelfs block remove single
    sector shared; chmod 666 $devices/shared; echo three | alice keelfs block write shared 0
    chmod 1777 $devices; alice keelfs block snapshot shared copy; sector copy
    """));
    }

    /** Prefetch and delegation meet files and directories that the user may not read or change. */
    @ParameterizedTest
    @CsvSource({"host, 1001", "person, 1"})
    void guessesFailNoProgramAndAreNoRefusals(String mount, int uid) {
        assertEquals(
                "150\n150\n150\n",
                mounts.run(
                        """
    mount=%s; uid=%d; top=guess-$mount; mkdir root/$top
    for mode in 755 711 777 733; do
      mkdir -m $mode root/$top/$mode
      for i in $(seq 100 399); do echo $i >root/$top/$mode/$i; done; chmod 600 root/$top/$mode/*[13579]
    done
    as $uid bash -euo pipefail -c 'cd $0
      for mode in 755 711 777; do (cd $mode; cat $(seq 100 2 398) | wc -l); done
      ls -l 755 >/dev/null; cp 755/100 777/copy; rm -f 777/*
      cd 733; rm -f $(seq 100 399); for i in $(seq 100); do echo $i >new$i; done; sync new100' $mount/$top
    test $(ls root/$top/733 | wc -l) = 100; test -z "$(ls root/$top/777)"
    # The server's events are in the log within a second.
    sleep 2; keelfs audit show --path /$top --dir "$RUN" >events
    grep -q ' server .* ok ' events; if grep -E ' (EACCES|EPERM) ' events >&2; then exit 1; fi
    """
                                .formatted(mount, uid)));
    }

    /** The new server gives the leases back only after its own check. */
    @Test
    void writersGoOnThroughARestartOfTheServer() {
        Cluster cluster = mounts.cluster();
        mounts.run(
                """
    mkdir -m 777 root/restart
    for who in host:1001 person:1; do
      mount=${who%:*}; install -m 666 /dev/null root/restart/$mount.shared
      as ${who#*:} bash -ec 'cd $0/restart; mkdir $0; exec 3>>$0.shared; n=0
        until [ -e $HOME/stop ]; do n=$((n + 1)); echo $n >$0/$n; echo $n >&3; sleep 0.02; done
        sync $0.shared; echo $n >$0.count' $mount >$mount-writer.out 2>&1 </dev/null &
    done
    until [ -e root/restart/host/1 ] && [ -e root/restart/person/1 ]; do sleep 0.1; done; sleep 1
    """);
        cluster.kill9("metadata1");
        cluster.startServer("metadata1");
        mounts.run(
                """
    mkdir root/restart/after; sync root/restart; sleep 2; touch stop
    for mount in host person; do
      until [ -s root/restart/$mount.count ]; do if grep . $mount-writer.out >&2; then exit 1; fi; sleep 0.1; done
      n=$(cat root/restart/$mount.count)
      seq $n | cmp - root/restart/$mount.shared; cat root/restart/$mount/* | sort -n | cmp - <(seq $n)
    done
    grep -hE 'PeerSlot cannot connect to|RpcTransport connection with metadata1.* broke' *.log >expected-warnings
    grep -h 'MountInspector .* of /restart.* waits ' *.log >>expected-warnings || true
    """);
    }

    /**
     * Not for a person: her kernel finds some errors of a path before the mount can check the
     * search.
     */
    @Test
    void allKindsOfCallsOfOneUserAnswerAsOnALocalDisk() {
        asUser(
                "host",
                "differ",
                """
   for seed in 1 2 3; do mkdir $seed $LOCAL/$seed; $HOME/differ $seed 1500 $LOCAL/$seed $PWD/$seed; done
   """);
    }
}
