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

/** Backups that hold their chunks. */
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class ExactBackupTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void allServersAndANodeAreLostAndEachVolumeIsAsAtTheBackup() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder()
                                .metadata(3)
                                .nodes(5)
                                .mounts(2)
                                .setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    M=$D/mnt1; RANDOM=72
                    work() { local i f g; for i in $(seq $1); do f=$A/d$((RANDOM % 3))/f$((RANDOM % 12)) g=$A/d$((RANDOM % 3))/g$((RANDOM % 6))
                        [ -e $f ] || head -c $((RANDOM * 3)) /dev/urandom >$f
                        case $((RANDOM % 9)) in 0) rm $f ;; 1) rm -f $g; mv $f $g ;; 2) rm -f $g; ln $f $g ;; 3) chmod 6$((RANDOM % 8))0 $f ;;
                            4) setfacl -m u:$RANDOM:rw $f ;; 5) truncate -s $RANDOM $f ;; 6) echo $i >>$f ;; *) poke $f ;; esac; done; }
                    poke() { head -c 5000 /dev/urandom | dd of=$1 bs=5000 seek=$((RANDOM % 4)) conv=notrunc status=none; }
                    model() { (cd $M; ls .snapshots; for d in $N block-devices .snapshots/s/$N; do find $d -printf '%p %M %n %s %T@\\n' | sort
                        find $d -type f | sort | xargs cksum; find $d | sort | xargs getfacl -n; done); }
                    alice() { XDG_CONFIG_HOME=$PWD/alice $KEELFS "$@"; }
                    disks() { for disk in one all; do head -c 4096 /dev/urandom | admin block write $disk $1; done; }
                    (umask 077; echo 'a long password of hers' >pass)
                    alice login $(admin user add alice) --password-file pass; admin quota set --new-private-volumes --size 1G --files 1000
                    alice volume create diary --private --password-file pass; seq 9999 >then; alice put then page --volume diary
                    admin volume create doomed; admin put then page --volume doomed
                    admin block create one --size 2M; admin block create all --size 130M --shared; disks 1
                    mkdir $A/d{0,1,2} $A/cold $M/load; work 60; head -c 17M /dev/urandom >$A/big; cp $A/big $A/clone
                    head -c 2M /dev/urandom >$A/cold/later; admin put $A/cold/later $N/packed --parity 2+1
                    admin snapshot create s; work 60; poke $A/clone; poke $A/packed; admin pack rule /$N/cold --after 0s --parity 2+1 --min-size 1M

                    count() { printf %9d $2 | dd of=$D/mnt2/load/$1 conv=notrunc,fsync status=none; }
                    (i=0; until [ -e stop ]; do count a $((++i)); count b $i; echo $i >>counted; sleep 0.02; done) & load=$!
                    await '[ -s counted ]'; model >before; first=$(tail -1 counted)
                    exits 0 admin metadata backup backup --json; last=$(tail -1 counted); says '"exact" *: *true'

                    work 90; disks 1; poke $A/big; rm -r $A/clone $A/packed $A/d2; admin pack run; admin snapshot remove s; is "$(ls $M/.snapshots)" ""
                    alice put pass page --volume diary; exits 0 admin volume remove doomed --yes; says 'backups hold'
                    $KEELFS pki issue thief=client --pki $D/pki; admin cluster revoke thief --force
                    admin node drain node1; touch stop; wait $load; shows '1 backup holds [1-9].*MiB'; shows 'deleted chunks waiting 0'
                    end TERM mount1 mount2; end KILL metadata{1,2,3} node2 node3; rm -r $D/data/metadata{1,2,3} $D/data/node2 $D/pki/*.started

                    admin metadata restore backup --accept; start node3; start metadata1
                    shows 'start node2, or give up'; admin node remove node2; shows '^healthy'
                    $KEELFS mount main $M --config $D/conf/mount1.yaml >>$D/log/mount1.log 2>&1 & disown; await "mountpoint -q $M"
                    model >after; diff before after >&2; a=$(<$M/load/a) b=$(<$M/load/b); ((first <= b && b <= a && a <= b + 1 && a <= last + 1))
                    alice get page now --volume diary; cmp then now; admin get page back --volume doomed; cmp then back
                    admin cluster certificates >said; says 'thief.*revoked'; admin fsck --deep
                    """);
        }
    }

    @Test
    void onlyAHeldBackupIsExactAndSaysSo() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder().nodes(3).mounts(2).setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    put() { echo $1 | dd of=$A/f conv=notrunc,fsync status=none; }
                    back() { end TERM mount1 mount2 metadata1; admin metadata restore "$@"; up; }
                    for i in 1 2 3; do put $i; admin metadata backup b$i; done; put 4; shows '2 backups hold'; shows 'chunks 3, deleted chunks waiting 0'
                    admin volume set main --replicas 1 --yes

                    back b1 --accept; shows 'not exact (the hold of this backup was released'; exits 1 cat $A/f
                    back b3; shows 'the restore is exact; accept it'; is "$(<$A/f)" 3; put 5
                    back b2 --accept; shows '^healthy'; is "$(<$A/f)" 2; put 6; admin fsck
                    back b2 --accept; shows '^healthy'; is "$(<$A/f)" 2
                    back b1 --accept; shows 'not exact'; exits 8 admin fsck --repair; admin fsck --repair --punch-holes; cmp -n 2 $A/f /dev/zero
                    back b3 --accept; shows 'not exact'
                    """);
        }
    }

    @Test
    void timersShareAHoldAndAFullClusterReleasesIt() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder()
                                .nodes(1)
                                .replicas(1)
                                .mounts(2)
                                .setting("heartbeat", "500ms")
                                .setting("backup-release-after", "1s"),
                        directory)) {
            hosts.run(
                    """
                    end TERM node1; mv $D/data/node1 store; mkdir $D/data/node1; mount -t tmpfs -o size=450M,mode=700 none $D/data/node1
                    cleanup() { umount -l $D/data/node1; }; cp -a store/. $D/data/node1; up
                    fill() { head -c $2 /dev/urandom | dd of=$A/$1 bs=1M conv=fsync status=none; }
                    fill old 80M; mkdir backups
                    for host in 1 2; do admin metadata backup backups --nightly; done; rm $A/old; shows '1 backup holds 80'
                    exits 2 admin metadata backup nowhere --keep 7 --nightly; shows 'the nightly backup of admin has failed'
                    await 'grep -q "ALERT.*nightly backup" $D/log/metadata1.log'
                    admin metadata backup backups --nightly; admin status >said || true; is $(grep -c failed said) 0

                    fill new 60M; shows 'released their chunks for lack of space'; shows 'chunks 1, deleted chunks waiting 0'
                    await 'fill more 20M'; await '[ -z "$(ls $D/data/metadata1/backups-in-progress)" ]'
                    """);
        }
    }

    @Test
    void aChunkWhoseLastReplicaIsStaleIsNotExact() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder().nodes(3).mounts(2).setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    put() { for i in $(seq 20); do echo $1 | dd of=$A/f$i conv=notrunc,fsync status=none; done; }
                    put old; end KILL node1; put new; shows 'node1 has been down'; admin metadata backup backup
                    admin volume set main --replicas 1 --yes; end TERM mount1 mount2; end KILL metadata1 node3
                    admin metadata restore backup --accept; start node1; start metadata1
                    shows 'start node3, or give up'; admin node remove node3 --force; shows 'not exact (some chunks have lost most'
                    exits 8 admin fsck --repair --from-one-replica; says 'repaired unusable'; is $(grep -c 'left unusable' said) 0
                    """);
        }
    }

    @Test
    void aLaterPackIsFoundWithoutTheNodesOfItsReplicas() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder()
                                .nodes(4)
                                .replicas(1)
                                .mounts(2)
                                .setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    head -c 2M /dev/urandom >cold; for i in $(seq 12); do admin put cold $N/f$i; done; admin metadata backup backup
                    admin pack rule /$N --after 0s --parity 2+1 --min-size 1M; admin pack run; shows 'deleted chunks waiting 0'
                    old=$(admin status --json | python3 -c 'import json, sys; print(max(json.load(sys.stdin)["nodes"], key=lambda n: n["chunks"])["name"])')
                    admin node drain $old; shows 'deleted chunks waiting 0'; end TERM mount1 mount2; end KILL metadata1 $old
                    admin metadata restore backup --accept; start metadata1; shows "start $old, or give up"; admin node remove $old --force
                    await '{ admin status >said || [ $? = 8 ]; } && ! grep -q restore said'; for i in $(seq 12); do admin get $N/f$i - | cmp - cold; done
                    """);
        }
    }
}
