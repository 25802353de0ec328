package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** A new process takes over a mount under running applications (docs/design/restart.md). */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 1_000, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class MountTakeoverTest {
    private static final int RESTARTS = Integer.getInteger("keelfs.restarts", 50);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts = new HostScripts(Cluster.builder().mounts(2).setting("dirty-age", "20s"), directory);
    }

    private void run(String script) {
        hosts.run(TakeoverScripts.FUNCTIONS + script);
    }

    @Test
    void applicationsKeepWhatTheyHold() {
        run(
                """
                mkdir $A/cwd $A/many; (cd $A/many; seq 3000 | xargs touch); head -c 8192 /dev/zero >$A/mapped
                python3 - $A <<'END' & holder=$!
                import fcntl, mmap, os, sys, time
                here = os.getcwd()
                os.chdir(sys.argv[1] + "/cwd")
                gone = os.open("gone", os.O_CREAT | os.O_RDWR); os.write(gone, b"kept"); os.unlink("gone")
                locked = os.open("../locked", os.O_CREAT | os.O_RDWR); fcntl.flock(locked, fcntl.LOCK_EX)
                ranged = os.open("../ranged", os.O_CREAT | os.O_RDWR); fcntl.lockf(ranged, fcntl.LOCK_EX, 5, 10)
                log = os.open("../log", os.O_CREAT | os.O_WRONLY | os.O_APPEND); os.write(log, b"one ")
                pages = mmap.mmap(os.open("../mapped", os.O_RDWR), 8192); pages[:3] = b"old"
                listing = os.scandir("../many"); names = [next(listing).name for _ in range(5)]
                open(here + "/ready", "w")
                while not os.path.exists(here + "/go"): time.sleep(0.05)
                if not (os.pread(gone, 9, 0) == b"kept"): sys.exit("wrong")
                os.write(log, b"two"); os.fsync(log); pages[4096:4099] = b"new"; pages.flush()
                if not (sorted(map(int, names + [each.name for each in listing])) == list(range(1, 3001))): sys.exit("wrong")
                open("made", "w")
                END
                await '[ -e ready ]'; flock $B/locked touch far & far=$!; flock $A/locked touch near & near=$!
                restart; restart $D/mnt2; restart; sleep 4
                [ ! -e far ]; [ ! -e near ]
                exits 1 python3 -c "import fcntl; fcntl.lockf(open('$B/ranged', 'w'), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 12)"
                is "$(head -c 3 $B/mapped)" old; mv $B/cwd $B/moved
                touch go; wait $holder; wait $far; wait $near
                is "$(<$B/log) $(tr -d '\\0' <$B/mapped) $(ls $B/moved)" 'one two oldnew made'
                shows 'mnt1 was restarted at'; is $(suspensions) 0
                """);
    }

    @Test
    void aWorkingDirectoryThatIsRemovedAfterARestartGivesEnoent() {
        run(
                """
                mkdir $A/cwd; exec 7<$A/cwd; restart
                python3 - $B/cwd <<'END'
                import os, sys
                os.fchdir(7); os.stat("."); os.rmdir(sys.argv[1])
                for call in os.stat, os.listdir:
                    try: call(".")
                    except FileNotFoundError: pass
                END
                """);
    }

    @Test
    void aBindMountOfASubdirectoryNamesTheRemedy() {
        run(
                """
                mkdir $A/part; mount --bind $A/part m
                exits 1 $KEELFS mount --restart m; says 'name the original mount point'; umount m
                """);
    }

    @Test
    void anIdleHostPausesBriefly() {
        run(
                """
                python3 - $A >longest <<'END' & probe=$!
                import os, sys, time
                longest = 0
                while not os.path.exists("stop"):
                    began = time.monotonic(); os.statvfs(sys.argv[1]); longest = max(longest, time.monotonic() - began)
                    time.sleep(0.01)
                print(round(longest * 1000))
                END
                restart; touch stop; wait $probe; [ $(<longest) -lt 5000 ]
                """);
    }

    @Test
    void manyRestartsUnderLoadCauseNoError() {
        run(
                TakeoverScripts.underLoad(
                        "for i in $(seq %d); do restart $D/mnt$((i %% 5 ? 1 : 2)); cat said >>pauses; check_load; done"
                                .formatted(RESTARTS)));
    }

    @Test
    void aRestartNeedsAWorkingSuccessorButNoStorageNodes() {
        run(
                """
                cp $D/secret/volume.pass pass; chmod 600 pass
                sed "s,^state.dir:.*,state-dir: $PWD/state,; s,^password.file:.*,password-file: $PWD/pass,; /^metrics/d" $D/conf/mount1.yaml >m.yaml
                mount_here main --config m.yaml; old=$(children); exec 7>m/$N/f; flock 7
                echo wrong >pass; exits 1 $KEELFS mount --restart m; says 'was not restarted: .*password'
                cp $D/secret/volume.pass pass; echo 'noexec: true' >>m.yaml
                exits 1 $KEELFS mount --restart m; says 'needs a new mount'; sed -i '$d' m.yaml
                await '[ "$(children)" = $old ]'; exits 1 flock -n $B/f true
                signal STOP node1 node2; echo unsaved >&7; restart m; signal CONT node1 node2
                is "$(<$B/f)" unsaved; exits 1 flock -n $B/f true; exec 7>&-
                $KEELFS umount m; wait $mounter
                """);
    }

    @Test
    void aCrashKeepsUnsyncedDataAndQueuedChanges() {
        run(
                """
                echo synced >$A/read; echo base >$A/log; seq 50000 | tee expected >$A/source; sync $A/*
                signal STOP node1 node2 node3; unsent ">>$A/log" more; mkdir $A/d; gzip <$A/source >$A/d/source.gz
                signal STOP metadata1; timeout 20 mkdir $A/d/one; timeout 20 mv $A/d/{one,two}; crash; signal CONT metadata1 node1 node2 node3
                is "$(<$A/read)" synced; rm $A/source; exits 0 $KEELFS sync $A
                zcat $B/d/source.gz | cmp - expected; is "$(xargs <$B/log) $(ls $B/d | xargs)" 'base more source.gz two'
                shows '^crash: .*mnt1 .*a new process has taken over'
                echo new >$B/read; is "$(<$A/read)" new; restart
                """);
    }

    @Test
    void aHungProcessIsReplaced() {
        run(
                """
                KEELFS_HANG_SECONDS=30 mount_here main --dir $D -o dirty-age=600s; old=$(children)
                unsent ">m/$N/f" one; kill -STOP $old; timeout -s KILL 120 sh -c "echo two >>m/$N/f"
                has_replaced $old; grep -q "process $old does not respond" log; is "$(<$B/f)" onetwo
                # A process that waits for the servers does not hang.
                old=$(children); signal STOP node1 node2 node3
                echo three | dd of=m/$N/f conv=fsync status=none & writer=$!
                sleep 35; signal CONT node1 node2 node3; wait $writer; is $(children) $old
                """);
    }

    @Test
    void aDatabaseKeepsItsUnsyncedCommits() {
        run(
                """
                mount_here main --dir $D; A=$PWD/m/$N
                setsid -w python3 - $A <<'END' & writer=$!
                import os, sqlite3, sys, time
                db = sqlite3.connect(sys.argv[1] + "/db", isolation_level=None)
                db.executescript("pragma journal_mode=wal; create table t(n); insert into t values (1)")
                db.executescript("pragma synchronous=off; insert into t values (2)")
                open("ready", "w"); time.sleep(600)
                END
                await '[ -e ready ]'; kill -9 $(children); stat -f m >/dev/null
                kill $writer; wait $writer || true
                is "$(setsid -w sqlite3 $A/db 'pragma integrity_check; select sum(n) from t' | xargs)" 'ok 3'
                $KEELFS umount m; wait $mounter
                """);
    }

    /** A connection in WAL mode always holds two locks, and has modified its shared memory. */
    @Test
    void idleApplicationsKeepTheirLocksAndMappedPagesAcrossACrash() {
        run(
                """
                mount_here main --dir $D; A=$PWD/m/$N
                setsid -w python3 - $A <<'END' & idle=$!
                import fcntl, os, sqlite3, sys, time
                db = sqlite3.connect(sys.argv[1] + "/db", isolation_level=None)
                db.executescript("pragma journal_mode=wal; create table t(n)")
                lock = open(sys.argv[1] + "/lock", "w"); fcntl.flock(lock, fcntl.LOCK_EX)
                open("created", "w")
                while not os.path.exists("synced"): time.sleep(0.05)
                db.execute("insert into t values (1)"); open("ready", "w")
                while not os.path.exists("go"): time.sleep(0.05)
                db.execute("insert into t values (2)")
                END
                await '[ -e created ]'; flock $B/lock touch far & far=$!; $KEELFS sync $A; touch synced
                await '[ -e ready ]'; sleep 2; for i in 1 2; do kill -9 $(children); stat -f m >/dev/null; sleep 3; done
                [ ! -e far ]; exits 1 flock -n $A/lock true; touch go; wait $idle; wait $far
                is "$(sqlite3 $B/db 'select sum(n) from t')" 3; $KEELFS umount m; wait $mounter
                """);
    }

    @Test
    void theKernelKeepsNothingStaleAcrossACrash() {
        run(
                """
                mkdir $A/d; echo old >$A/d/closed; echo old >$A/d/open; sync $A/d/*; exec 7<$A/d/open
                cat $A/d/* /dev/fd/7 >/dev/null; ls $A/d >/dev/null; crash
                for f in closed open; do touch -r $B/d/$f time; echo new 1<>$B/d/$f; touch -r time $B/d/$f; done; touch $B/d/third
                is "$(cat $A/d/closed - <&7 | xargs) $(ls $A/d | xargs)" 'new new closed open third'
                """);
    }

    /** The append waits for the storage nodes when the process dies, and is resent. */
    @Test
    void aChangeInProgressIsAppliedOnce() {
        run(
                """
                echo base >$A/f; sync $A/f; head -c 1M /dev/urandom >$B/big; sync $B/big; exec 7<$A/big
                signal STOP node1 node2 node3
                setsid -w python3 -c "import os; os.write(os.open('$A/f', os.O_WRONLY | os.O_APPEND | os.O_DSYNC), b'x')" & writer=$!
                cat <&7 >copy & reader=$!
                sleep 2; crash; signal CONT node1 node2 node3
                wait $writer; wait $reader; cmp copy $B/big
                is "$(xargs <$B/f)" 'base x'; exits 0 $KEELFS sync $A
                """);
    }

    @Test
    void aSuccessorNeedsNeitherTheMountNorTheOldDirectoryNorTheConfiguration() {
        run(
                """
                top=$PWD; sed "s,^state.dir:.*,state-dir: $top/state,; /^metrics/d" $D/conf/mount1.yaml >m.yaml; mkdir gone
                (cd m; cd ../gone; PATH=$top/m/bin:$PATH LD_LIBRARY_PATH=$top/m TMPDIR=$top/m exec $KEELFS mount main $top/m --config $top/m.yaml) >log 2>&1 & mounter=$!
                await "grep -q 'is mounted at' log"; rmdir gone; restart m
                echo 'typo: 1' >>m.yaml; kill -9 $(children); timeout -s KILL 50 ls m/$N; $KEELFS umount m; wait $mounter
                """);
    }

    @Test
    void nothingIsLostIfTheMountEndsOrCrashesAgainDuringItsTakeover() {
        run(
                """
                write_and_crash() {
                    signal STOP node1 node2 node3; echo kept >>m/$N/$1
                    old=$(children); kill -9 $old; signal CONT node1 node2 node3; await "has_replaced $old"
                }
                touch $A/{umount,signal,twice}; sync $A
                mount_here main --dir $D; write_and_crash umount; exits 0 $KEELFS umount m; wait $mounter
                mount_here main --dir $D; write_and_crash signal; kill $mounter; wait $mounter
                mount_here main --dir $D; write_and_crash twice; sleep 2; kill -9 $(children); ls m; $KEELFS umount m; wait $mounter
                is "$(cat $B/{umount,signal,twice} | xargs)" 'kept kept kept'
                """);
    }

    @Test
    void aSuccessorThatCannotUnlockTheVolumeLeavesASpool() {
        run(
                """
                own() { cp $D/secret/volume.pass pass; chmod 600 pass; mount_here main --dir $D -o dirty-age=600s,password-file=$PWD/pass,state-dir=$PWD/state; }
                echo base | tee $A/outage >$A/password; sync $A/{outage,password}
                own; unsent ">>m/$N/outage" more; signal STOP metadata1; old=$(children); kill -9 $old
                await "has_replaced $old"; await "grep -qs keelfs-takeover /proc/$(children)/task/*/comm"
                kill $mounter; exits 3 wait $mounter; signal CONT metadata1; grep -q 'is kept for the next mount' log
                own; await '[ "$(xargs <$B/outage)" = "base more" ]'
                unsent ">>m/$N/password" more; rm pass; kill -9 $(children); exits 3 wait $mounter; exits 1 stat -f m; says 'not connected'
                own; await '[ "$(xargs <$B/password)" = "base more" ]'; $KEELFS umount m; wait $mounter
                """);
    }

    @Test
    void aConflictDuringACrashIsReported() {
        run(
                """
                mount_here main --dir $D
                setsid -w python3 - m/$N/mapped <<'END' & mapper=$!
                import mmap, os, sys, time
                file = os.open(sys.argv[1], os.O_CREAT | os.O_RDWR); os.write(file, bytes(4096)); os.fsync(file)
                pages = mmap.mmap(file, 4096); pages[:3] = b"new"; open("ready", "w")
                while not os.path.exists("go"): time.sleep(0.05)
                try: os.fsync(file); sys.exit("no error")
                except OSError as e: sys.exit(e.strerror != "Input/output error")
                END
                await '[ -e ready ]'; kill -STOP $(children); echo other 1<>$B/mapped; kill -9 $(children) # The lease is broken.
                await "grep -q 'mapped pages are dropped' log"; exits 1 cat m/$N/mapped; says 'Input/output error'
                touch go; wait $mapper
                cat m/$N/mapped >said 2>&1 || says 'Input/output error' # The kernel may have failed both calls without asking the mount.
                is "$(head -qn 1 {m/$N,$B}/mapped | xargs)" 'other other'
                $KEELFS umount m; wait $mounter
                """);
    }

    @Test
    void aStateThatCrashesEverySuccessorEndsTheMountAndGoesToLostAndFound() {
        run(
                """
                mount_here main --dir $D -o dirty-age=600s; : >m/$N/hopeless; sync m/$N/hopeless; unsent ">>m/$N/hopeless" kept
                signal STOP metadata1; old=$(children); kill -9 $old
                for i in 1 2 3; do
                    await "has_replaced $old"; old=$(children); await "grep -qs keelfs-takeover /proc/$old/task/*/comm"; kill -9 $old
                done
                signal CONT metadata1; exits 3 wait $mounter; exits 1 stat -f m; says 'not connected'
                mount_here main --dir $D; await 'grep -qs kept $D/mnt2/lost+found/*/*hopeless*'; is "$(<$B/hopeless)" ''
                $KEELFS umount m; wait $mounter; rm -r $D/mnt2/lost+found
                """);
    }

    /** The process that the supervisor forwards the signal to has just released its session. */
    @Test
    void aSignalDuringTheHandOverEndsTheMountCleanly() {
        run(
                """
                mount_here main --dir $D; old=$(children)
                python3 - m/$N/f <<'END' & mapper=$!
                import mmap, os, sys, time
                file = os.open(sys.argv[1], os.O_CREAT | os.O_RDWR); os.write(file, b"old")
                pages = mmap.mmap(file, 3); pages[:3] = b"new"; open("ready", "w"); time.sleep(600)
                END
                await '[ -e ready ]'; $KEELFS mount --restart m >/dev/null 2>&1 &
                until ! read -r _ _ state _ 2>/dev/null </proc/$old/stat || [ $state = Z ]; do sleep 0.005; done
                kill $mounter; wait $mounter; is "$(<$B/f)" new; ! grep -q " $PWD/m " /proc/mounts
                """);
    }

    /** Each supervisor has a mount namespace of its own, as a container does. */
    @Test
    void anotherSupervisorTakesTheMountOver() {
        run(
                """
                cp $D/secret/volume.pass pass; chmod 600 pass; echo wrong >wrong; chmod 600 wrong
                next() { KEELFS_READY_FILE=$PWD/ready.$1 unshare --mount --propagation unchanged $KEELFS mount --take-over --dir $D -o password-file=${2:-pass} main $PWD/m >log.$1 2>&1 & }
                mount_here main --take-over --dir $D; exec 7>m/$N/f; flock 7; echo one >&7
                # An adopter is stopped while it waits for the metadata server.
                old=$(children); for how in TERM KILL; do
                    signal STOP metadata1; next 0 7>&-; new=$!
                    await 'adopter=$(mounter=$new children); grep -qsz ^KEELFS_SUPERVISOR=adopter /proc/$adopter/environ'
                    kill -$how $new; sleep 1; signal CONT metadata1; await "! grep -qs . /proc/$adopter/cmdline"
                    ls m/$N; is $(children) $old
                done
                (until [ -e stop ]; do fio --name=v --directory=m/$N --size=2m --rw=randwrite --verify=crc32c --verify_state_save=0 >fio.log; done) 7>&- & load=$!
                next 0 wrong 7>&-; exits 5 wait $!; [ ! -e ready.0 ]
                for i in 1 2; do
                    next $i 7>&-; new=$!; await "[ -e ready.$i ]"
                    await '[ -z "$(children)" ]'; kill $mounter; wait $mounter; mounter=$new
                done
                touch stop; wait $load; exits 1 flock -n $B/f true; echo two >&7; sync m/$N/f
                restart m; echo three >&7; kill -9 $(children); is "$(xargs <m/$N/f)" 'one two three'
                exec 7>&-; kill $mounter; wait $mounter
                """);
    }

    @Test
    void aMountThatKeepsCrashingEnds() {
        run(
                """
                mount_here main --dir $D; old=
                kill -STOP $(children); ls m >said 2>&1 & waiting=$!
                for i in 1 2 3 4 5; do await "has_replaced $old"; old=$(children); kill -9 $old; done
                if wait $mounter; then exit 1; fi; if wait $waiting; then exit 1; fi
                grep -q 'in a row have crashed' log; mount_here main --dir $D; ls m/$N; $KEELFS umount m; wait $mounter
                """);
    }

    @Test
    void aMountWithoutTheFeatureBehavesAsBefore() {
        run(
                """
                mount_here main --dir $D -o restart=false
                exits 1 $KEELFS mount --restart m; says 'restart=false'
                exits 1 $KEELFS mount --take-over main m --dir $D; says 'restart=false'; ls m
                kill -9 $(children); wait $mounter || true; exits 2 ls m; says 'not connected'; $KEELFS umount m
                exits 4 $KEELFS mount --restart m; exits 2 $KEELFS mount --restart main m
                """);
    }

    @Test
    void aContainerAndAMovedSubdirectoryContinue() {
        run(
                """
                mkdir $A/sub; sync $A; mount_here main:/$N/sub --dir $D; mv $A/sub $A/renamed
                unshare --mount --pid --fork --mount-proc bash -ec "exec 7>m/f; flock 7; echo one >&7
                    if getfattr -n system.keelfs.restart m; then exit 1; fi
                    touch ready; until [ -e go ]; do sleep 0.1; done; echo two >&7; sync m/f" & box=$!
                await '[ -e ready ]'; exits 1 setpriv --reuid 1000 getfattr -n system.keelfs.restart m
                restart m; touch go; wait $box; is "$(xargs <$B/renamed/f)" 'one two'
                kill -9 $(children); is "$(xargs <m/f)" 'one two'
                kill -9 $(children); $KEELFS umount --force m; wait $mounter || true; ! grep -q " $PWD/m " /proc/mounts
                """);
    }
}
