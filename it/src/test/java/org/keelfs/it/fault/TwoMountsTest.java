package org.keelfs.it.fault;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/**
 * Two mounts of one volume: each sees what the other did at its next call, and neither stops the
 * other.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class TwoMountsTest {
    private static final Duration SHELL = Duration.ofSeconds(200);
    private static final long NAMES_S = 5;
    private static final int CLAIMS = Integer.getInteger("keelfs.claims", 120);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;
    private String a = "";
    private String b = "";

    @BeforeAll
    void start() {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
        a = cluster.mount(1).toString();
        b = cluster.mount(2).toString();
    }

    private Shell.Result shell(String script) {
        return cluster.shell("A=" + a + "\nB=" + b + "\n" + script, SHELL);
    }

    @Test
    void aChangeOnOneMountIsSeenByTheNextCallOnTheOther() {
        String seen =
                shell(
                                """
                        mkdir $A/seen; ls $B/seen
                        echo one > $A/seen/f; cat $B/seen/f
                        echo two2 > $B/seen/f; cat $A/seen/f; stat -c %s $A/seen/f
                        mv $A/seen/f $A/seen/g; ls $B/seen; test ! -e $B/seen/f
                        chmod 600 $B/seen/g; stat -c %a $A/seen/g
                        rm $B/seen/g; test ! -e $A/seen/g; ls $A/seen
                        """)
                        .orThrow();
        assertEquals("one\ntwo2\n5\ng\n600\n", seen);
    }

    @Test
    void theAccessTimeOfADirectoryOutlivesItsDelegation() {
        shell(
                        """
                mkdir $A/accessed; touch $A/accessed/f; ls $A/accessed
                before=$(stat -c %x $A/accessed)
                test "$(stat -c %x $B/accessed)" = "$before"; test "$(stat -c %x $A/accessed)" = "$before"
                """)
                .orThrow();
    }

    /** The kernel keeps attributes of all files, also of those without bytes. */
    @Test
    void aNewOwnerIsSeenOnTheOtherMountForEveryTypeOfFile() {
        String seen =
                shell(
                                """
                        mkdir $A/types; cd $A/types
                        touch file; mkdir directory; mkfifo fifo; ln -s x symlink; mknod device c 1 3
                        ls -l $B/types >/dev/null; stat $B/types/* >/dev/null
                        chown -h 1000 *
                        stat -c '%n %u' $B/types/* | sed 's|.*/||'
                        """)
                        .orThrow();
        assertEquals("device 1000\ndirectory 1000\nfifo 1000\nfile 1000\nsymlink 1000\n", seen);
    }

    /** The change takes back the lease under which the first page of the listing was cached. */
    @Test
    void aDirectoryThatChangesWhileItIsListedKeepsItsNames() {
        String seen =
                shell(
                                """
                        mkdir $A/listed; (cd $A/listed; seq 2000 | xargs touch)
                        perl -e '
                            my ($mine, $other) = @ARGV;
                            opendir(my $d, $mine) or die; readdir($d) for 1 .. 100;
                            open(my $new, ">", "$other/new") or die;
                            1 while defined(readdir($d));
                            print scalar(grep { !-e "$mine/$_" } 1 .. 2000), " missing\\n";
                            ' $B/listed $A/listed
                        ls $B/listed | wc -l
                        """)
                        .orThrow();
        assertEquals("0 missing\n2001\n", seen);
    }

    /** A mount may have to return its lease while a command of its own waits for the server. */
    @Test
    void bothMountsChangeTheAttributesOfOneFileAtOnce() {
        shell(
                        """
                        touch $A/both
                        change() {
                            for i in $(seq 100); do
                                stat $1/both >/dev/null
                                timeout 10 chmod $((600 + i % 8)) $1/both
                            done
                        }
                        change $A & one=$!
                        change $B & two=$!
                        change $B & three=$!
                        wait $one; wait $two; wait $three
                        """)
                .orThrow();
    }

    /**
     * The readers open the file first, so that they use the page cache. The kernel pads a short
     * READ with zeros, and shows them until the truncating thread has lowered the file's size.
     */
    @ParameterizedTest
    @CsvSource({"ftruncate", "open"})
    void readsBesideATruncationOnTheSameMountReturnNoZeros(String truncation) {
        String script =
                """
                python3 - $A/rewritten-$HOW $HOW <<'END'
                import os, sys, time
                path, how = sys.argv[1:]
                line = b"x" * 80
                writer = os.open(path, os.O_RDWR | os.O_CREAT)
                os.write(writer, line)
                end = time.monotonic() + 3
                for reader in [os.open(path, os.O_RDONLY) for _ in range(3)]:
                    if os.fork() == 0:
                        zeros = 0
                        while time.monotonic() < end:
                            zeros += 0 in os.pread(reader, 4096, 0)
                        os.write(1, b"%d reads with zeros\\n" % zeros)
                        os._exit(0)
                while time.monotonic() < end:
                    if how == "open":
                        os.close(os.open(path, os.O_RDWR | os.O_TRUNC))
                    else:
                        os.ftruncate(writer, 0)
                    os.pwrite(writer, line, 0)
                for _ in range(3):
                    os.wait()
                END
                """;
        assertEquals(
                "0 reads with zeros\n".repeat(3),
                shell("HOW=" + truncation + "\n" + script).orThrow());
    }

    /** None of these calls asks the mount for the size. */
    @Test
    void sendfileSpliceAndCopyFileRangeSeeAnotherHostsAppend() {
        String script =
                """
                python3 - $A/followed $B/followed <<'END'
                import os, sys, time
                here, there = sys.argv[1:]
                writer = os.open(there, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
                os.write(writer, b"a")
                reader, target = os.open(here, os.O_RDONLY), os.open(here + ".copy", os.O_WRONLY | os.O_CREAT)
                pipe = os.pipe()[1]
                calls = [lambda at: os.sendfile(target, reader, at, 9), lambda at: os.splice(reader, pipe, 9, at),
                         lambda at: os.copy_file_range(reader, target, 9, at)]
                for at, call in enumerate(calls, 1):
                    os.write(writer, b"b")
                    end = time.monotonic() + 30
                    while not (count := call(at)) and time.monotonic() < end:
                        time.sleep(0.1)
                    print(count)
                END
                """;
        assertEquals("1\n1\n1\n", shell(script).orThrow());
    }

    /** The readers' requests for attributes race with the one that lseek(2) makes. */
    @Test
    void hostsThatAppendWithLseekUnderASeparateLockFileLoseNoRecord() {
        String script =
                """
                : >$A/records; : >$A/records.lock
                python3 - $A/records $B/records <<'END'
                import fcntl, os, sys, time
                end = time.monotonic() + 4
                for path in sys.argv[1:] * 2:
                    if os.fork() == 0:
                        reader = os.open(path, os.O_RDONLY)
                        while time.monotonic() < end:
                            os.pread(reader, 8, 0)
                        os._exit(0)
                counts, out = os.pipe()
                for path in sys.argv[1:]:
                    if os.fork() == 0:
                        file, lock, count = os.open(path, os.O_WRONLY), open(path + ".lock"), 0
                        while time.monotonic() < end:
                            fcntl.flock(lock, fcntl.LOCK_EX)
                            os.lseek(file, 0, os.SEEK_END)
                            count += os.write(file, b"record\\n")
                            fcntl.flock(lock, fcntl.LOCK_UN)
                        os.write(out, b"%d " % count)
                        os._exit(0)
                if any(os.wait()[1] for _ in range(6)):
                    sys.exit("a child has failed")
                print(sum(map(int, os.read(counts, 99).split())) - os.stat(path).st_size, "bytes lost")
                END
                """;
        assertEquals("0 bytes lost\n", shell(script).orThrow());
    }

    /**
     * Readers could get zeros if the kernel dropped the pages of a growing file, as it does when it
     * accepts a new modification time. That race is too rare for a test, so this one looks at the
     * pages. It also checks that the kernel still learns everything that it needs.
     */
    @Test
    void aFileThatGrowsBesideAReaderKeepsItsPagesButNotItsOldAttributes() {
        String script =
                """
                python3 - $A/growing $B/growing <<'END'
                import ctypes, mmap, os, subprocess, sys
                here, there = sys.argv[1:]
                def run(*command):
                    return subprocess.check_output(command, text=True).strip()
                writer = os.open(here, os.O_RDWR | os.O_CREAT, 0o644)
                reader = os.open(here, os.O_RDONLY)
                def append():
                    os.write(writer, b"x" * 4096)
                    os.pread(reader, 1, 0)
                def cached(form):
                    return run("stat", "--cached=always", "-c", form, here)
                for _ in range(20):
                    append()
                with mmap.mmap(reader, 0, access=mmap.ACCESS_COPY) as mapped:
                    resident = ctypes.create_string_buffer(20)
                    ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), len(mapped), resident)
                print("pages kept:", resident.raw.count(1) > 10)
                os.chmod(here, 0o666)
                run("setfacl", "-m", "g::r,o::r", here)
                append()
                print(cached("%a %s"))
                os.truncate(there, 10)
                os.chmod(there, 0o600)
                os.pwrite(writer, b"x", 10)
                print(os.lseek(reader, 0, os.SEEK_END), cached("%a"))
                END
                """;
        assertEquals("pages kept: True\n644 86016\n11 600\n", shell(script).orThrow());
    }

    /**
     * A direct read into a mapped page is lost if the kernel drops that page meanwhile. The test
     * looks at the pages, because that race is not certain.
     */
    @Test
    void aMappedFileKeepsItsPagesWhileItsHostUsesIt() {
        String script =
                """
                mkdir $A/mapped; cd $A/mapped
                python3 - $B/mapped/f <<'END'
                import mmap, os, re, subprocess, sys, time
                f = os.open("f", os.O_RDWR | os.O_CREAT)
                os.ftruncate(f, 65536)
                mapped = mmap.mmap(f, 65536)
                def kept():
                    return re.search(r"(?s)mapped/f\\n.*?Rss: +([0-9]+)", open("/proc/self/smaps").read())[1]
                for change in (mapped.flush, lambda: os.pwrite(f, b"y", 0), lambda: os.posix_fallocate(f, 0, 9)):
                    for use in ("stat f", "ls -l", "head -c1 f", "ln f g; rm g", ": >> f", "chmod 640 f; cat f"):
                        mapped[:] = b"x" * 65536
                        before = time.time_ns()
                        change()
                        subprocess.check_output(use, shell=True)
                        if os.stat("f").st_mtime_ns < before or kept() != "64":
                            print(use, os.stat("f").st_mtime_ns - before, kept())
                with open(sys.argv[1], "r+b") as there:
                    there.write(b"new")
                print(os.pread(f, 4, 0), mapped[:4])
                END
                """;
        assertEquals("b'newx' b'newx'\n", shell(script).orThrow());
    }

    /** The kernel discards all replies to GETATTR while a cached write extends the file. */
    @Test
    void aBusyAppenderHidesNeitherAnotherMountsDataNorItsChmod() {
        String script =
                """
                python3 - $A $B <<'END'
                import os, signal, sys, time
                here, there = (os.open(mount, os.O_RDONLY) for mount in sys.argv[1:])
                writer = os.open("busy", os.O_RDWR | os.O_CREAT, dir_fd=here)
                os.fchmod(writer, 0o666)
                reader = os.open("busy", os.O_RDONLY, dir_fd=here)
                child = os.fork()
                if child == 0:
                    signal.alarm(30)
                    while True:
                        os.write(writer, b"y" * 50)
                try:
                    time.sleep(0.1)
                    os.chmod("busy", 0o600, dir_fd=there)
                    os.seteuid(1234)
                    try:
                        os.open("busy", os.O_RDWR, dir_fd=here)
                    except PermissionError:
                        print("refused")
                    os.seteuid(0)
                    other = os.open("busy", os.O_WRONLY, dir_fd=there)
                    os.pwrite(other, b"record", 1 << 30)
                    os.close(other)
                    print(os.pread(reader, 6, 1 << 30))
                finally:
                    os.kill(child, signal.SIGKILL)
                    os.wait()
                END
                """;
        assertEquals("refused\nb'record'\n", shell(script).orThrow());
    }

    /** The mode changes and returns to its old value, but the kernel sees only the first change. */
    @Test
    void theKernelLearnsThatAWriteHasClearedSetuidOfAGrowingFile() {
        String script =
                """
                python3 - $A/setuid <<'END'
                import os, subprocess, sys
                path = sys.argv[1]
                writer = os.open(path, os.O_RDWR | os.O_CREAT)
                os.fchmod(writer, 0o777)
                reader = os.open(path, os.O_RDONLY)
                for _ in range(3):
                    os.write(writer, b"x")
                    os.pread(reader, 1, 100)
                appender = os.open(path, os.O_WRONLY | os.O_APPEND)
                os.fchmod(writer, 0o4777)
                os.seteuid(1234)
                os.write(appender, b"x")
                os.seteuid(0)
                os.close(appender)
                subprocess.run(["sleep", "0.05"])
                os.pwrite(writer, b"x", 4)
                os.stat(path)
                subprocess.run(["stat", "--cached=always", "-c", "%a", path])
                END
                """;
        assertEquals("777\n", shell(script).orThrow());
    }

    @Test
    void appendsFromBothMountsAtOnceLoseAndMixNothing() {
        String append =
                """
                append() { for i in $(seq 150); do echo "$1-$i-line" >> "$2"; done; }
                append a $A/log & append b $B/log & wait
                wc -l < $A/log; wc -l < $B/log; sort -u $B/log | wc -l; grep -vcE '^[ab]-[0-9]+-line$' $A/log || true
                """;
        assertEquals("300\n300\n300\n0\n", shell(append).orThrow());
    }

    /** The size goes to the server with the lease, while the program asks for it. */
    @Test
    @Tag(Tags.ALONE) // 2,400 lease transfers take half a minute of both cores.
    void whoHasAppendedSeesTheNewSizeWhileOthersAppendToo() {
        String append =
                """
                append() {
                    perl -e '
                        my ($file, $length) = @ARGV;
                        my $size = 0;
                        for my $i (1 .. 600) {
                            open(my $f, ">>", $file) or die "open: $!";
                            syswrite($f, "x" x $length) == $length or die "write: $!";
                            close($f);
                            my $seen = -s $file;
                            $seen >= $size + $length or die "$seen after $size + $length\n";
                            $size = $seen;
                        }' $1 $2
                }
                append $A/sizes 29 & one=$!
                append $A/sizes 13 & two=$!
                append $B/sizes 7 & three=$!
                append $B/sizes 11 & four=$!
                wait $one && wait $two && wait $three && wait $four && stat -c %s $A/sizes
                """;
        assertEquals("36000\n", shell(append).orThrow());
    }

    /** After an append of another mount, the kernel expects the next ones at a wrong place. */
    @Test
    void whoHasAppendedReadsItThroughAnOldHandleWhileOthersAppendToo() {
        String append =
                """
                echo start > $A/read-log
                perl -e '
                    use Fcntl;
                    my ($mine, $other) = @ARGV;
                    sysopen(my $old, $mine, O_RDONLY) or die "open: $!";
                    sysread($old, my $start, 100) or die "read: $!";
                    sysopen(my $log, $mine, O_WRONLY | O_APPEND) or die "open: $!";
                    sysopen(my $others, $other, O_WRONLY | O_APPEND) or die "open: $!";
                    my $missed = 0;
                    for my $i (1 .. 200) {
                        syswrite($others, "other\\n");
                        syswrite($log, "mine1\\n");
                        syswrite($log, "mine2\\n");
                        my $count = sysread($old, my $seen, 100);
                        $missed++ if $count != 18;
                        sysseek($old, 6 + 18 * $i, 0);
                    }
                    print "$missed missed\\n";' $A/read-log $B/read-log
                """;
        assertEquals("0 missed\n", shell(append).orThrow());
    }

    /**
     * An O_PATH descriptor has no name that the kernel could look up again after ESTALE, so it
     * keeps its file for a moment, as on a local disk.
     */
    @Test
    void aFileThatAnotherMountReplacedIsReachedOnlyThroughAnOldDescriptor() {
        String script =
                """
                echo old > $A/name
                perl -e '
                    my ($a, $b) = @ARGV;
                    my $path = 010000000;
                    sysopen(my $found, "$b/name", $path) or die "open: $!";
                    my $opens = sub {
                        open(my $f, "<", "/proc/self/fd/" . fileno($found)) or return "$!\n";
                        return <$f>;
                    };
                    print $opens->();
                    system("echo new > $a/next && mv $a/next $a/name") and die;
                    print $opens->();
                    open(my $f, "<", "$b/name") or die "open: $!";
                    print <$f>;
                ' $A $B
                """;
        assertEquals("old\nold\nnew\n", shell(script).orThrow());
    }

    @Test
    void aFileThatOneMountHasOpenSurvivesItsRemovalOnTheOther() {
        String script =
                """
                echo kept > $A/open; exec 3< $A/open; rm $B/open
                cat <&3; exec 3<&-; test ! -e $A/open
                """;
        assertEquals("kept\n", shell(script).orThrow());
    }

    /** The mount that asks the server for it knows what it did to both files. */
    @Test
    void namesThatChangePlacesAreTwoFilesWithNewTimes() {
        String script =
                """
                mkdir $B/places; echo one > $B/places/f; echo two > $B/places/g; sync $B/places
                cd $A/places; cat f g; before=$(stat -c %z f g)
                renameat2=316; if [ $(uname -m) = aarch64 ]; then renameat2=276; fi
                perl -e '($nr, $f, $g) = @ARGV; syscall($nr + 0, -100, $f, -100, $g, 2) == 0 or die "renameat2: $!"' $renameat2 f g
                cat f g; after=$(stat -c %z f g); test "$after" = "$(cd $B/places; stat -c %z f g)" && echo same
                sort -u <(echo "$before") <(echo "$after") | wc -l
                """;
        assertEquals("one\ntwo\ntwo\none\nsame\n3\n", shell(script).orThrow());
    }

    /** A file that is removed while its creator opens it is made once, and removed once. */
    @Test
    void everyFileThatIsMadeAndRemovedAtOnceIsCountedByBoth() {
        String script =
                """
                mkdir $A/race
                make() { set -C; n=0; while [ $n -lt 80 ]; do if : > $A/race/f; then n=$((n + 1)); fi; done; }
                make 2> /dev/null & maker=$!
                taken=0
                while kill -0 $maker 2> /dev/null; do
                    if rm $B/race/f 2> /dev/null; then taken=$((taken + 1)); fi
                done
                echo $((taken + $(ls $A/race | wc -l)))
                """;
        assertEquals("80\n", shell(script).orThrow(), "taken or left");
    }

    @Test
    void gitWorksInOneRepositoryFromBoth() {
        String script =
                """
                export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@b GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@b
                git init -q $A/repo; cd $A/repo; echo 1 > one; git add one; git commit -qm one
                cd $B/repo; echo 2 > two; git add two; git commit -qm two
                cd $A/repo; git log --format=%s; git status --short; git fsck --full 2>/dev/null
                """;
        String said = shell(script).orThrow();
        assertTrue(said.startsWith("two\none\n"), said);
    }

    /** In a namespace of its own, so that no mount is left however it ends. */
    private static final String INSIDE =
            """
            mkdir -p $A/in/dir/{tmpfs,bind,lower,cwd} $A/in/elsewhere; echo low > $A/in/dir/lower/f
            cat > $T/inside <<'END'
            set -e
            mount -t tmpfs t $B/in/dir/tmpfs; echo kept > $B/in/dir/tmpfs/f
            mount --bind /etc $B/in/dir/bind
            mount -t tmpfs t $T/o; mkdir $T/o/{upper,work,all}
            mount -t overlay o -o lowerdir=$B/in/dir/lower,upperdir=$T/o/upper,workdir=$T/o/work $T/o/all
            cd $B/in/dir/cwd
            look() {
                ls -lR $B/in > /dev/null
                cat $B/in/dir/tmpfs/f $T/o/all/f; test -e $B/in/dir/bind/passwd; /bin/pwd -P > /dev/null
            }
            look
            echo 1 > $A/in/elsewhere/x; look
            echo 2 > $A/in/dir/x; look
            mv $A/in/dir/x $A/in/dir/y; look
            for i in $(seq 8); do echo $i > $A/in/dir/a$i & echo $i > $B/in/dir/b$i; wait $!; done; look
            cd /; umount $B/in/dir/tmpfs; rmdir $A/in/dir/tmpfs; test ! -e $B/in/dir/tmpfs
            END
            mkdir $T/o; export A B T; unshare -m --propagation private bash $T/inside
            """;

    @Test
    void whatIsMountedOnADirectoryStaysWhileAnotherMountWorksBesideIt() {
        String script = "T=$(mktemp -d); trap 'rm -rf $T' EXIT\n" + INSIDE;
        assertEquals("kept\nlow\n".repeat(5), shell(script).orThrow());
    }

    /** As docker has it: whiteouts, opaque directories, copies of what is below. */
    @Test
    void overlayfsHasItsUpperDirectoryHere() {
        String script =
                """
                T=$(mktemp -d); trap 'rm -rf $T' EXIT; export A B T
                mkdir -p $A/layer/{upper,work} $T/{lower/sub,all}
                for f in removed renamed changed sub/f; do echo $f > $T/lower/$f; done
                cat > $T/inside <<'END'
                set -e
                over() { mount -t overlay o -o lowerdir=$T/lower,upperdir=$1/layer/upper,workdir=$1/layer/work $T/all; }
                over $A; cd $T/all
                rm removed; mv renamed new; echo more >> changed; rm -r sub; mkdir sub; echo made > sub/g
                cd /; umount $T/all; over $B; cd $T/all
                ls -R; cat new changed sub/g
                cd /; umount $T/all
                END
                unshare -m --propagation private bash $T/inside
                """;
        String seen = ".:\nchanged\nnew\nsub\n\n./sub:\ng\nrenamed\nchanged\nmore\nmade\n";
        assertEquals(seen, shell(script).orThrow());
    }

    /** Names are looked at first, so that both kernels know them, present or absent. */
    @Test
    void everyNameIsAsTheLastChangeOnEitherMountLeftIt() throws IOException {
        var random = new Random(1);
        Path[] roots = {Path.of(a, "names"), Path.of(b, "names")};
        var there = new TreeSet<String>();
        Files.createDirectory(roots[0]);
        for (String directory : List.of("d0", "d1", "d2", "d3")) {
            Files.createDirectory(roots[0].resolve(directory));
        }
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(NAMES_S);
        while (System.nanoTime() < end) {
            String name = "d" + random.nextInt(4) + "/" + random.nextInt(4);
            String other = "d" + random.nextInt(4) + "/" + random.nextInt(4);
            look(roots, there, name, other);
            Path root = roots[random.nextInt(2)];
            if (there.add(name)) {
                Files.createFile(root.resolve(name));
            } else if (random.nextBoolean()) {
                Files.move(root.resolve(name), root.resolve(other), REPLACE_EXISTING);
                there.remove(name);
                there.add(other);
            } else {
                Files.delete(root.resolve(name));
                there.remove(name);
            }
            look(roots, there, name, other);
        }
    }

    /** Workers on two hosts claim each job by a rename, as in a spool directory. */
    @ParameterizedTest
    @CsvSource({
        "file, todo, running",
        "file, both, both",
        "directory, todo, running",
        "directory, both, both"
    })
    void oneOfTwoEqualRenamesFails(String type, String from, String to) throws Exception {
        String spool = "spool-" + type + "-" + from;
        Path todo = Files.createDirectories(Path.of(a, spool, from));
        Files.createDirectories(Path.of(a, spool, to));
        for (int job = 0; job < CLAIMS; job++) {
            Path made = todo.resolve("job" + job);
            var _ = type.equals("file") ? Files.createFile(made) : Files.createDirectory(made);
        }
        if (type.equals("directory")) {
            // A cached old name of a directory is a remaining case of decision 0124. The first
            // kernel drops these names within 1.25 s after another mount's change (decision 0090).
            Files.createFile(Path.of(b, spool, from, "other"));
            await().pollDelay(Duration.ofSeconds(2)).until(() -> true);
        }
        var random = new Random(1);
        try (var workers = Executors.newFixedThreadPool(2)) {
            for (int job = 0; job < CLAIMS; job++) {
                Path old = Path.of(spool, from, "job" + job);
                Path claimed = Path.of(spool, to, "claimed" + job);
                var first = workers.submit(() -> claims(Path.of(a), old, claimed, random));
                var second = workers.submit(() -> claims(Path.of(b), old, claimed, random));
                assertEquals(1, first.get() + second.get(), "successful renames of " + old);
            }
        }
    }

    /** The first kernel still has an entry for the directory's old name, and entries below it. */
    @ParameterizedTest
    @CsvSource({"done", "todo"})
    void aDirectoryThatAnotherMountHasMovedCanBeMovedOn(String target) throws Exception {
        String spool = "moved-to-" + target;
        Files.createDirectories(Path.of(a, spool, "running"));
        Files.createDirectories(Path.of(a, spool, "done"));
        Files.createDirectories(Path.of(a, spool, "todo/job/input"));

        Files.move(Path.of(b, spool, "todo/job"), Path.of(b, spool, "running/job"), ATOMIC_MOVE);
        Files.move(Path.of(a, spool, "running/job"), Path.of(a, spool, target, "2"), ATOMIC_MOVE);
        assertTrue(Files.isDirectory(Path.of(b, spool, target, "2/input")));
    }

    /** The kernel's retry walks no path, so it locks the old parent again at once. */
    @Test
    void aMovedDirectoryCanBeMovedBackBetweenOpenDirectories() {
        shell(
                        """
                for i in 1 2 3; do
                    mkdir -p $A/back$i/{running,todo/job/input}; exec 3<$A/back$i/running 4<$A/back$i/todo
                    mv $B/back$i/todo/job $B/back$i/running
                    python3 -c 'import os; os.rename("job", "2", src_dir_fd=3, dst_dir_fd=4)'
                    test -d $B/back$i/todo/2/input
                done
                """)
                .orThrow();
    }

    /** Returns 1 when the rename succeeds, else 0. */
    private static int claims(Path mount, Path old, Path claimed, Random random)
            throws IOException {
        LockSupport.parkNanos(random.nextLong(3_000_000));
        try {
            Files.move(mount.resolve(old), mount.resolve(claimed), ATOMIC_MOVE);
            return 1;
        } catch (NoSuchFileException _) {
            return 0;
        }
    }

    private static void look(Path[] roots, Set<String> there, String... names) {
        for (Path root : roots) {
            for (String name : names) {
                assertEquals(there.contains(name), Files.exists(root.resolve(name)), root + name);
            }
        }
    }
}
