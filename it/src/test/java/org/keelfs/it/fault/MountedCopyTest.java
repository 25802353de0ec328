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

/** Mounts and commands show the last complete snapshot of a mirror's copy. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class MountedCopyTest {
    /** The volume $N of the cluster $D is mounted on a, and has a mirror in the cluster $E. */
    private static final String PAIR =
"""
export LC_ALL=C
second() { $KEELFS "$@" --dir $E; }
cleanup() { umount -l a b sub; }
attach() { mkdir -p $2; $KEELFS mount $1 $PWD/$2 --dir "${@:3}" >>mount.log 2>&1 & disown; await "mountpoint -q $2"; }
run_mirror() { $KEELFS mirror run $N --dir $D >>mirror.log 2>&1 & mirror=$!; }
has() { await "[ \\"\\$(cat $1 2>/dev/null)\\" = $2 ]"; }
as() { setpriv --reuid $1 --regid $1 --clear-groups "${@:2}"; }
refuses() { exits 1 "$@"; says 'Read-only file system'; }
admin volume create $N --replicas 1; second volume create $N --replicas 1; attach $N a $D
mkdir -m 700 a/d; echo one >a/d/file; chmod 600 a/d/file; chown -R 12:12 a/d; echo one >a/top
second mirror invite $N >token; chmod 600 token
admin mirror add --token-file token --every 1s --rate 8M
""";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts source;
    @AutoClose private Cluster second;

    @BeforeAll
    void start() throws IOException {
        Cluster.Builder site = HostScripts.withShortTerm().nodes(1).replicas(1).mounts(2);
        source = new HostScripts(site, directory);
        second = site.mounts(1).start(directory.resolve("second"));
    }

    private void run(String script) {
        source.run("E=" + second.directory() + "\n" + PAIR + script);
    }

    @Test
    void pathsFollowTheSnapshotsAndOpenFilesStayInTheirs() {
        run(
"""
echo one >a/unread
attach $N b $E; is "$(ls b)" ''
run_mirror; has b/top one; attach $N:/d sub $E
is "$(cat b/d/file sub/file | xargs) $(as 12 cat b/d/file)" 'one one one'
exits 1 as 13 cat b/d/file; says 'Permission denied'
for change in 'touch b/new' 'mkdir b/new' 'rm b/top' 'mv b/top b/new' 'chmod 700 b' 'truncate -s 0 b/top' 'touch sub/new'; do
  refuses $change
done

exec 7<b/top 8<b/unread; [ ! -e b/new ]; root=$(stat -c %i b)
program b 'opendir(D, $d) or die' 'print join(" ", sort readdir(D))'
kill $mirror; wait $mirror || true
for f in top unread new d/file; do echo two >a/$f; done; rm a/unread; chmod 751 a
head -c 24M /dev/urandom >a/z; run_mirror
# The round takes seconds, and none of its changes may show before all do.
await '[ -e b/new ] || ! grep -q one b/top'; cmp a/z b/z
is "$(cat b/top b/d/file | xargs) $(ls b | xargs) $(stat -c '%a %i' b)" "two two d new top z 751 $root"
is "$(cat <&7)" one
touch go; wait $program; is "$(<printed)" '. .. d top unread'
has sub/file two
is "$(second ls / --volume $N | tr -d / | xargs)" 'd new top z'
second get /d/file got --volume $N; is "$(<got)" two
is "$(cat b/.snapshots/*/top | sort -u | xargs)" 'one two'

$KEELFS mount --restart b
for word in three four; do echo $word >a/top; has b/top $word; done
await '! cat <&8 >said 2>&1'; says 'Stale file handle'
""");
    }

    @Test
    void aSwitchTurnsRunningMountsIntoThoseOfACopyAndBack() {
        run(
"""
attach $N b $E; attach $N:/d sub $D; run_mirror; has b/top one
exec 7<a/top 8<>a/d/file; cat a/top sub/file; [ ! -e a/new ]
second mirror promote $N
# The live tree has the inode numbers of no snapshot.
await '(($(stat -c %i a/top) >> 44 && $(stat -c %i sub/file) >> 44 && !($(stat -c %i b/top) >> 44)))'
exits 1 cat <&7; says 'Stale file handle'
refuses bash -c 'echo x >&8'
refuses touch a/new; exec 7<&- 8<&-

$KEELFS umount b; attach $N b $E
for f in top new d/file; do echo two >b/$f; done
for f in a/top a/new a/d/file sub/file; do has $f two; done
""");
    }
}
