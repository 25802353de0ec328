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

/** Each option of mount(8) and /etc/fstab either takes effect or is refused. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class MountOptionsTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().nodes(1).replicas(1).mounts(3), directory);
    }

    private void runWithHelper(String script) {
        hosts.run(
"""
unshare --mount --pid --fork --kill-child --mount-proc \\
  bash ${KEELFS%%/*}/../it/src/test/resources/fstab/host.sh "$(cat <<'SCRIPT'
%sSCRIPT
)"
"""
                        .formatted(script));
    }

    @Test
    void theFlagsOfMountAreObeyed() {
        runWithHelper(
"""
fstab _netdev,nofail,comment=x,x-systemd.automount
mount --fake --all; is_unmounted
refused nsenter mount --namespace $$ $M; is_unmounted
fstab colour=red
refused "unknown mount option 'colour'" mount --fake $M
mount -s -o noexec $M; has noexec
mount -s -o remount,ro $M; has ro
umount $M
""");
    }

    @Test
    void theFlagsOfTheConfigurationFileHold() {
        runWithHelper(
"""
printf 'ro: true\\nnosuid: true\\n' >>client.yaml; fstab defaults
mount $M; has ro nosuid
refused 'read-only' mount -o remount,rw $M; has ro
mount -o remount,ro,noexec $M; has ro nosuid noexec
umount $M
""");
    }

    @Test
    void aRemountChangesAnOptionOrIsRefused() {
        runWithHelper(
"""
fstab _netdev,noatime,noexec,sync,dirsync,dirty_age=5s
mount -o kill-on-lost-lock $M
mount -o remount $M; has rw noatime noexec sync
for each in sync_close dirty_age=6s nodiratime atime async; do
  refused 'needs a new mount' mount -o remount,ro,$each $M
done
has rw
mount -o remount,exec,nosymfollow $M; has nosymfollow; lacks noexec
: >/etc/fstab
mount -o remount,ro $M; has ro noatime sync nosymfollow
mount -o remount,rw $M; touch $M/$N/f
umount $M
""");
    }

    @Test
    void aRemountLeavesASnapshotWithoutPrivileges() {
        runWithHelper(
"""
$KEELFS snapshot create kept --dir $D; fstab snapshot=kept
mount $M
refused 'a snapshot is read-only' mount -o remount,rw $M
mount -o remount,ro,suid,dev,noexec $M; has ro nosuid nodev noexec
umount $M
""");
    }

    @Test
    void theGenericOptionsWork() {
        runWithHelper(
"""
fstab user,users,lazytime,strictatime,nosymfollow,iversion,silent,noauto,nofail,comment=x,x-a,_netdev
mount $M; has nosuid nodev noexec nosymfollow; lacks relatime
f=$M/$N/f; echo text >$f; ln -s f $f.link
refused 'Too many levels' cat $f.link
cat $f; first=$(stat -c %x $f); sleep 0.1; cat $f; [[ $(stat -c %x $f) > $first ]]
umount $M
""");
    }

    @Test
    void aUserMountsALineWithTheOptionUser() {
        runWithHelper(
"""
echo alice:x:4242:4242::/run/alice:/bin/bash >>/etc/passwd
M=/run/alice/m; install -d -o 4242 /run/alice $M; fstab noauto,user
alice() { setpriv --reuid 4242 --regid 4242 --clear-groups env -C / -u XDG_CONFIG_HOME HOME=/run/alice TMPDIR=/run "$@"; }
echo her-password | alice keelfs login "$($KEELFS user add alice --volume main --dir $D)" --password-file -
alice mount $M; has user_id=4242 noexec
alice test -d $M/$N
alice umount $M; is_unmounted
""");
    }

    /** The file is still open when the mount and its supervisor are killed. */
    @Test
    void withSyncEachChangeIsStoredWhenItsCallReturns() {
        hosts.run(
"""
cat >change.py <<'END'
import os, sys, time
os.chdir(sys.argv[1])
def new(name, flags=0): return os.open(name, os.O_RDWR | os.O_CREAT | flags)
os.write(new('written'), b'abc')
os.write(new('appended', os.O_APPEND), b'abc')
os.ftruncate(new('grown'), 5)
os.posix_fallocate(new('allocated'), 0, 7)
os.copy_file_range(new('written'), new('copied'), 3)
os.fchmod(new('private'), 0o600)
os.setxattr(new('private'), 'user.a', b'b')
print(flush=True); time.sleep(300)
END
remount3 -o sync,sync_close=false,syncfs=false
python3 change.py $C >changed & await '[ -s changed ]'; remount3; cd $A
is "$(cat written appended copied)" abcabcabc
is "$(stat -c %s grown allocated | xargs)" '5 7'
is "$(stat -c %a private) $(getfattr --only-values -n user.a private)" '600 b'
""");
    }

    @Test
    void withDirsyncEachNameIsStoredWhenItsCallReturns() {
        hosts.run(
"""
remount3 -o dirsync,sync_close=false,syncfs=false
mkdir $C/d; touch $C/d/{a,b}; mv $C/d/{a,moved}; ln $C/d/{moved,linked}; ln -s x $C/d/symlink; rm $C/d/b
remount3; is "$(ls $A/d | xargs)" 'linked moved symlink'
""");
    }
}
