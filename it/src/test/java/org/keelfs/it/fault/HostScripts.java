package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * Runs scripts that pause and kill the processes of a cluster. A script starts in an empty local
 * directory. A, B and C are an empty directory as mount1, mount2 and mount3 see it.
 */
final class HostScripts implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(15);
    private static final String APPLICATIONS =
            System.getProperty("keelfs.root") + "/it/src/test/resources/applications";
    private static final String FUNCTIONS =
"""
signal() { local s=$1 p; shift; for p; do kill -$s $(<$D/pid/$p.pid); done; }
finish() { kill -CONT $(cat $D/pid/*.pid) || true; cleanup || true; kill -9 $(jobs -p) || true; }
cleanup() { :; }
set -E; trap 'echo "failed: ${BASH_COMMAND:0:100}" >&2' ERR; trap 'finish 2>/dev/null' EXIT
admin() { $KEELFS "$@" --dir $D; }
await() { local end=$((SECONDS + 90)); until eval "$1"; do
  [ $SECONDS -lt $end ] || { echo "not in time: $1" >&2; return 1; }; sleep 0.1; done; }
is() { [ "$1" = "$2" ] || { echo "expected '$2', got '$1'" >&2; return 1; }; }
exits() { local code=0; "${@:2}" >said 2>&1 || code=$?; [ $code = $1 ] || { cat said >&2; is "$code $(head -c 200 said)" $1; }; }
says() { grep -q -- "$1" said || { cat said >&2; return 1; }; }
            shows() { await "{ admin status || true; } >said 2>&1; grep -q '$1' said" || { cat said >&2; return 1; }; }
            up() { ${KEELFS%/*}/up --dir $D "$@" >>up.log 2>&1 || { tail up.log >&2; return 1; }; }
            end() { local p pids=$(for p in "${@:2}"; do cat $D/pid/$p.pid; echo; done); signal "$@"; for p in $pids; do await "! grep -qs . /proc/$p/cmdline"; done; }
            start() { local kind=${1/node*/storage-node}; $KEELFS ${kind/metadata*/metadata-server} --config $D/conf/$1.yaml >>$D/log/$1.log 2>&1 & disown; }
            rot() { local f=$(find $D/data/$1 -type f ! -path '*index*' -printf '%b %p\\n' | sort -n | sed -n '$s/^[0-9]* //p')
                echo rotten | dd of=$f bs=1 seek=$2 conv=notrunc status=none; }
logged() { cat $D/log/*.log | grep -c -- "$1" || true; }
before=$(logged 'is suspended: '); suspensions() { echo $(($(logged 'is suspended: ') - before)); }
git() { command git -c user.name=a -c user.email=a@example.org -c gc.auto=0 "$@"; }
# unsent '>>FILE' TEXT: writes, and keeps the file open until this shell ends. Each close(2) would begin
# the write-back, also that of a copy of the descriptor, as in `echo >&7`. The mode is that of Perl.
unsent() {
  rm -f written
  perl -e '$shell = getppid; open(F, shift) && syswrite(F, shift) or die $!; open(R, ">written");
    select(undef, undef, undef, 0.5) while getppid == $shell' "$@" &
  await '[ -e written ]'
}
# A program that goes on after `touch go`. It has the directory in $d.
program() {
  rm -f ready go
  perl -MIO::Handle -MFcntl=:flock -e '$| = 1; $d = shift; eval shift; die $@ if $@;
    open(R, ">ready"); select(undef, undef, undef, 0.05) until -e "go";
    eval shift; die $@ if $@' "$@" >printed & program=$!
  await '[ -e ready ]'
}
remount3() {
  local old=$(<$D/pid/mount3.pid)
  kill -9 $(awk '/^PPid/ {print $2}' /proc/$old/status) $old || true; umount -l $D/mnt3 || true
  $KEELFS mount main $D/mnt3 --config $D/conf/mount3.yaml "$@" >>$D/log/mount3.log 2>&1 & disown
  await 'grep -q " $D/mnt3 " /proc/mounts'
}
serve() {
  rm -f uri; $KEELFS block serve "$@" --socket $SOCKET --dir $D >uri 2>>$D/log/serve.log & server=$!
  await '[ -s uri ]'
}
""";

    final Cluster cluster;
    private final Path directory;

    /** The directory of a cluster may be too deep for a socket. */
    private final Path sockets = Files.createTempDirectory("sockets");

    private int count;

    HostScripts(Cluster.Builder cluster, Path directory) throws IOException {
        this.directory = directory;
        this.cluster = cluster.start(directory.resolve("run"));
    }

    /** Short leases, and bytes that stay unsent for as long as a script needs. */
    static Cluster.Builder withShortTerm() {
        return Cluster.builder()
                .termMs(4_000)
                .setting("lease-margin", "1s")
                .setting("renew", "500ms")
                .setting("heartbeat", "500ms")
                .setting("dirty-age", "20s");
    }

    /** Runs a script that can use the functions of {@code applications/jobs.sh}. */
    void runWithJobs(String script) {
        run(". " + APPLICATIONS + "/jobs.sh\n" + script);
    }

    /** Runs {@code applications/each_step.py}, which interrupts applications at each step. */
    void runEachStep(String arguments) {
        runPython("each_step.py " + arguments);
    }

    /** Runs a program of the directory {@code applications}, with its arguments. */
    void runPython(String command) {
        run("python3 -B " + APPLICATIONS + "/" + command);
    }

    /** Runs {@code applications/sqlite_wal.py}, which interrupts a commit at each step. */
    void runSqliteWal(String arguments) {
        run("python3 -B " + APPLICATIONS + "/sqlite_wal.py " + arguments);
    }

    void run(String script) {
        run(script, TIMEOUT);
    }

    void run(String script, Duration timeout) {
        var variables = new HashMap<>(cluster.environment());
        variables.put("D", cluster.directory().toString());
        variables.put("KEELFS", System.getProperty("keelfs.root") + "/scripts/keelfs");
        variables.put("SOCKET", sockets.resolve("s" + ++count).toString());
        variables.put("N", "scene" + count);
        String begin = "A=$D/mnt1/$N B=$D/mnt2/$N C=$D/mnt3/$N; mkdir $N $A; cd $N; sync $A\n";
        // A conflict stops the whole POSIX session, so each script gets one of its own.
        String text = "set -euo pipefail\n" + FUNCTIONS + begin + script;
        Shell.run(directory, variables, List.of("setsid", "-w", "bash", "-c", text), timeout)
                .named(script)
                .orThrow();
    }

    @Override
    public void close() {
        try (cluster) {
            Shell.run(directory, Map.of(), List.of("rm", "-r", sockets.toString()), TIMEOUT)
                    .orThrow();
        }
    }
}
