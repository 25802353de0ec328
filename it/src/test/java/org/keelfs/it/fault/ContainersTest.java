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

/** Programs and mounts in user, PID and mount namespaces. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class ContainersTest {
    private static final String FUNCTIONS =
            """
            PATH=$PATH:/usr/sbin:/sbin; chmod 755 .; mkdir m
            cleanup() { umount -l m; }
            # Mounts on m. The process is in $mounter.
            mount_here() {
                ${wrapper:-} $KEELFS mount "$@" $PWD/m --dir $D >>log 2>&1 & mounter=$!
                await "! kill -0 $mounter || grep -q ' $PWD/m ' /proc/${wrapper:+$mounter/}mounts"; kill -0 $mounter || cat log
            }

            # A user namespace in which `inside` runs a script as root. Its ids begin at 100000.
            user_namespace() {
                unshare --user sleep 600 & box=$!; await "grep -qx sleep /proc/$box/comm"
                for map in uid gid; do echo 0 100000 65536 >/proc/$box/${map}_map; done
            }
            inside() { (cd $1; nsenter --user -t $box unshare --mount bash -ec "$2"); }
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts = new HostScripts(Cluster.builder().nodes(3).mounts(2), directory);
    }

    private void run(String script) {
        hosts.run(FUNCTIONS + script);
    }

    @Test
    void rootOfAUserNamespaceHasTheRightsOfALocalDisk() {
        run(
                """
                user_namespace; mount -t tmpfs local m
                for top in m $A; do
                    for owner in 100033:100033 100033:7 7:100033 0:0; do
                        for mode in 755 1777; do
                            d=$top/$owner-$mode; mkdir -m $mode $d; touch $d/{f,g,h}; chmod 600 $d/f; chown -R $owner $d
                            for step in 'cat f' 'echo x >>f' 'touch new' 'touch -d yesterday f' 'chmod 2750 f' 'setfacl -m u:5:r f' 'mv g i' 'rm -f h' \\
                                'setcap cap_net_raw+p f' 'setfattr -n trusted.a -v 1 f' 'chattr +i f' 'mknod null c 1 3' 'chown 34:34 f'; do
                                code=0; inside $d "$step" 2>/dev/null || code=$?
                                echo "$owner $mode $step: $code $(stat -c '%a %u:%g' $d/f)"
                            done
                        done
                    done >${top##*/}.answers
                done
                diff m.answers $N.answers; grep -q 'chown 34:34 f: 0' $N.answers

                install -d -o 100000 -g 100000 $A/box
                inside $A/box 'mkdir -p lower/{d,e,own} upper work merged out; touch lower/{d,e,own}/f; chown 33:33 lower/e/f
                    tar c --owner 5 --group 42 lower | tar x -C out
                    mount -c -t overlay overlay -o userxattr,lowerdir=lower,upperdir=upper,workdir=work merged
                    rm -r merged/d; mkdir merged/d; setpriv --reuid 33 --regid 33 --clear-groups touch merged/e/f
                    unshare --map-user=1000 --map-group=1000 touch merged/own/f & wait $!'
                sync $A; is "$(stat -c %u:%g $B/box/{out/lower,upper/e/f} | xargs)" '100005:100042 100033:100033'

                # The kernel checks fchmod(2) against the owner that it has seen last.
                inside $A/box 'perl -e "open F, q(>taken); sleep 1 until -e q(go); exit chmod 04777, *F"' & thief=$!
                await "[ -e $B/box/taken ]"; chown 0:0 $B/box/taken; touch $B/box/go; wait $thief
                """);
    }

    /** kubelet takes a bind mount whose stat(2) gives ENOENT for gone, and never removes it. */
    @Test
    void aDirectoryThatAnotherHostRemovesKeepsItsAttributes() {
        run(
                """
                install -d -m 750 -o 1000 -g 50 $A/d; touch $A/d/f; mount --bind $A/d m
                mkdir $A/open; exec 5<$A/open; rm -r $B/d $B/open
                sleep 10 # The server keeps a removed inode for a while.
                is "$(stat -c '%a %u:%g %h %F' m)" '750 1000:50 0 directory'; is $(stat -L -c %h /dev/fd/5) 0
                python3 -c 'import os; assert os.access("m", os.X_OK) and os.fstat(5).st_nlink == 0'
                for call in 'cat m/f' 'touch m/x' 'mkdir m/y' 'ln -s a m/b' "stat $A/d"; do
                    exits 1 $call; says 'No such file'
                done
                (cd m; rm -f f)
                exec 5<&-; umount m; mkdir $A/d; touch $A/d/new; is "$(ls $B/d)" new
                """);
    }

    /** make would otherwise use $(CURDIR) for the new directory of the old name. */
    @Test
    void getcwdDoesNotReturnAPathThatAnotherHostHasChanged() {
        run(
                """
                mkdir -p $A/{renamed,moved,to,above/d,stays/mounted,local,source/in}
                mount -t tmpfs tmpfs $A/stays/mounted; cleanup() { umount -l m $A/stays/mounted; }
                mount --bind $A/source m; mkdir $A/source/other
                declare -A of; here=$PWD
                for d in $A/{renamed,moved,above/d,stays,local} $here/m/{in,other}; do
                    (cd $d; touch mine; exec sleep 600) & of[${d##*/}]=$!; await "[ -e $d/mine ]"
                done
                cwd() { readlink /proc/${of[$1]}/cwd; }
                mv $A/local $A/local2; touch $B/{new,stays/new}
                mv $B/renamed $B/old; mv $B/moved $B/to; mv $B/above $B/gone; mv $B/source/in $B/source/out
                mkdir -p $B/{renamed,above/d}
                for d in renamed moved d in; do
                    await "cwd $d | grep -q deleted"; [ -e /proc/${of[$d]}/cwd/mine ]
                done
                mv $B/source $B/source2; mkdir $B/source; sleep 5
                is "$(cwd stays; cwd local; cwd other)" "$(printf '%s\\n' $A/{stays,local2} $here/m/other)"
                mountpoint -q $A/stays/mounted
                ls -d $A/{old,to/moved,gone/d}
                is "$(cwd renamed; cwd moved; cwd d)" "$(printf '%s\\n' $A/{old,to/moved,gone/d})"
                """);
    }

    @Test
    void getcwdNoticesRenamesWithOddNamesRootsAndThreads() {
        run(
                """
                cat >watch.py <<'END'
                import ctypes, os, sys, threading, time
                how, top = sys.argv[1], os.fsencode(sys.argv[2])
                def watch():
                    if how == "thread":
                        ctypes.CDLL(None).unshare(0x200) and os._exit(1)
                    os.chdir(top + b"/" + os.listdir(top)[0])
                    if how == "inside":
                        os.chroot(top)
                    if how == "above":
                        os.chroot("/" + sys.argv[2].split("/")[1])
                    os.getcwdb()
                    os.mkdir("ready")
                    try:
                        while os.getcwdb():
                            time.sleep(0.1)
                    except FileNotFoundError:
                        os.mkdir("noticed")
                threading.Thread(target=watch).start()
                END
                mkdir -p $A/bytes/$'\\xff' "$A/suffix/d (deleted)" $A/{thread,inside,above}/d $A/busy/d
                cases='bytes suffix thread inside above'
                for how in $cases; do
                    unshare --mount --propagation unchanged python3 watch.py $how $A/$how &
                    await "[ -e $B/$how/*/ready ]"
                done
                (while mv $A/busy/{d,e} && mv $A/busy/{e,d}; do :; done) & busy=$!
                sleep 3; is "$(find $B/ -name noticed)" ''
                for how in $cases; do mv $B/$how/* $B/$how/moved; done
                for how in $cases; do await "[ -e $B/$how/moved/noticed ]"; done
                kill $busy; wait $busy || true
                """);
    }

    @Test
    void localRenamesBackAndForthLeaveWorkingDirectoriesAlone() {
        run(
                """
                for i in $(seq 24); do
                    mkdir -p $A/$i/a$i/d
                    python3 - $A/$i/{a$i,b$i} <<'END' & flippers+=($!)
                import os, random, sys, time
                old, new = sys.argv[1:]
                os.chdir(old + "/d")
                end = time.monotonic() + 30
                while time.monotonic() < end:
                    os.rename(old, new)
                    old, new = new, old
                    time.sleep(random.random() / 50)
                    if os.getcwd() != old + "/d":
                        sys.exit("a wrong path")
                END
                done
                for flipper in ${flippers[@]}; do wait $flipper; done
                """);
    }

    @Test
    void programsThatTheMountMayNotInspectBypassThePageCache() {
        run(
                """
                without='setpriv --bounding-set -sys_ptrace'
                $without $KEELFS mount main:/$N $PWD/m --dir $D >>log 2>&1 & await "grep -q ' $PWD/m ' /proc/mounts"
                head -c 65536 /dev/urandom >$A/f; chmod 644 $A/f
                setpriv --reuid 1000 --regid 1000 --clear-groups cmp m/f - <$A/f
                is $(fincore -no PAGES m/f) 0; is $(grep -c 'may not inspect' log) 1
                $without cmp m/f $A/f; is $($without fincore -no PAGES m/f) 16
                $without $KEELFS doctor --dir $D >said || true; says 'SYS_PTRACE and DAC_READ_SEARCH'
                """);
    }

    @Test
    void aUserNamespaceGivesALimitedHostNothing() {
        run(
                """
                $KEELFS pki issue $N=client --pki $D/pki; admin host set $N --role writer --uids 100000-165535
                mount_here main:/$N -o cert=$D/pki/$N.crt,key=$D/pki/$N.key
                install -d -o 100000 -g 100000 $A/own; install -m 600 -o 100033 -g 100033 /dev/null $A/own/theirs
                user_namespace; inside m/own 'touch f'
                for step in 'chown 33 f' 'cat theirs' 'chmod 666 theirs'; do exits 1 inside m/own "$step"; done
                """);
    }

    @Test
    void aMountInAPidNamespaceServesOutsideCallers() {
        run(
                """
                wrapper='unshare --pid --fork --kill-child --mount-proc' mount_here main:/$N
                top=/proc/$mounter/root$PWD/m; install -d -m 770 -g 50 $A/team; touch $A/team/old
                member() { (cd $top; setpriv --reuid 1000 --regid 1000 --groups $1 bash -ec "$2"); }
                member 50 'cd team; echo x >f; chgrp 50 f; mv f g; rm -f old'; is "$(ls $B/team)" g
                exits 1 member 51 'touch team/other'; exits 1 member 50 'chgrp 51 team/g'; exits 1 member 50 'chmod 777 team'
                install -d -m 2770 -o 1000 -g 50 $A/own; member 50 'chmod o+r own; setfacl -m u:5:r own'; [ -g $B/own ]
                member 51 'chmod o-r own'; [ ! -g $B/own ]
                is $(grep -c 'pid=host' log) 1

                program $top 'open F, ">$d/f"; $SIG{ALRM} = sub {}' 'alarm 1; syswrite F, "x"; print F->sync ? "stored" : $!'
                signal STOP node1 node2; touch go; sleep 3; signal CONT node1 node2
                wait $program; is "$(<printed)" stored
                """);
    }

    /** The mount cannot see when the kernel has applied a truncation of these processes. */
    @Test
    void outsideCallersReadNoZerosBesideATruncation() {
        run(
                """
                wrapper='unshare --pid --fork --kill-child --mount-proc' mount_here main:/$N
                python3 - /proc/$mounter/root$PWD/m/f >zeros <<'END'
                import mmap, os, sys, time
                writer = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
                os.write(writer, b"x" * 80)
                mmap.mmap(writer, 80).read()
                end = time.monotonic() + 8
                for reader in [os.open(sys.argv[1], os.O_RDONLY) for _ in range(3)]:
                    if os.fork() == 0:
                        zeros = 0
                        while time.monotonic() < end:
                            zeros += 0 in os.pread(reader, 4096, 0)
                        os.write(1, b"%d\\n" % zeros)
                        os._exit(0)
                while time.monotonic() < end:
                    os.ftruncate(writer, 0)
                    os.pwrite(writer, b"x" * 80, 0)
                for _ in range(3):
                    os.wait()
                END
                is "$(xargs <zeros)" '0 0 0'
                """);
    }

    @Test
    void theHostMountsAgainWhileAContainerHasTheOldMount() {
        run(
                """
                odd=$'\\xff'; mkdir volume $odd; cleanup() { rmdir $odd; umount -l m; }
                for end in container signal; do
                    mount_here main; old=$mounter
                    unshare --mount sh -c "mount --bind m $odd; mount -t tmpfs cover $odd; mount --bind m/$N volume; umount m; exec sleep 600" & box=$!
                    await "grep -qx sleep /proc/$box/comm"; volume=/proc/$box/root$PWD/volume
                    exec 7>$volume/$end; flock 7; echo before >&7
                    exits 0 $KEELFS umount m 7>&-; says "process $box (sleep) still has the mount at $PWD/volume"
                    mount_here main 7>&-
                    exits 1 flock -n m/$N/$end true; echo after >&7; sync $volume/$end; exec 7>&-
                    is "$(xargs <m/$N/$end)" 'before after'
                    if [ $end = signal ]; then kill $old; else kill $box; fi
                    wait $old; ls m/$N/$end; $KEELFS umount m; wait $mounter
                done
                """);
    }

    @Test
    void upMountsAgainWhileAContainerHasTheOldMount() {
        run(
                """
                unshare --mount sleep 600 & box=$!; await "grep -qx sleep /proc/$box/comm"
                old=$(<$D/pid/mount2.pid); $KEELFS umount $D/mnt2; ${KEELFS%/*}/up --dir $D
                echo x >$B/f; is "$(</proc/$box/root$B/f)" x
                kill $box; await "! grep -qs . /proc/$old/cmdline"
                """);
    }

    @Test
    void runcRunsOnABindMount() {
        run(
                """
                bundle=$(mktemp -d); chmod 755 $bundle; mkdir -p $bundle/{volume,rootfs/{usr,data,proc,dev}}
                cleanup() { umount $bundle/volume; rm -r --one-file-system $bundle; }
                mount --bind $A $bundle/volume
                for each in bin lib lib64; do ln -s usr/$each $bundle/rootfs/$each; done
                for first in 0 100000; do
                    install -d -o $first -g $first $A/$first
                    python3 - $first >$bundle/config.json <<'END'
                import json, sys
                first = int(sys.argv[1])
                rights = ["CAP_" + each for each in "CHOWN DAC_OVERRIDE FOWNER SETUID SETGID".split()]
                script = "mkdir db; chown 70:70 db; chmod 700 db; setpriv --reuid 70 --regid 70 --clear-groups sqlite3 db/f 'create table t(a)'; cp -a db copy"
                linux = {"namespaces": [{"type": each} for each in ["pid", "mount", "network"] + ["user"] * bool(first)]}
                if first:
                    linux["uidMappings"] = linux["gidMappings"] = [{"containerID": 0, "hostID": first, "size": 65536}]
                print(json.dumps({"ociVersion": "1.0.2", "root": {"path": "rootfs"}, "linux": linux,
                    "process": {"args": ["sh", "-ec", script], "cwd": "/data", "env": ["PATH=/usr/bin"],
                        "capabilities": dict.fromkeys(["bounding", "effective", "permitted"], rights)},
                    "mounts": [{"destination": "/proc", "type": "proc", "source": "proc"}, {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"},
                        {"destination": "/usr", "source": "/usr", "options": ["rbind", "ro"]},
                        {"destination": "/data", "source": f"volume/{first}", "options": ["bind"]}]}))
                END
                    runc --root $bundle/state run --bundle $bundle keelfs-$$ 2>&1 | cat
                    is "$(stat -c %u $B/$first/copy/f) $(sqlite3 $B/$first/copy/f .tables)" "$((first + 70)) t"
                done
                """);
    }

    @Test
    void aSubdirectoryIsMountedWithItsQuota() {
        run(
                """
                mkdir $A/a; echo one >$A/a/f; sync $A; admin quota set /$N/a --size 8M
                exits 4 admin mount main:/$N/none m; says "no directory /$N/none"
                exits 4 admin mount main m -o snapshot=none; says "no snapshot 'none'"
                exits 2 admin mount main m -o snapshot=
                mount_here main:/$N/a
                is "$(df -BM --output=source,size m | tail -1 | xargs)" "keelfs:main:/$N/a 8M"
                is "$(ls m) $(<m/f)" 'f one'; [ ! -e m/g ]
                mv $A/a/f $A/a/g; chmod 750 $A/a
                is "$(ls m) $(<m/g) $(stat -c %a m)" 'g one 750'; [ ! -e m/f ]
                mkdir m/d; ln m/g m/d/h; mv m/d/h m/i; is "$(admin ls $PWD/m | tr -d / | xargs)" 'd g i'
                mv $A/a $A/b; mkdir $A/a; is "$(<m/i)" one
                exits 4 admin restore m --from any; says 'is no longer'
                rm -r $A/b; $KEELFS umount m; wait $mounter
                """);
    }
}
