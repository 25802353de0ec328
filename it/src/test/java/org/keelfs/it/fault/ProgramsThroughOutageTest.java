package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/**
 * Real programs go through a pause of their host and through an outage of 5 minutes, with default
 * settings.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class ProgramsThroughOutageTest {
    /**
     * git, PostgreSQL and qemu-io are on the first host. SQLite is on the two others: its lost
     * locks would cost the other programs their unsynced bytes.
     */
    private static final String PROGRAMS =
"""
repeat() { : >$1.done; (until [ -e stop ]; do "${@:2}"; echo >>$1.done; sleep 0.2; done) & loops+=($!); }
progress() { for f in *.done; do await "[ \\$(wc -l <$f) -gt $(($(wc -l <$f) + 1)) ]"; done; }
commit() { head -c 50k /dev/urandom >$A/repo/f; git -C $A/repo add f; git -C $A/repo commit -qm next; }
move() { sqlite3 -bail -cmd '.timeout 900000' $1/db 'begin immediate; insert into t values(1);
  insert into t values(-1); commit' || [ -e conflicts-of-$2 ]; }
ask() { $bin/psql -X -A -t -c "$1"; }
bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
as=(); [ $(id -u) -ne 0 ] || as=(setpriv --reuid nobody --regid nogroup --clear-groups env HOME=/)
export PGHOST=$SOCKET.pg PGUSER=keeper PGDATABASE=postgres PGDATA=$A/pg
chmod 755 .. $D ${SOCKET%/*}; mkdir $PGHOST $PGDATA; [ $(id -u) -ne 0 ] || chown nobody:nogroup $PGHOST $PGDATA
cleanup() { "${as[@]}" $bin/pg_ctl -s -m immediate stop; }
"${as[@]}" $bin/initdb -U keeper -A trust -k >/dev/null
"${as[@]}" $bin/pg_ctl -s -w -l $PGHOST/log -o "-h '' -k $PGHOST -c shared_buffers=16MB" start
$bin/pgbench -q -i 2>/dev/null; git init -q $A/repo; sqlite3 $B/db 'create table t(n)'
admin block create disk --size 16M; serve disk
repeat git commit; repeat second move $B second; repeat third move $C third
repeat pgbench $bin/pgbench -n -t 10 >/dev/null
repeat qemu qemu-io -f raw -t writeback $(<uri) -c 'write -z 0 1M' -c 'write -P 7 0 1M' \\
  -c 'sleep 300' -c flush -c 'read -P 7 0 1M' >/dev/null
progress
""";

    @Test
    void noProgramFailsWithoutAConflict(
            @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
                    Path directory)
            throws IOException {
        try (var hosts = new HostScripts(Cluster.builder().mounts(3), directory)) {
            hosts.run(
                    PROGRAMS
                            +
"""
signal STOP mount1; kill -STOP $server
du -s $B/{repo,pg}; admin block list; sleep 55
signal CONT mount1; kill -CONT $server; progress; is $(suspensions) 2

signal STOP metadata1 node1 node2 node3; sleep 300
signal CONT metadata1 node1 node2 node3; progress; is $(logged 'Conflict at') 0

touch conflicts-of-third; signal STOP mount3; sleep 20; signal CONT mount3; progress
rm conflicts-of-third; progress; touch stop
for loop in ${loops[@]}; do wait $loop; done; kill $server; wait $server
git -C $B/repo fsck --strict; is $(git -C $B/repo rev-list --count HEAD) $(wc -l <git.done)
is "$(sqlite3 $A/db 'pragma integrity_check; select sum(n) from t' | xargs)" 'ok 0'
is $(ask 'select count(*) / 10 from pgbench_history') $(wc -l <pgbench.done)
"${as[@]}" $bin/pg_ctl -s -w -m fast stop; "${as[@]}" $bin/pg_checksums -c -D $B/pg
exits 1 grep 'PANIC\\|ERROR' $PGHOST/log
""");
        }
    }
}
