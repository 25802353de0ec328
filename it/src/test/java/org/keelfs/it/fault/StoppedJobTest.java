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

/**
 * A job (a POSIX session) that has lost a lock or a command in a suspension acts on stale
 * assumptions, so its mount fails all its further changes with EIO.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class StoppedJobTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    /** Checks that the job {@code loser} is stopped in the whole volume, and no other job is. */
    private static final String IS_STOPPED =
"""
job bystander; mkdir $B/else $B/else/dir; echo base | tee $B/else/{file,open} >/dev/null
is_stopped() {
  for change in 'echo x >$A/else/new' 'echo x >>$A/else/file' 'truncate -s 1 $A/else/file' 'chmod 600 $A/else/file' \\
    'mv $A/else/{file,moved}' 'ln $A/else/{file,link}' 'ln -s file $A/else/symlink' 'rm $A/else/file' \\
    'mkdir $A/else/new' 'rmdir $A/else/dir' 'sync $A/else/file' 'sync $A/else' 'mkdir $A/../$N-new' \\
    'timeout 60 mkdir $A/else/new' 'setsid -w mkdir $A/else/new' 'script -qec "sudo mkdir $A/else/new" /dev/null </dev/null'
  do gets_eio loser "$change"; done
  is "$(as loser 'cat $A/else/file; ls $A/else' | xargs)" 'base dir file open'
  as bystander 'echo x >$A/else/other && sync $A/else/other && rm $A/else/other'
}
is_listed() {
  $KEELFS job list $A --json | python3 -c 'import json, sys
[stop] = [stop for stop in json.load(sys.stdin) if str(stop["job"]) == sys.argv[1]]
if stop["uid"] != 0 or not stop["program"] or not stop["reason"]: sys.exit(str(stop))' $(<loser.id)
  exits 0 $KEELFS job list $A; says "$(<loser.id)"
  exits 0 $KEELFS waits $A; grep -w "job $(<loser.id)" said | grep 'is stopped'
}
is_not_listed() { exits 0 $KEELFS job list $A && ! grep -w "$(<$1.id)" said; }
""";

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().nodes(1).replicas(1).mounts(3), directory);
    }

    @Test
    void aLostLockStopsItsJobUntilTheHandleIsClosed() {
        hosts.runWithJobs(
                IS_STOPPED
                        +
"""
job loser; echo first >$B/list; : >$B/lock
as loser 'exec 7<$A/lock 8>>$A/else/open; flock 7 && old=$(<$A/list)'
leave; flock $B/lock sh -ec 'echo first B >$B/new; sync $B/new; mv $B/new $B/list; sync $B'; come_back
gets_eio loser 'echo $old A >$A/new && mv $A/new $A/list'; gets_eio loser 'echo x >&8'
is_stopped; is_listed; is "$(<$C/list)" 'first B'
as loser 'exec 7<&-'; await 'as loser "mkdir $A/again"'; is_not_listed loser
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void aLostCommandStopsItsJobUntilItIsReleasedOrEmpty() {
        hosts.runWithJobs(
                IS_STOPPED
                        +
"""
job loser second third; job_prefix=$(as_user 1500) job user; mkdir -m 777 $A/d; block_queue
as loser 'mkdir $A/d/lock'; as second 'mkdir $A/d/second'; as third 'mkdir $A/d/third'; as user 'mkdir $A/d/user'
leave; touch $B/d; come_back
is_stopped; is_listed; is "$(ls $C/d)" ''
grep "keelfs job release .*$(<loser.id)" $D/log/mount1.log
gets_eio bystander 'sync $A/d' # The first fsync of the directory reports its loss.
as loser '$KEELFS job release $A'; as loser 'mkdir $A/d/lock && sync $A/d'; is_not_listed loser
gets_eio second 'mkdir $A/d/second'
exits 0 $KEELFS job release $A $(<second.id); as second 'mkdir $A/d/second && sync $A/d'
$(as_user 1501) $KEELFS job release $A $(<user.id) && is 'released by another user' refused
gets_eio user 'mkdir $A/d/user'
$(as_user 1500) $KEELFS job release $A $(<user.id); as user 'mkdir $A/d/user'
gets_eio third 'mkdir $A/d/third'; quit third; await 'is_not_listed third'
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void dataThatAnyJobWroteAfterALostChmodIsNotStoredUnderTheOldMode() {
        hosts.runWithJobs(
"""
job one two; for f in own other acl overwritten earlier; do echo old >$A/$f; sync $A/$f; done
as two 'unsent ">>$A/earlier" public'; mkdir $A/d; block_queue
as one 'mkdir $A/d/x; chmod 600 $A/{own,other,overwritten,earlier}; setfacl -m o::- $A/acl; echo secret >>$A/own'
as two 'echo secret >>$A/other; echo secret >>$A/acl; echo new 1<>$A/overwritten'; sleep 0.3
leave; touch $B/d; come_back; forget_losses
is "$(stat -c %a $C/{own,other,acl,overwritten,earlier} | xargs)" '644 644 644 644 644'
is "$(cat $C/{own,other,acl,overwritten,earlier} | tr '\\0' 0 | xargs)" 'old old old old old public'
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void theLossOfAJobThatHasExitedIsReported() {
        hosts.runWithJobs(
"""
forget_losses; mkdir $A/d; block_queue; setsid -w sh -c 'echo A >$A/d/report'
leave; rm -r $B/d; mkdir $B/d; echo B >$B/d/report; sync $B/d/report; come_back
exits 3 $KEELFS sync $A; is "$(cat {$A,$C}/d/report | xargs)" 'B B'
grep "Conflict at /$N/d" $D/log/mount1.log; shows "^conflict: .*/$N/d"
await 'grep -qs A $D/mnt2/lost+found/*/*-report'
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void anEvictionStopsTheJobsThatLoseALockOrACommand() {
        hosts.runWithJobs(
                IS_STOPPED
                        +
"""
job loser holder; : >$B/lock; as holder 'exec 7<$A/lock; flock 7'
mkdir $A/d; block_queue; as loser 'mkdir $A/d/lock'; leave
admin session evict $(admin session list | awk '/mnt1/ { print $1 }')
signal CONT mount1; await 'as bystander "mkdir -p $A/back && sync $A"'
is_stopped; is_listed; gets_eio holder 'mkdir $A/d/held'
as holder 'exec 7<&-'; await 'as holder "mkdir $A/d/held"'; gets_eio bystander 'sync $A/d'
as loser '$KEELFS job release $A'; as loser 'mkdir $A/d/lock && sync $A/d'
""");
    }

    /** The job that took the lock has ended, and init has adopted the daemon. */
    @Test
    @Tag(Tags.FAULTS)
    void aDaemonThatHasInheritedALostLockIsStopped() {
        hosts.runWithJobs(
"""
for forks in 1 2; do
  : >$B/lock$forks
  setsid -w perl -MPOSIX -MFcntl=:flock -e '($d, $n) = @ARGV; open(L, "<$d/lock$n") && flock(L, LOCK_EX) or die $!;
    fork and exit; setsid; $n == 2 and fork and exit;
    for (1 .. 1200) { last if -e "go"; select(undef, undef, undef, 0.05) }
    $result = mkdir("$d/made$n") ? "made" : "$!"; open(R, ">result$n"); print R $result' $A $forks
done
sleep 3; leave; flock $B/lock1 true; flock $B/lock2 true; come_back; touch go
await '[ -s result1 -a -s result2 ]'; is "$(<result1) $(<result2)" 'Input/output error Input/output error'
""");
    }

    /**
     * The kernel writes a page back through the handle that mapped the file last, and may do so
     * after the stop has ended.
     */
    @Test
    @Tag(Tags.FAULTS)
    void theStoresOfAStoppedJobIntoMappedPagesAreNeverWritten() {
        hosts.runWithJobs(
"""
cat >mapper.py <<'PYTHON'
import fcntl, mmap, os, sys, time
path, role = sys.argv[1:]
if role != "bystander":
    lock = open(path + ".lock")
    fcntl.flock(lock, fcntl.LOCK_EX)
pages = mmap.mmap(os.open(path, os.O_RDWR), 0)
open(role, "w").write(str(pages[0]))
for _ in range(1200):
    if os.path.exists(role + ".go"): break
    time.sleep(0.05)
if role != "bystander":
    pages[:4] = b"AAAA"
    if role == "unlocks":
        lock.close()
        time.sleep(1)
    try: pages.flush()
    except OSError as error: sys.exit(error.strerror)
PYTHON
for f in one two; do echo base >$B/$f; : >$B/$f.lock; done; sync $B/*
map() { setsid -w python3 mapper.py $A/$1 $2 2>$2.said & await "[ -s $2 ]"; }
map one holds; map one bystander; map two unlocks
leave
for f in one two; do echo BBBB | flock $B/$f.lock dd of=$B/$f conv=notrunc,fsync status=none; done
come_back; sleep 1; touch holds.go unlocks.go; await '[ -s holds.said -a -s unlocks.said ]'; touch bystander.go
is "$(cat holds.said unlocks.said | sort -u)" 'Input/output error'; is "$(cat $C/{one,two} | xargs)" 'BBBB BBBB'
""");
    }

    /** Otherwise A would put its secret into B's directory, which has other permissions. */
    @Test
    @Tag(Tags.FAULTS)
    void ofTwoHostsThatMakeOneNameInAnEstablishedDirectoryOneGetsEexist() {
        hosts.runWithJobs(
"""
forget_losses; job owner; mkdir $A/d; sync $A/d
block_queue; begin owner 'mkdir -m 700 $A/d/private'; sleep 0.5
leave; mkdir $B/d/private; come_back
exits 1 result owner; says 'File exists'; as owner 'mkdir $A/d/other && sync $A/d'; nothing_is_lost
""");
    }
}
