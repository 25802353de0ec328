package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Honest mounts and commands of limited sessions, against the server that checks them. */
@Timeout(value = 240, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class LimitedMountTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    static Path home;

    private static LimitedMounts mounts;

    @BeforeAll
    static void start() throws IOException {
        mounts = new LimitedMounts(directory, home);
        mounts.start();
        mounts.compile("/rights/tree");
    }

    @AfterAll
    static void stop() {
        mounts.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"host", "person"})
    void randomCallsAnswerAsOnALocalDisk(String mount) {
        mounts.compareWithLocalDisk(mount, 1);
    }

    @Test
    void rootAndForeignUsersAreNobody() {
        String owners =
                mounts.run(
                        """
    mkdir -m 1777 root/squash; install -m 600 /dev/null root/squash/secret; cd host/squash
    fails 'Permission denied' cat secret
    fails 'not permitted' rm -f secret
    echo a >by-root; as 2500 sh -c 'echo b >by-foreign'; as 1001 sh -c 'echo c >by-own'
    fails 'not permitted' chown 0 by-root
    cd $HOME; alice sh -c 'echo d >person/squash/by-person'
    alice stat -c %u:%g person/squash/by-person
    cd root/squash; stat -c '%n %u:%g %s' by-*
    """);
        assertEquals(
                """
    1:1
    by-foreign 65534:65534 2
    by-own 1001:1001 2
    by-person 1500:1500 2
    by-root 65534:65534 2
    """,
                owners);
    }

    /** Root takes the rights away while the changes are still in the memory of the mount. */
    @ParameterizedTest
    @CsvSource({"host, 1001", "person, 1"})
    void changesFromBeforeALossOfRightsAreSaved(String mount, int uid) {
        String found =
                mounts.run(
                        """
    mount=%s; uid=%d; top=late-$mount
    mkdir -p root/$top/open; chmod 777 root/$top/open; install -m 666 /dev/null root/$top/open/shared
    as $uid sh -ec "cd $mount/$top/open; mkdir d; for i in \\$(seq 50); do echo \\$i >d/f\\$i; echo \\$i >g\\$i; done
      echo kept >>shared; exec 3>closed; chmod 0 closed; echo own >&3; exec 4>gone; rm gone; echo lost >&4"
    chmod 700 root/$top; chmod 600 root/$top/open/shared; chmod 700 root/$top/open; chown 0 root/$top/open/d
    fails 'Permission denied' as $uid cat $mount/$top/open/g1
    cd root/$top/open; cat d/* g* | wc -l; cat shared closed
    """
                                .formatted(mount, uid));
        assertEquals("100\nkept\nown\n", found);
    }

    @Test
    void aGroupGetsATreeAndLosesIt() {
        String shown =
                mounts.run(
                        """
    access() { keelfs access "$@" --dir "$RUN"; }
    (umask 077; mkdir -p root/project/sub; echo old >root/project/sub/old; ln -s /etc/passwd root/project/link)
    fails 'Permission denied' alice cat person/project/sub/old
    access grant /project team write
    (umask 077; echo new >root/project/sub/new)
    alice sh -ec 'cd person/project/sub; echo more >>old; echo more >>new; echo hers >hers; cat old new'
    access show /project | tr -s ' '
    fails 'only the owner' alice keelfs access grant /project alice read
    access revoke /project team write
    alice cat person/project/sub/new
    fails 'Permission denied' alice touch person/project/sub/new
    access revoke /project team
    fails 'Permission denied' alice ls person/project
    getfacl -Rsp root/project/sub/{old,new}; getfacl -sp root/project; stat -c %a root/project/sub{,/old}
    fails 'no such group' access grant /project strangers read
    """);
        assertEquals(
                """
    old
    more
    new
    more
    FOR KIND NAME ID RIGHTS
    this owner - 0 rwx
    this owning group - 0 ---
    this group team 1600 rwx
    this others - - ---
    new files owner - - rwx
    new files owning group - - ---
    new files group team 1600 rwx
    new files others - - ---
    new
    more
    700
    600
    """,
                shown);
    }

    /** The log of this mount has another suffix, because it has warnings. */
    @Test
    @Tag(Tags.COMMANDS)
    void aMountOutlivesAPasswordButNotItsVolume() {
        String listed =
                mounts.run(
                        """
      admin() { keelfs "$@" --dir "$RUN"; }
      umask 077; echo first-password >scratch.pass; mkdir scratch
      admin volume create scratch --replicas 1 --password-file scratch.pass
      keelfs mount scratch scratch --config "$RUN"/conf/client.yaml \\
        -o password-file=$HOME/scratch.pass,state-dir=$HOME/scratch.state,metrics-port=0 >scratch.out 2>&1 </dev/null &
      until grep -q " $HOME/scratch " /proc/mounts; do kill -0 $! || { cat scratch.out; exit 1; }; sleep 0.1; done
      admin volume passwd scratch --password-file scratch.pass
      grep -qx first-password scratch.pass.until-*
      head -c 3M /dev/urandom >scratch/file; sync scratch/file; exec 3<scratch/file
      KEELFS_PASSWORD_FILE=$HOME/scratch.pass admin get --volume scratch file - | cmp - scratch/file
      echo main | fails 'nothing is removed' admin volume remove scratch
      fails '1 open session' admin volume remove scratch --yes
      echo scratch | admin volume remove scratch --force
      admin volume create scratch --replicas 1 --password-file scratch.pass
      for i in $(seq 300); do [[ $(ls scratch 2>&1) == *'No such device'* ]] && break; sleep 0.1; done
      fails 'No such device' timeout -s KILL 10 touch scratch/new
      fails 'No such device' timeout -s KILL 10 cat scratch/file
      exec 3<&-; umount scratch; wait $!
      admin volume remove scratch --yes
      alice keelfs volume create diary --private --replicas 1 --password-file - <<<her-password >/dev/null
      fails 'add --private' alice keelfs volume create other
      fails 'only an administrator' alice keelfs quota list
      alice keelfs volume list
      alice keelfs volume remove diary --yes
      admin volume list
      """);
        assertEquals(
                "VOLUME\nmain\ndiary (private, owner alice)\nVOLUME\nmain\n",
                listed.replaceAll("(?m)^ *(USED|[0-9.]+ \\w*B)  ", ""));
    }
}
