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

/** What a successful sync, close or flush has covered survives kill -9. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class SavedChangesTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().nodes(1).replicas(1).mounts(3), directory);
    }

    /**
     * The mount namespaces of other tests get a copy of the mount, and only the last umount(2)
     * counts.
     */
    private static final String UMOUNT =
"""
last_umount() {
  local p; for p in $(grep -ls " $D/mnt3 " /proc/[0-9]*/mountinfo | cut -d / -f 3); do
    [ /proc/$p/ns/mnt -ef /proc/self/ns/mnt ] || nsenter -m -t $p umount -cil $D/mnt3 2>/dev/null || true; done
  exec umount -i $D/mnt3
}
""";

    /** Makes changes of each kind that a mount could queue, and compares two trees. */
    private static final String TREES =
"""
fill() (
  mkdir -p $1/{old,d}; cd $1; touch old/{1..9}; rm -r old; flock d/lock true
  for i in $(seq 20); do yes $i | head -c 20000 >d/$i || true; done
  cp -p d/1 d/copy; mv d/2 d/moved; ln d/3 d/linked; ln -s 4 d/symlink; rm d/5; mkdir d/empty; chmod 600 d/6
)
list() { find $1 -printf '%P %y %m %n\\n' | sort; }
same() { diff -r expected $1; diff <(list expected) <(list $1); }
fill expected
""";

    @Test
    void eachKindOfSyncStoresAllChanges() {
        hosts.run(
                UMOUNT
                        + TREES
                        +
"""
remount3; is $(findmnt -no FSTYPE $D/mnt3) fuseblk.keelfs
fill $C/command; $KEELFS sync $C
remount3; fill $C/syncfs; sync -f $C
remount3; fill $C/remount; LIBMOUNT_FORCE_MOUNT2=always mount -i -o remount,ro $D/mnt3
remount3; fill $C/umount; (last_umount)
remount3 -o sync_close; cp expected/d/1 $C/close
remount3; for how in command syncfs remount umount; do same $A/$how; done; cmp expected/d/1 $A/close
""");
    }

    /** The host stays away, so its marks would hide the files. */
    @Test
    void aMountThatHearsNoSyncHasNothingLeftToStore() {
        hosts.run(
                TREES
                        +
"""
remount3 -o syncfs=false; is $(findmnt -no FSTYPE $D/mnt3) fuse.keelfs
{ admin doctor || true; } >said; says "$D/mnt3 .*close mode, and stores each file at close.*syncfs=false"
fill $C/tree; signal STOP mount3; same $A/tree; signal CONT mount3
for last in 'chmod 600 f' 'setfattr -n user.a f' 'mv f g' 'rm f' 'mkfifo g' 'flock g true' ': >f'; do
  remount3 -o syncfs=false; rm -rf $A/new; mkdir $C/new; echo >$C/new/f
  want=$(cd $C/new; eval "$last"; ls -l; getfattr -d ./* 2>&1 || true); remount3
  is "$(cd $A/new; ls -l; getfattr -d ./* 2>&1 || true)" "$want"
done
""");
    }

    @Test
    void aMappingThatOutlivesItsDescriptorIsStoredWithoutSync() {
        hosts.run(
"""
remount3 -o syncfs=false; truncate -s 3M $C/f
python3 - $C/f <<'END'
import ctypes, os, sys
libc = ctypes.CDLL(None); libc.mmap.restype = ctypes.c_void_p
fd = os.open(sys.argv[1], os.O_RDWR)
at = libc.mmap(None, 3 << 20, 3, 1, fd, ctypes.c_long(0))
os.close(fd); ctypes.memset(at, ord('x'), 3 << 20)
END
remount3; is $(tr -cd x <$A/f | wc -c) $((3 << 20))
""");
    }

    @Test
    void aKilledWriterStoresItsFileWithoutSync() {
        hosts.run(
"""
remount3 -o syncfs=false; echo old >$C/f
exits 137 perl -e 'open F, ">", $ARGV[0]; syswrite F, "new"; kill "KILL", $$' $C/f
remount3; is "$(<$A/f)" new
""");
    }

    /** The mapper faults its pages in again as fast as a recall drops them. */
    @Test
    void aBusyMappingDoesNotUndoTheWritesOfAnotherHost() {
        hosts.run(
"""
for mode in on off; do
  remount3 -o syncfs=$mode; rm -f stop ready; truncate -s 4M $C/$mode
  python3 - $C/$mode <<'END' & mapper=$!
import mmap, os, sys
with open(sys.argv[1], 'r+b') as file: pages = mmap.mmap(file.fileno(), 0)
open('ready', 'w').close()
while not os.path.exists('stop'):
    for at in range(0, len(pages), 4096): pages[at] = 1
END
  await '[ -e ready ]'
  for i in {1..12}; do printf W | dd of=$A/$mode bs=1 seek=$((i * 300000 | 1)) conv=notrunc,fsync status=none; sleep 0.2; done
  touch stop; wait $mapper; is $(tr -cd W <$A/$mode | wc -c) 12
done
""");
    }

    @Test
    void onlyAPlainUnmountWaitsThroughAnOutage() {
        hosts.run(
                UMOUNT
                        +
"""
is_waiting() { sleep 3; kill -0 $1; }
remount3; signal STOP node1; echo waited >$C/a; last_umount & umount=$!
sleep 32; is_waiting $umount; signal CONT node1; wait $umount; remount3; is $(<$A/a) waited

signal STOP node1; echo killed >$C/b; last_umount & umount=$!
is_waiting $umount; kill $umount; exits 143 wait $umount; signal CONT node1; is $(<$A/b) killed

remount3; signal STOP node1; echo lazy >$C/c; timeout 10 umount -il $D/mnt3; signal CONT node1; is $(<$A/c) lazy

remount3; signal STOP node1; echo spooled >$C/d; last_umount & umount=$!
is_waiting $umount; signal TERM mount3; wait $umount; remount3; signal CONT node1; await '[ "$(<$A/d)" = spooled ]'

remount3; signal STOP node1; echo command >$C/e; exits 3 $KEELFS umount $D/mnt3; says 'could not save 1 file'
signal CONT node1; remount3; await '[ "$(<$A/e)" = command ]'
""");
    }

    @Test
    void aRemountLeavesALossToBeReported() {
        hosts.run(
"""
remount3; unsent ">$C/f" lost; signal STOP mount3; echo won >$A/f; sync $A/f; signal CONT mount3
LIBMOUNT_FORCE_MOUNT2=always mount -i -o remount,rw $D/mnt3
exits 1 sync -f $C; sync -f $C
""");
    }

    /** With the type fuseblk, it would wait for its own reply to DESTROY. */
    @Test
    void aKilledContainerWithItsOwnMountEnds() {
        hosts.run(
"""
mkdir own; unshare --mount --pid --fork --kill-child --mount-proc \\
  $KEELFS mount main own --config $D/conf/mount3.yaml -o state_dir=$PWD/state >said 2>&1 & container=$!
await 'grep -q "stores each file at close.*in a container" said'
init=$(pgrep -P $container); kill -9 $init; await "[ ! -e /proc/$init ]"
""");
    }

    /** As in a privileged container, for which the kernel has just added a loop device. */
    @Test
    void aMissingDeviceFileDoesNotCostSyncMode() {
        hosts.run(
"""
remount3; end TERM mount3; mkdir own dev; unshare --mount bash -ec 'mount -t tmpfs tmpfs dev
  cp -a /dev/{null,random,urandom,fuse,loop-control,fd} dev; mount --bind dev /dev
  $KEELFS mount main own --config $D/conf/mount3.yaml -o syncfs,state_dir=$PWD/state >said 2>&1 &
  until grep " $PWD/own " /proc/mounts >mounted; do kill -0 $!; sleep 0.1; done; umount -i own; wait $!' || { cat said; false; }
grep fuseblk.keelfs mounted; remount3
""");
    }

    /** Other bytes stay unsent for 20 s. */
    @Test
    void aRewrittenFileIsStoredSoonAfterItsClose() {
        hosts.run(
"""
remount3; echo old >$C/f; sync $C/f
echo new >$C/f; sleep 8; remount3
is "$(<$A/f)" new
""");
    }

    /** A marker of another boot stops nothing. */
    @Test
    void noServerStartsOverLostWrites() {
        hosts.run(
"""
admin block create $N --size 16M; serve $N
qemu-io -f raw $(<uri) -c 'write -P 1 0 4k' -c flush; kill -9 $server; wait $server || true
serve $N
stdbuf -oL qemu-io -f raw -t writeback $(<uri) -c 'write -P 2 0 4k' -c 'sleep 200000' >printed &
await 'grep -q wrote printed'; kill -9 $server; wait $server || true
exits 3 admin block serve $N --socket $SOCKET; says --accept-lost-writes
serve $N --accept-lost-writes; kill $server; wait $server; test ! -e $SOCKET.unflushed
cat /proc/sys/kernel/random/uuid >$SOCKET.unflushed; serve $N; kill $server; wait $server
""");
    }
}
