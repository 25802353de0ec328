package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Programs wait for servers that are away, and people can end the wait. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class OutageTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().setting("recall-stall", "5s").mounts(3),
                        directory);
    }

    /** The outage is longer than the limit of one attempt. */
    @Test
    void aMountThatWaitsForNodesKeepsItsSession() {
        hosts.run(
"""
mkdir $A/one $A/other; seq 5000 >expected; touch $A/one/f $A/other/g; sync $A/*; admin status --wait-nodes 3 || true
signal STOP node2 node3; cp expected $A/one/f; cp expected $A/other/g
ls -l $B/one & ls=$!; sync $A/other/g & sync=$!
$KEELFS sync $A & all=$!
sleep 70; exits 0 $KEELFS waits $A; says node2; says "\\<sync of /"
dd if=expected of=$C/late bs=64M seek=1 conv=fsync & late=$!
await '[[ $($KEELFS waits $C) = *"too few nodes are alive"* ]]'
signal CONT node2 node3; wait $late; wait $ls; wait $sync; wait $all
cmp expected $B/one/f; cmp expected $B/other/g; is $(suspensions) 0
""");
    }

    @Test
    void aFileWithoutNodesDoesNotKeepAHostFromResuming() {
        hosts.run(
"""
head -c 8k /dev/zero >$A/f; sync $A/f; signal STOP node1 node2 node3
unsent "+<$A/f" $(head -c 3k /dev/urandom | base64 -w0); signal STOP mount1
dd if=$B/f of=/dev/null iflag=direct bs=4k & reader=$!
await '[ $(suspensions) = 1 ]'; sleep 1; signal CONT mount1; timeout 90 mkdir $A/d
signal CONT node1 node2 node3; wait $reader; sync $A/f; cmp $A/f $B/f
""");
    }

    /** The kernel has one limit for the asynchronous requests of all files. */
    @Test
    void aDeepQueueOnOneFileDoesNotStopTheOthers() {
        hosts.run(
"""
head -c 4M /dev/urandom >$B/dead; sync $B/dead; truncate -s 1M $A/hole; sync $A/hole
signal STOP node1 node2 node3
fio --name=deep --filename=$A/dead --readonly --rw=randread --direct=1 --ioengine=libaio --iodepth=600 & fio=$!
waiting=/sys/fs/fuse/connections/$(($(mountpoint -d $D/mnt1 | sed "s/:/ << 20 | /")))/waiting
await '[ $(<$waiting) -ge 128 ]'; timeout -s KILL 30 cmp -n 1M $A/hole /dev/zero
signal CONT node1 node2 node3; wait $fio
await '[ $(<${waiting%/*}/max_background) = 128 ]'
""");
    }

    @Test
    void aWaitingProgramCanBeKilled() {
        hosts.run(
"""
head -c 1M /dev/urandom >$B/read; sync $B/read; unsent ">$A/dirty" dirty; stat $A/read; mkdir $B/d; stat $A/d
signal STOP node1 node2 node3 metadata1; waiting=()
for call in "cat $A/read" "sync $A/dirty" "ls $A/d" "dd if=$A/read iflag=direct bs=4k"; do
  $call >/dev/null & waiting+=($!)
done
sleep 2; kill -9 ${waiting[@]}
for pid in ${waiting[@]}; do await "[ ! -e /proc/$pid ]"; done
signal CONT node1 node2 node3 metadata1; is $(<$B/dirty) dirty
""");
    }

    /** The unit of a mount sends SIGTERM, and waits for 120 s. */
    @Test
    void theNextMountStoresWhatAShutdownCouldNotAndOnlyOnce() {
        hosts.run(
                """
                spool=$D/data/mount3/spool; is_stored() { [ -z "$(ls $spool)" ]; }
                echo base >$C/f; : >$C/secret; sync $C/*; mount=$(<$D/pid/mount3.pid); seq -f secret%g 50000 >expected
                signal STOP node1 node2 node3; setsid -w sh -c "cat expected >>$C/secret"; echo more >>$C/f; signal STOP metadata1; signal TERM mount3
                await '[ ! -e /proc/$mount/exe ]'; grep "kept for the next mount: /$N/f" $D/log/mount3.log
                exits 1 grep " $D/mnt3 " /proc/mounts
                [ $(cat $spool/* | wc -c) -gt $(wc -c <expected) ]; exits 1 grep -r secret $spool; cp -a $spool copy
                signal CONT node1 node2 node3 metadata1; remount3; await is_stored
                is "$(xargs <$B/f)" 'base more'; cmp expected $B/secret; exits 1 compgen -G "$D/mnt2/lost+found/*/*-secret"
                echo newer | tee $B/f >$B/secret; sync $B/*; cp -a copy/. $spool; remount3; await is_stored
                exits 1 cat $C/{f,secret}; says 'Input/output error'
                is "$(cat {$B,$C}/{f,secret} | xargs)" 'newer newer newer newer'; cmp expected $D/mnt2/lost+found/*/*-secret
                """);
    }

    @Test
    void noFileOfASecondOrADamagedSpoolSilentlyReadsAsEmpty() {
        hosts.run(
                """
                spool=$D/data/mount3/spool; is_stored() { [ -z "$(ls $spool)" ]; }
                shut_down() { mount=$(<$D/pid/mount3.pid); signal TERM mount3; await '[ ! -e /proc/$mount/exe ]'; }
                echo old | tee $C/a >$C/c; : >$C/b; sync $C/*; head -c 100K /dev/urandom >large
                signal STOP node1 node2 node3; echo first >$C/a; cp large $C/c; shut_down
                printf XXXX | dd of=$(ls $spool/*) bs=1 seek=50000 conv=notrunc; remount3
                echo second >>$C/b; shut_down; remount3
                is "$(timeout 3 cat $C/b || echo second)" second
                signal CONT node1 node2 node3; await is_stored; is $(<$B/b) second
                exits 1 cat $C/c; says 'Input/output error'; is $(cat $D/mnt2/lost+found/*/*-a | tr -d '\\0') first
                """);
    }

    @Test
    void aForcedUnmountEndsAndNamesWhatIsNotSaved() {
        hosts.run(
"""
echo base | tee $C/f >$C/mapped; sync $C/*
python3 -c 'import mmap, os, sys, time; m = mmap.mmap(os.open(sys.argv[1], 2), 4); m[0] = 1
open("ready", "w"); time.sleep(300)' $C/mapped & await '[ -e ready ]'
signal STOP node1 node2 node3; echo more >>$C/f; signal STOP metadata1
sync $C/f & waiting=$!; sleep 4
exits 3 $KEELFS umount -f $D/mnt3; says "not saved: .*$N/f"; says $N/mapped
exits 1 wait $waiting; exits 1 grep " $D/mnt3 " /proc/mounts
signal CONT node1 node2 node3 metadata1; remount3; await '[ "$(xargs <$B/f)" = "base more" ]'
""");
    }
}
