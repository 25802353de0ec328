package org.keelfs.it.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** Snapshots are taken while two hosts count in turn, beside sqlite and PostgreSQL. */
@Tag(Tags.WORKLOADS)
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class SnapshotProgramsTest {
    private static final Duration SHELL = Duration.ofSeconds(200);
    private static final int SNAPSHOTS = 5;

    /** Each program has a local file with a byte for each commit that it was told of. */
    private static final List<String> PROGRAMS = List.of("count", "delete", "wal", "pgbench");

    /** PostgreSQL refuses to run as root. Its small log makes checkpoints frequent. */
    private static final String FUNCTIONS =
            """
      trap 'echo "failed: $BASH_COMMAND" >&2' ERR
      bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
      as=(); [ $(id -u) -ne 0 ] || as=(setpriv --reuid nobody --regid nogroup --clear-groups env HOME=/)
      own() { [ $(id -u) -ne 0 ] || chown -R nobody:nogroup "$@"; }
      export PGHOST=$LOCAL/socket PGUSER=keeper PGDATABASE=postgres
      start() {
          export PGDATA=$1
          trap '"${as[@]}" $bin/pg_ctl -s -m immediate stop >/dev/null 2>&1 || true' EXIT
          "${as[@]}" $bin/pg_ctl -s -w -t 120 -l $PGHOST/log -o "-c listen_addresses= -c unix_socket_directories=$PGHOST \\
              -c shared_buffers=4MB -c min_wal_size=2MB -c max_wal_size=2MB -c fsync=$2" start || { tail $PGHOST/log >&2; exit 1; }
      }
      stop() { "${as[@]}" $bin/pg_ctl -s -w -m fast stop; }
      """;

    /** The templates are not needed, and would be two thirds of all files. */
    private static final String PREPARE =
            """
      chmod 755 $LOCAL $LOCAL/run; mkdir $LOCAL/{socket,first,told}; own $LOCAL/{socket,first}
      "${as[@]}" $bin/initdb -N -U keeper -A trust -k --wal-segsize=1 $LOCAL/first >/dev/null
      start $LOCAL/first off; $bin/pgbench -q -i -s 1 >/dev/null 2>&1
      $bin/psql -X -q -c 'create extension amcheck' -c 'update pg_database set datistemplate = false' -c 'drop database template0' -c 'drop database template1'
      stop; cp -a $LOCAL/first pg; sync -f .
      for mode in delete wal; do
          sqlite3 $mode.db "pragma journal_mode = $mode; create table transfer(bytes); create table account(id integer primary key, money);
              insert into account select value, 100 from generate_series(0, 9)" >/dev/null
      done
      touch odd even both $LOCAL/told/{count,delete,wal,pgbench}
      """;

    /** A host keeps the lease of its own file, so only the snapshot orders these two files. */
    private static final String COUNT =
            """
      python3 -c '
      import os
      env = os.environ
      def append(path): return os.open(path, os.O_WRONLY | os.O_APPEND)
      hosts = [[append(mount + "/" + name) for name in (own, "both")] for mount, own in ((".", "even"), (env["OTHER"], "odd"))]
      told = append(env["LOCAL"] + "/told/count")
      n = 0
      while not os.path.exists(env["LOCAL"] + "/stop"):
          n += 1
          for file in hosts[n % 2]:
              os.write(file, b"%07d\\n" % n); os.fsync(file)
          os.write(told, b"\\n")
      '""";

    /**
     * Both hosts use the database with a rollback journal. WAL needs shared memory, so one host.
     */
    private static final String SQLITE =
            """
      until [ -e $LOCAL/stop ]; do
          for file in delete.db $OTHER/wal.db $OTHER/delete.db; do
              sqlite3 -bail -cmd '.timeout 90000' $file "begin; update account set money = money - 1 where id = $((RANDOM % 10));
                  insert into transfer values(randomblob(3000)); update account set money = money + 1 where id = $((RANDOM % 10)); commit"
              echo >>$LOCAL/told/$(basename $file .db)
          done
      done
      """;

    private static final String PGBENCH =
            """
      start $PWD/pg on
      until [ -e $LOCAL/stop ]; do $bin/pgbench -n -c 2 -t 10 | grep -c 'processed: 20/20'; printf %20s >>$LOCAL/told/pgbench; done
      stop; ! grep -E 'PANIC|could not (open|read|write|fsync)' $PGHOST/log >&2
      """;

    /**
     * Prints the commits of the counters and of sqlite. Zeros are a write that no fsync had
     * covered.
     */
    private static final String CHECK_FILES =
            """
      copy=$(mktemp -d -p $LOCAL); cp $OLD/{odd,even,both,*.db*} $copy; cd $copy
      cat odd even | tr -d '\\0' | sort >own; tr -d '\\0' <both >shared; count=$(wc -l <shared)
      seq -f %07.0f $count | cmp - shared; seq -f %07.0f $(wc -l <own) | cmp - own
      [[ $(($(wc -l <own) - count)) == [01] ]]; echo $count
      for mode in delete wal; do
          [ "$(sqlite3 $mode.db 'pragma integrity_check; select sum(money) from account' | xargs)" = 'ok 1000' ]
          sqlite3 $mode.db 'select count(*) from transfer'
      done
      """;

    /** Recovers a copy, and prints its commits. */
    private static final String CHECK_POSTGRESQL =
            """
      rm -rf $LOCAL/copy; cp -a $OLD/pg $LOCAL/copy; rm $LOCAL/copy/postmaster.pid; start $LOCAL/copy off
      ask() { $bin/psql -X -A -t -c "$1"; }
      [ $(ask 'select sum(abalance) = (select sum(delta) from pgbench_history), sum(abalance) = (select sum(tbalance) from pgbench_tellers),
          sum(abalance) = (select sum(bbalance) from pgbench_branches) from pgbench_accounts') = 't|t|t' ]
      [ $(ask 'select count(bt_index_check(indexrelid, true)) from pg_index where indrelid::regclass::text like $$pgbench%$$') = 3 ]
      ask 'select count(*) from pgbench_history'; stop; "${as[@]}" $bin/pg_checksums -c >/dev/null
      """;

    /**
     * @param before the commits of each program that the snapshot must have
     * @param after those when the snapshot was made. One round more may have been under way
     */
    private record Taken(SnapshotValue snapshot, List<Long> before, List<Long> after) {}

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Cluster cluster;

    @BeforeEach
    void start() {
        cluster =
                Cluster.builder()
                        .mounts(2)
                        .setting("heartbeat", "500ms")
                        .start(directory.resolve("run"));
        cluster.environment()
                .putAll(
                        Map.of(
                                "LOCAL",
                                directory.toString(),
                                "OTHER",
                                cluster.mount(2).toString(),
                                "LC_ALL",
                                "C.UTF-8"));
    }

    private String sh(String script) {
        return cluster.shell(FUNCTIONS + script, SHELL).orThrow();
    }

    @Test
    void noSnapshotHasAGapOrABadDatabaseAndAllSpaceComesBack() throws Exception {
        sh(PREPARE);
        try (var host = new SnapshotHost(cluster, "snapshots")) {
            List<Taken> kept = takeBesidePrograms(host);
            sh("rm -r *; sync .");
            SnapshotHost.assertNoDamage(cluster);
            // The other adapter, with empty caches.
            cluster.stop("mount2");
            cluster.environment().put(ConfigFile.environmentName("adapter"), "jnr");
            cluster.up();
            for (Taken each : kept) {
                String name = "/.snapshots/" + each.snapshot.getName() + "\n";
                assertCommits(
                        each,
                        sh("OLD=$OTHER" + name + CHECK_FILES)
                                + sh("OLD=$PWD" + name + CHECK_POSTGRESQL));
            }
            assertEquals(
                    "s1 s3 s5\nRead-only file system\n",
                    sh(
                            "cd $OTHER; ls -A; echo $(ls .snapshots); rm .snapshots/s1/odd 2>&1 | grep -o 'Read-only.*' || true"));
            assertTrue(cluster.servers().status().getChunks() > 0);
            host.deleteAll();
        }
        Cluster.await(
                SHELL,
                "empty nodes",
                () -> {
                    StatusReply status = cluster.servers().status();
                    return status.getChunks() + status.getGarbageChunks() == 0
                            && status.getNodesList().stream()
                                    .allMatch(node -> node.getChunks() == 0);
                });
        cluster.admin("fsck").orThrow();
    }

    /**
     * Each snapshot is read at once. Each second one is deleted, so its rows move beside the
     * programs.
     */
    private List<Taken> takeBesidePrograms(SnapshotHost host) throws Exception {
        List<Taken> kept = new ArrayList<>();
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var programs =
                    Stream.of(COUNT, SQLITE, PGBENCH)
                            .map(script -> threads.submit(() -> sh(script)))
                            .toList();
            try {
                for (int i = 1; i <= SNAPSHOTS; i++) {
                    awaitCommits(programs);
                    List<Long> before = told();
                    var taken = new Taken(host.create("s" + i), before, told());
                    awaitCommits(programs);
                    assertCommits(taken, sh("OLD=$OTHER/.snapshots/s" + i + "\n" + CHECK_FILES));
                    if (i % 2 == 0) {
                        host.delete(taken.snapshot);
                    } else {
                        kept.add(taken);
                    }
                }
            } finally {
                Files.createFile(directory.resolve("stop"));
            }
            for (Future<String> program : programs) {
                program.get();
            }
        }
        return kept;
    }

    private static void assertCommits(Taken taken, String counts) {
        List<Long> found = counts.lines().map(Long::valueOf).toList();
        for (int i = 0; i < found.size(); i++) {
            long underWay = PROGRAMS.get(i).equals("pgbench") ? 20 : 1;
            assertTrue(
                    found.get(i) >= taken.before.get(i)
                            && found.get(i) <= taken.after.get(i) + underWay,
                    PROGRAMS + " have " + found + " in " + taken);
        }
    }

    /** Waits until each program has committed again. Throws if one has failed. */
    private void awaitCommits(List<Future<String>> programs) throws Exception {
        List<Long> before = told();
        Cluster.await(
                SHELL,
                "commits",
                () -> {
                    List<Long> now = told();
                    return programs.stream().anyMatch(Future::isDone)
                            || IntStream.range(0, now.size())
                                    .allMatch(i -> now.get(i) > before.get(i) + 1);
                });
        for (Future<String> program : programs) {
            if (program.isDone()) {
                throw new AssertionError("a program has ended: " + program.get());
            }
        }
    }

    private List<Long> told() {
        return PROGRAMS.stream()
                .map(name -> directory.resolve("told").resolve(name).toFile().length())
                .toList();
    }
}
