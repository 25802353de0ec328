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

/** The NFS client of Linux, through NFS-Ganesha with the configuration of {@code keelfs nfs}. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class NfsTest {
    private static final String FUNCTIONS =
            """
            . ${KEELFS%/*/*}/it/src/test/resources/nfs/hosts.sh
            umask 0; chmod 777 $A; boot_client
            export="$KEELFS nfs export /mnt/$N --to 10.99.0.0/24"
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts = new HostScripts(Cluster.builder().nodes(3).mounts(3), directory);
    }

    private void run(String script) {
        hosts.run(FUNCTIONS + script);
    }

    @Test
    void programsWorkBesideAnotherHost() {
        run(
                """
                start_gateway one $D/mnt2 "$export"
                for v in 3 4; do
                    client_mount $v /mnt/$N $v
                    client "cd /mnt/$v; git config --global safe.directory '*'; git init -q repo$v; cd repo$v
                        for i in {1..20}; do seq \\$i >f\\$i; done; git add .; git -c user.name=a -c user.email=a@b commit -qm one"
                    (export SUDO_UID=65534; cd $A/repo$v; echo more >>f1; git commit -qam two; git gc -q)
                    await "client 'cd /mnt/$v/repo$v; git fsck; git diff --exit-code HEAD; git log --format=%s | grep -x two'"

                    sqlite3 $A/db$v 'create table t(a)'; chmod 666 $A/db$v
                    insert="for i in {1..25}; do sqlite3 -cmd '.timeout 60000' db$v 'insert into t select count(*) from t'; done"
                    client "cd /mnt/$v; $insert" & other=$!
                    (cd $A; eval "$insert"); wait $other
                    is "$(sqlite3 $A/db$v 'pragma integrity_check; select count(distinct a) from t' | xargs)" 'ok 50'

                    fio="fio --name=fio$v --size=4M --rw=randwrite --bs=16k --verify=crc32c --verify_state_save=0 --end_fsync=1 --thread"
                    client "$fio --directory=/mnt/$v" >/dev/null; $fio --directory=$A --verify_only >/dev/null
                    $fio --directory=$A --bs=32k >/dev/null; client "$fio --directory=/mnt/$v --bs=32k --verify_only" >/dev/null

                    # rsync renames a new file in, and sets the mtime of the directory back.
                    mkdir site$v; echo one >site$v/page; rsync -a site$v $A; sleep 2
                    is "$(client "ls -l /mnt/$v/site$v >/dev/null; cat /mnt/$v/site$v/page")" one
                    echo second >site$v/page; rsync -a site$v $A; sleep 2
                    is "$(client "cat /mnt/$v/site$v/page")" second
                done
                """);
    }

    @Test
    void whatAnAclDeniesIsDeniedThroughNfs() {
        run(
                """
                cp ${KEELFS%/*/*}/it/src/test/resources/nfs/permissions.py $A; permissions="python3 $A/permissions.py"
                mkdir $A/acls; $permissions make $A/acls; $permissions try $A/acls | sort >local
                # The kernel of the gateway has cached the real modes when the server starts.
                while [ ! -e started ]; do ls -l $B/acls >modes; sleep 0.5; done & lister=$!
                start_gateway one $D/mnt2 "$export"; touch started; wait $lister
                for v in 3 4; do
                    client_mount $v /mnt/$N $v
                    # Local programs of the gateway see no difference meanwhile.
                    client "python3 /mnt/$v/permissions.py try /mnt/$v/acls" >allowed$v & remote=$!
                    while kill -0 $remote 2>/dev/null; do
                        $permissions try $B/acls | sort | diff - local
                        diff <(cd $A/acls; stat -c '%n %a' *) <(cd $B/acls; stat -c '%n %a' *)
                    done
                    wait $remote
                    is "$(sort allowed$v | comm -23 - local | xargs)" ''
                    diff <(grep 'harmless\\|^1000 ' local) <(grep 'harmless\\|^1000 ' allowed$v | sort)

                    # An ACL that is set on the gateway, or on another host, counts at once.
                    for host in $A $B; do
                        echo secret >$host/late; chmod 644 $host/late
                        read="setpriv --reuid 1001 --regid 1001 --clear-groups dd if=/mnt/$v/late iflag=direct status=none"
                        await "client '$read' >/dev/null"; ls -l $B >/dev/null
                        setfacl -m u:1001:- $host/late
                        exits 1 client "$read"; says 'Permission denied'
                        rm $host/late
                    done
                done
                """);
    }

    @Test
    void localProgramsGetTheSizeOfAFileWhoseModeIsNarrowed() {
        run(
                """
                start_gateway one $D/mnt2 "$export"
                touch $A/log; setfacl -m u:1001:- $A/log
                is "$(nsenter --net=/proc/$network/ns/net python3 ${KEELFS%/*/*}/it/src/test/resources/nfs/growing.py $A/log $B/log $ADDRESS /mnt/$N)" 0
                """);
    }

    @Test
    void anOrdinaryUserCopiesTreesAndWritesModesBackWithoutDamage() {
        run(
                """
                start_gateway one $D/mnt2 "$export"
                options=$(sed -n 's/^clients use: mount -t nfs \\(.*\\)THIS-HOST.*/\\1/p' one/said)
                as_owner() { client "cd /mnt/$v; setpriv --reuid 1000 --regid 1000 --clear-groups sh -ec '$1'"; }
                acl_of() { getfacl -cnEp $1 | xargs; }
                for v in 3 4; do
                    client "mkdir /mnt/$v; mount -t nfs $options -o vers=$v,actimeo=1 $ADDRESS:/mnt/$N /mnt/$v"
                    touch $A/f$v; chown 1000:1000 $A/f$v; setfacl --set u::rw,u:1001:rw,u:1002:-,g::r,o::r $A/f$v
                    for mode in --reference=f$v u+x 700 400; do
                        exits 1 as_owner "chmod $mode f$v"; says 'Operation not permitted'
                    done
                    is "$(acl_of $A/f$v)" 'user::rw- user:1001:rw- user:1002:--- group::r-- mask::rw- other::r--'

                    # What only named entries use stays in the mask.
                    touch $A/h$v; chown 1000:1000 $A/h$v; setfacl --set u::rw,u:1001:rw,g::r,o::r $A/h$v
                    as_owner "chmod --reference=h$v h$v; chmod u+x h$v"
                    exits 1 as_owner "chmod a-w h$v"; says 'Operation not permitted'
                    is "$(acl_of $A/h$v)" 'user::rwx user:1001:rw- group::r-- mask::rw- other::r--'

                    # A permission that the client sees and removes is removed for everybody.
                    touch $A/g$v; chown 1000:1000 $A/g$v; setfacl --set u::rw,u:1001:rw,g::r,o::r $A/g$v
                    as_owner "chmod go-rwx g$v"
                    is "$(acl_of $A/g$v)" 'user::rw- user:1001:rw- group::r-- mask::--- other::---'

                    as_owner "mkdir -p /tmp/tree$v/d; echo x >/tmp/tree$v/d/f; chmod 444 /tmp/tree$v/d/f; chmod 555 /tmp/tree$v/d
                        cp -a /tmp/tree$v .; cp -a tree$v again$v; diff -r /tmp/tree$v again$v"
                    is "$(stat -c %a $A/again$v/d{,/f} | xargs)" '555 444'
                done
                """);
    }

    /** Starts a writer with a lock for each of $versions. */
    private static final String WRITERS =
            """
            cleanup() { umount -l other; remount3; }
            start_writers() {
                for v in $versions; do
                    client_mount $v /mnt/$N $v
                    client "cd /mnt/$v; exec 7>log$v; flock 7; n=0
                        until [ -e /run/stop ]; do echo \\$((++n)) >&7; sync log$v; sleep 0.2; done; echo \\$n" >count$v &
                    writers[v]=$!
                done
                go_on
                # The old device number stays in use.
                mkdir other; mount --bind $D/mnt3 other
            }
            go_on() {
                for v in $versions; do
                    await "[ -s $A/log$v ]"; await "[ \\$(wc -l <$A/log$v) -gt $(($(wc -l <$A/log$v) + 2)) ]"
                done
                for v in $versions; do
                    exits 1 python3 -c 'import fcntl,sys; fcntl.lockf(open(sys.argv[1], "a"), fcntl.LOCK_EX | fcntl.LOCK_NB)' $A/log$v
                done
            }
            end_writers() {
                client 'touch /run/stop'
                for v in $versions; do wait ${writers[v]}; seq $(<count$v) | cmp - $A/log$v; done
            }
            """;

    /** The other tests export a mount in sync mode, where the kernel allows that. */
    @Test
    void writersAndLocksOutliveARebootFromCloseMode() {
        run(
                WRITERS
                        + """
                versions='3 4'; remount3 -o syncfs=false; start_gateway one $D/mnt3 "$export"; start_writers
                signal KILL mount3; stop_gateway; remount3; start_gateway one $D/mnt3 true
                go_on; end_writers
                """);
    }

    @Test
    void writersAndLocksOutliveAFailoverWhichExcludesNfs3() {
        run(
                WRITERS
                        + """
                versions=4; export+=" --recovery-dir /mnt/$N.recovery"
                start_gateway one $D/mnt3 "! $export/../$N/inside && mount --bind /mnt/$N /srv && ! ${export% *} /srv/x && umount /srv && $export"; grep 'lies in the export' one/said
                start_writers; exits 1 client "mkdir /mnt/3; mount -t nfs -o vers=3,retry=0 $ADDRESS:/mnt/$N /mnt/3"
                signal KILL mount3; stop_gateway; WHOLE_GRACE=1 start_gateway two $D/mnt2 "$export"
                go_on; end_writers
                """);
    }

    @Test
    void aSnapshotGivesClientsNoPrivilegesAndAReadOnlyExportNoWayAround() {
        run(
                """
                cp /usr/bin/id $A; chmod 6755 $A/id; mknod -m 666 $A/zero c 1 5; admin snapshot create $N
                start_gateway one $D/mnt2 "${export/\\/$N/}; ! $export --read-only"; grep 'cannot be read-only' one/said
                client_mount 4 /mnt 4; old=.snapshots/$N/$N
                is "$(client "cd /mnt/4; stat -c %a {$N,$old}/{id,zero}" | xargs)" '6755 666 755 0'
                is "$(client "setpriv --reuid 1000 /mnt/4/$old/id -u")" 1000
                is "$(stat -c %a $D/mnt2/$old/{id,zero} | xargs)" '6755 666'
                """);
    }

    @Test
    void flockOnAClientAndOnAMountExcludeEachOther() {
        run(
                """
                start_gateway one $D/mnt2 "$export"; touch $A/lock
                for v in 3 4; do
                    client_mount $v /mnt/$N $v; try="client 'flock -n /mnt/$v/lock true'"
                    await "$try"; exec 7<$A/lock; flock 7; exits 1 eval "$try"; exec 7<&-; await "$try"
                    client "flock /mnt/$v/lock sh -c 'touch /mnt/$v/in$v; until [ -e /run/stop$v ]; do sleep 0.1; done'" & holder=$!
                    await "[ -e $A/in$v ]"; exits 1 flock -n $A/lock true
                    client "touch /run/stop$v"; wait $holder; flock -w 60 $A/lock true
                done
                """);
    }

    @Test
    void twoMountsOfOneGatewayStayApartAndKeepTheirHandles() {
        run(
                """
                mkdir $A/second; echo first >$A/f; echo second >$A/second/f
                start_gateway one $D/mnt2 "$export; mount --bind $D/mnt1 /srv; $KEELFS nfs export /srv/$N/second --to 10.99.0.0/24"
                for v in 3 4; do
                    client_mount $v /mnt/$N first$v; client_mount $v /srv/$N/second second$v
                    is "$(client "cat /mnt/{first,second}$v/f" | xargs)" 'first second'
                done

                # Each mount gets another device number, and one gets that of the other.
                stop_gateway; start_gateway one $D/mnt1 "mount --bind $D/mnt3 /srv"
                is "$(client 'for f in /mnt/{first,second}{3,4}/f; do dd if=$f iflag=direct status=none; done' | xargs)" 'first first second second'
                """);
    }

    @Test
    void aClientNoticesNoRestartOrCrashOfTheMount() {
        run(
                """
                start_gateway one $D/mnt2 "$export"; client_mount 4 /mnt/$N 4; client_mount 3 /mnt/$N 3
                client 'exec 7>/mnt/4/four 8>/mnt/3/three; flock 7; i=0
                    until [ -e /run/stop ]; do echo $((++i)) >&7; echo $i >&8; sync /mnt/4/four /mnt/3/three; done; echo $i' >count & writer=$!
                await "[ -s $A/four ]"; $KEELFS mount --restart $D/mnt2; end KILL mount2; stat -f $B; $KEELFS mount --restart $D/mnt2
                exits 1 python3 -c "import fcntl; fcntl.lockf(open('$A/four', 'a'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
                client 'touch /run/stop'; wait $writer; seq $(<count) | cmp - $A/four; cmp $A/three $A/four
                """);
    }

    @Test
    void aClientWaitsWhenOnlyTheMountDies() {
        run(
                """
                # This mount belongs to the gateway, but needs the network of the cluster.
                own="umount /mnt; nsenter --net=/dev/fd/9 $KEELFS mount main /mnt --dir $D -o restart=false &
                    (until [ -e crash ]; do sleep 0.1; done; rm crash; kill -9 \\$(</proc/\\$!/task/\\$!/children)) &
                    until [ -e /mnt/$N ]; do sleep 0.1; done"
                exec 9</proc/self/ns/net; start_gateway one $D/mnt2 "$own; $export"; client_mount 4 /mnt/$N 4
                client 'cd /mnt/4; exec 7>log; until [ -e /run/stop ]; do echo x >&7; sync log; done' & writer=$!
                await "[ -s $A/log ]"; touch crash; await "! kill -0 $gateway 2>/dev/null"
                start_gateway one $D/mnt2 "$own"; client 'touch /run/stop'; wait $writer
                """);
    }
}
