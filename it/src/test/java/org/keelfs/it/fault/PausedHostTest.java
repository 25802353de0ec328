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

/** A host stands still for longer than its leases last (docs/design/suspension.md). */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class PausedHostTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().nodes(1).replicas(1).mounts(3), directory);
    }

    @Test
    void readersOnAnotherHostCostNothing() {
        hosts.run(
"""
mkdir $A/repo source; git -C $A/repo init -q; seq 100 >$A/repo/a
git -C $A/repo add a; git -C $A/repo commit -qm one; sync $(find $A)
for i in $(seq 20); do head -c 20000 /dev/urandom >source/$i; done; cp -r source photos
seq 200 >$A/repo/a; git -C $A/repo commit -qam two; mv photos $A/; sync $A
signal STOP mount1; du -s $B; exits 1 cp -r $B copy; says "photos/1.*busy"
# The server first compares the chunks that the silent mount could write.
await 'exits 0 admin status'; says 'mnt1 is suspended'
signal CONT mount1
for m in $A $B; do diff -r source $m/photos; git -C $m/repo fsck --strict; done
is "$(git -C $B/repo status -s; git -C $B/repo log --format=%s | xargs)" 'two one'
is $(logged "Conflict at /$N/") 0
""");
    }

    @Test
    void onlyTheFileThatAnotherHostHasChangedIsLost() {
        hosts.run(
"""
for f in both mine; do echo base >$A/$f; sync $A/$f; done
program $A 'for (qw(both mine)) { open($f{$_}, "+<$d/$_"); syswrite($f{$_}, "late") }' \\
  'print $f{$_}->sync ? "saved " : "$! " for qw(both mine)'
signal STOP mount1
is $(<$B/mine) base; printf B | dd of=$B/both conv=notrunc status=none
touch go; signal CONT mount1; wait $program
is "$(<printed)" 'Input/output error saved '
is "$(cat {$A,$B}/{both,mine} | xargs)" 'Base late Base late'
await 'grep -qs late $D/mnt2/lost+found/*/*-both'
await 'exits 0 admin status && grep -q "^conflict: .*/$N/both" said'
await '[ $(logged "conflict: .*/$N/both") -gt 0 ]'
""");
    }

    /** A new owner of the file would trim them. */
    @Test
    void storedBytesBehindTheSizeOfTheServerStay() {
        hosts.run(
"""
head -c 40M /dev/urandom >source; : >$A/f; sync $A/f
program $A 'open(S, "<source"); open(F, "+<$d/f"); syswrite(F, $_) while sysread(S, $_, 1 << 20)' \\
  'syswrite(F, "end") && F->sync or die $!'
signal STOP mount1; cat $B/f >/dev/null; touch go; signal CONT mount1; wait $program
printf end >>source; cmp source $B/f
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void aProgramThatHasLostItsLockWritesNoMore() {
        hosts.run(
"""
echo base >$A/data; : >$A/lock; sync $A/*
program $A 'open(L, "+<$d/lock"); flock(L, LOCK_EX); open(F, "+<$d/data")' \\
  'print syswrite(F, "late") // $!; system("echo child >$d/data") or die'
signal STOP mount1; flock $B/lock sh -c "echo next >$B/data"
touch go; signal CONT mount1; wait $program
is "$(<printed) $(<$B/data)" 'Input/output error next'; echo again >$A/data
""");
    }

    /** The script relies on the new names, so it must not remove or overwrite the old ones. */
    @Test
    @Tag(Tags.FAULTS)
    void aDroppedRenameCostsNoSyncedFile() {
        hosts.run(
"""
for f in mail conf; do echo synced >$A/$f; done; sync $A/*; mkdir $A/d; mv $A/{mail,conf} $A/d
signal STOP metadata1; : >$A/d/sent; sleep 0.3
perl -e 'chdir shift; link("mail", "read") && rename("conf", "old") or die $!' $A/d
signal STOP mount1; signal CONT metadata1; rm $B/d/sent; signal CONT mount1
exits 1 rm $A/d/mail; says 'Input/output error'; exits 1 cp /dev/null $A/d/conf
is "$(cat $B/d/{mail,conf} | xargs)" 'synced synced'
$KEELFS job release $A; rm $A/d/mail
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void aSleepingHostBlocksNoRestore() {
        hosts.run(
"""
echo old >$B/f; admin snapshot create $N; echo new >$B/f; unsent ">>$A/f" late
signal STOP mount1; admin restore $B --from $N; signal CONT mount1
exits 1 cat $A/f; says 'Input/output error'; is "$(cat $A/f $B/f | xargs)" 'old old'
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void aLockFromBeforeAChangeDoesNotCostIt() {
        hosts.run(
"""
echo old >$A/f; cat $A/f; sync $A/f; for m in $A $B $A; do flock $m/lock true; done; sleep 1
program $A 'open(F, ">$d/f"); syswrite(F, "new")' 'F->sync or die $!'
sleep 0.3; signal STOP mount1; du -s $B; touch go; signal CONT mount1; wait $program
is $(<$B/f) new
""");
    }

    @Test
    void aLockThatNobodyHasTakenStays() {
        hosts.run(
"""
echo base >$A/db; sync $A/db
program $A 'open(F, "+<$d/db"); flock(F, LOCK_EX); syswrite(F, "late")' \\
  'syswrite(F, "r") && F->sync or die $!; print "saved"; sleep 300'
signal STOP mount1; is $(<$B/db) base; signal CONT mount1
touch go; await '[ -s printed ]'
exits 1 flock -n $B/db true; is $(<$B/db) later
""");
    }

    /** The lock guards another file, which its next holder only reads. */
    @Test
    void noLateWriteLandsUnderALostLock() {
        hosts.run(
"""
for release in '' 'close(L)'; do
  rm -f $A/lock; echo base >$A/data; : >$A/lock; sync $A/*
  program $A 'open(L, "+<$d/lock"); flock(L, LOCK_EX);
    open(F, "+<$d/data"); syswrite(F, "late"); '"$release" 'print F->sync ? "saved" : $!'
  signal STOP mount1; is $(flock $B/lock cat $B/data) base
  touch go; signal CONT mount1; wait $program
  is "$(<printed)" 'Input/output error'; is "$(cat {$A,$B}/data | xargs)" 'base base'
done
""");
    }

    /** One batch is on its way at a time, so the paused server keeps the others in the queue. */
    @Test
    void queuedNamesArriveUpToTheFirstConflict() {
        hosts.run(
"""
mkdir $A/{d,e}; : >$A/e/unrelated; sync $A
signal STOP metadata1
: >$A/d/sent; sleep 0.3
echo A >$A/d/before; echo A >$A/e/conflict; echo A >$A/d/after
signal STOP mount1; signal CONT metadata1
exits 1 test -e $B/d/before; rm $B/e/unrelated
signal CONT mount1; exits 3 $KEELFS sync $A
for m in $A $B; do
  is "$(ls $m/d | xargs) / $(ls $m/e)" 'before sent / '
  is $(<$m/d/before) A
done
for f in conflict after; do await "grep -qs A $D/mnt2/lost+found/*/*-$f"; done
exits 1 touch $A/d/after; $KEELFS job release $A
echo again >$A/d/after; is $(<$B/d/after) again
admin fsck
""");
    }

    /** The snapshot may have unsynced bytes from before it, but no later ones. */
    @Test
    void aSleepingHostBlocksNoSnapshot() {
        hosts.run(
"""
echo base >$A/f; sync $A/f; printf late | dd of=$A/f conv=notrunc status=none
signal STOP mount1
exits 0 admin snapshot create $N; says mnt1
signal CONT mount1; printf L | dd of=$A/f conv=notrunc,fsync status=none
is $(<$B/f) Late; grep -Ex 'base|late' $D/mnt2/.snapshots/$N/$N/f
""");
    }

    /** The server restarts meanwhile, so only its rows know the conflict. */
    @Test
    @Tag(Tags.FAULTS)
    void ofTwoPausedWritersTheLaterOneWins() {
        hosts.run(
"""
echo base >$A/f; touch $A/{a,b}; sync $A/f
unsent "+<$A/f" AAAA; unsent ">$A/a" "A "; signal STOP mount1
printf BB | dd of=$B/f conv=notrunc,fsync status=none
unsent "+<$B/f" b; unsent ">$B/b" B; signal STOP mount2
is $(<$C/f) BBse; du -s $C
signal KILL metadata1; $KEELFS metadata-server --config $D/conf/metadata1.yaml \\
  >>$D/log/metadata1.log 2>&1 & disown
echo C >$C/c; sync $C/c
signal CONT mount1 mount2
exits 1 sync $A/f; sync $B/f $A/a $B/b
for m in $A $B $C; do is "$(cat $m/{f,a,b} | xargs)" 'bBse A B'; done
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void aGuestKeepsItsDisk() {
        hosts.run(
"""
admin block create $N --size 16M; serve $N; mkfifo commands
stdbuf -oL qemu-io -f raw -t writeback $(<uri) <commands >printed 2>&1 & guest=$!
exec 5>commands; echo 'write -P 7 0 64k' >&5; await 'grep -q wrote printed'
kill -STOP $server; admin block list; admin snapshot create $N; kill -CONT $server
is $(suspensions) 1
printf '%s\\n' 'write -P 7 64k 64k' flush 'read -P 7 0 128k' >&5; exec 5>&-
wait $guest; kill $server; wait $server
""");
    }

    @Test
    @Tag(Tags.FAULTS)
    void anAdministratorEvictsAHostThatIsSilent() {
        hosts.run(
"""
echo base >$A/evicted; sync $A/evicted; admin snapshot create $N; unsent ">>$A/evicted" late
signal STOP mount1
admin session evict $(admin session list | awk '/mnt1/ { print $1 }')
admin session list >sessions; exits 1 grep mnt1 sessions; admin restore $B --from $N
signal CONT mount1; await 'grep -qs late $D/mnt2/lost+found/*/*-evicted'
exits 1 cat $A/evicted; says 'Input/output error'; is $(<$A/evicted) base
""");
    }
}
