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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/**
 * A host is suspended while the other hosts do things that do not conflict with its unsent changes.
 * After its return it sees no error and has lost nothing.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class HarmlessAbsenceTest {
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
    void aReleasedLockThatNobodyWantsCostsNothing() {
        hosts.runWithJobs(
"""
forget_losses; job user cron; mkdir $A/repo source; : >$A/cron.lock
git -C $A/repo init -q; seq 100 >$A/repo/a; git -C $A/repo add a; git -C $A/repo commit -qm one
for i in $(seq 20); do head -c 20000 /dev/urandom >source/$i; done; sync $(find $A)
flock $A/cron.lock true; flock $B/cron.lock true
as user 'seq 200 >$A/repo/a; git -C $A/repo -c user.name=a -c user.email=a@b commit -qam two && cp -r source $A/photos'
as cron 'flock $A/cron.lock true'; sleep 0.4
leave; du -s $B; come_back
diff -r source $B/photos; git -C $B/repo fsck --strict
is "$(git -C $B/repo log --format=%s | xargs)" 'two one'
as user 'echo more >$A/more && sync $A/more'; nothing_is_lost
""");
    }

    /** link(2) changes the inodes of A's files, but not their contents. */
    @Test
    void hardLinksToUnsentFilesCostNothing() {
        hosts.runWithJobs(
"""
forget_losses; job user; mkdir source $A/photos; sync $A/photos
for i in $(seq 10); do head -c 15000 /dev/urandom | base64 -w0 >source/$i; done
as user 'for i in $(seq 10); do unsent ">$A/photos/$i" $(<source/$i); done'
leave; cp -al $B/photos $B/links; is $(cat $B/links/* | wc -c) 0; come_back
for copy in photos links; do diff -r source $B/$copy; done
as user 'echo more >$A/more && sync $A/more'; nothing_is_lost
""");
    }

    @Test
    void refusedCallsInADirectoryUnderConstructionCostNothing() {
        hosts.runWithJobs(
"""
forget_losses; job user; mkdir source
for i in $(seq 20); do head -c 20000 /dev/urandom >source/$i; done
as user 'cp -r source $A/photos && sync $A'; leave
for call in "cp -al $B/photos $B/links" "cat $B/photos/1" "mv $B/photos/2 $B" "mkdir $B/photos/new"; do
  exits 1 $call; says 'Device or resource busy'
done
come_back; diff -r source $B/photos
as user 'echo more >$A/more && sync $A/more'; nothing_is_lost
""");
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "restart_server"})
    void sharedLocksOnBothHostsCostNothing(String meanwhile) {
        hosts.runWithJobs(
"""
forget_losses; job reader other; echo base >$A/lock; sync $A/lock
as reader 'exec 7<$A/lock; flock -s 7 && unsent ">$A/result" "unsent "'
leave; du -s $B; %s
as other 'exec 7<$B/lock; flock -s 7'; come_back
as reader 'echo more >>$A/result && sync $A/result'; is "$(xargs <$B/result)" 'unsent more'
as other 'exec 7<&-'; exits 1 flock -n $C/lock true; nothing_is_lost
"""
                        .formatted(meanwhile));
    }

    @Test
    void anIdleSqliteConnectionCostsNothing() {
        hosts.runWithJobs(
"""
forget_losses; sqlite3 $B/db 'CREATE TABLE t (host)'; mkfifo statements
setsid sqlite3 -bail $A/db <statements >printed 2>&1 & connection=$!; exec 5>statements
echo "PRAGMA synchronous=EXTRA; INSERT INTO t VALUES ('A'); SELECT 'committed';" >&5
await 'grep -q committed printed'
leave; sqlite3 $B/db '.timeout 60000' "INSERT INTO t VALUES ('B')"; come_back
echo "INSERT INTO t VALUES ('A');" >&5; exec 5>&-; wait $connection || { cat printed >&2; false; }
is "$(sqlite3 $C/db 'PRAGMA integrity_check' 'SELECT host FROM t' | xargs)" 'ok A B A'; nothing_is_lost
""");
    }

    /** C waits for the lock, so A has to release it at the server. C reads none of the files. */
    @Test
    void theNextHolderOfAReleasedLockSeesTheUnsyncedWrites() {
        hosts.runWithJobs(
"""
forget_losses; job writer waiter; echo base >$A/data; : >$A/lock; sync $A/*
as writer 'exec 7<$A/lock; flock 7'; begin waiter 'flock $C/lock true'
await '$KEELFS waits $C | grep -q flock'
as writer 'unsent ">>$A/data" "more " && unsent ">$A/new" new && flock -u 7'; result waiter
as writer 'unsent ">$A/later" later'
leave; seen=$(flock $B/lock cat $B/data $B/new | xargs); du -s $B; come_back
is "$seen" 'base more new'; as writer 'sync $A/data $A/later'; nothing_is_lost
""");
    }
}
