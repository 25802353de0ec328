package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.Tags;

/** A suspended host keeps its open files, and resumes only when it can store its dirty data. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class ReturningHostTest {
    /** {@code firewall} hides nodes from mount3, which has a network namespace of its own. */
    private static final String FUNCTIONS =
"""
inodes() { { admin status --json || true; } | python3 -c 'import json, sys; print(json.load(sys.stdin)["inodes"])'; }
replace() { for f; do echo new >$B/new; mv $B/new $B/$f; done; sync $B; }
far() { nsenter -n -t $(<$D/pid/mount3.pid) "$@"; }
port() { { admin status || true; } | awk -v n=$1 '$2 == n && $3 ~ /:/ { sub(/.*:/, "", $3); print $3 }'; }
firewall() { for n; do far ip rule add pref 10 dport $(port $n) blackhole; done; }
open_firewall() { while far ip rule del pref 10 2>/dev/null; do :; done; }
cleanup() { open_firewall; }
# Suspends mount3 by reading a file for which it has the write lease.
suspend() { signal STOP mount3; stat $B/$1 >/dev/null; signal CONT mount3; }
""";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private FarNetwork network;
    private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        network = FarNetwork.make();
        var cluster =
                HostScripts.withShortTerm()
                        .setting("recall-stall", "10s")
                        .reachableFrom(network)
                        .nodes(3)
                        .mounts(2);
        hosts = new HostScripts(cluster, directory);
        var _ = hosts.cluster.startFar("mount3", network, "rw");
    }

    @AfterAll
    void stop() {
        try (var _ = network) {
            if (hosts != null) {
                hosts.close();
            }
        }
    }

    private void run(String script) {
        hosts.run(FUNCTIONS + script);
    }

    /** The leases are too old for provisional pins, so the closed file's space is freed at once. */
    @Test
    void filesThatWereOpenForLongSurviveTheirRemoval() {
        run(
"""
ulimit -n 4096; mkdir $B/d; for f in $(seq 1100); do echo old >$B/d/$f; done; echo old >$B/closed
$KEELFS sync $D/mnt2; cat $A/closed; count=$(inodes)
program $A 'open($f[$_], "<$d/d/$_") or die $! for 1..1100' \\
  'sysread($f[$_], $s, 9) && $s eq "old\\n" or die "$_: $!" for 1..1100'
sleep 12; signal STOP mount1; rm $B/d/* $B/closed; $KEELFS sync $D/mnt2; sleep 5
is $(inodes) $((count - 1))
signal CONT mount1; touch go; wait $program
await '[ $(inodes) = $((count - 1101)) ]'
""");
    }

    @Test
    void filesThatWereJustOpenedSurviveTheirReplacement() {
        run(
"""
for f in data lib closed; do seq 100000 >$B/$f; done; sync $B/*; count=$(inodes); stat $A/closed
python3 -c 'import mmap, os, sys, time
data, lib = (open(sys.argv[1] + name, "rb", 0) for name in ("/data", "/lib"))
mapped = mmap.mmap(lib.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ); open("ready", "w")
while not os.path.exists("go"): time.sleep(.1)
sys.exit(not all(f.read().endswith(b"100000\\n") for f in (data, mapped)))' $A & program=$!
await '[ -e ready ]'; signal STOP mount1; replace data lib closed; sleep 5; signal CONT mount1
is $(<$A/data) new; await '[ $(inodes) -le $((count + 2)) ]'
touch go; wait $program
await '[ $(inodes) -le $count ]'
""");
    }

    @Test
    void aHostWithoutNodesStaysSuspended() {
        run(
"""
echo one >$C/log; : >$C/empty; sync $C/*; firewall node1 node2 node3
echo two >>$C/log; suspend log
cat $C/log >seen & reader=$!
sleep 3; timeout 3 ls -l $B; is $(suspensions) 1
await '$KEELFS waits $D/mnt3 >said; grep -q "before it resumes: .*node2 at" said'
await 'grep -q "stays suspended" $D/log/mount3.log'
# A majority is enough.
open_firewall; firewall node1; wait $reader
is "$(cat seen $B/log | xargs)" 'one two one two'

# This file has no chunk yet.
firewall node2 node3; unsent ">>$C/empty" "first "; suspend empty
sleep 3; timeout 3 ls -l $B; open_firewall; is "$(cat $C/empty $B/empty | xargs)" 'first first'
""");
    }

    @Test
    void nodesThatTheServerMissesTooDoNotDelayTheResume() {
        run(
"""
echo one >$C/log; sync $C/log; signal STOP node1 node2; unsent ">>$C/log" two; suspend log
timeout 40 mkdir $C/resumed; signal CONT node1 node2
sync $C/log; is "$(xargs <$B/log)" 'one two'
""");
    }
}
