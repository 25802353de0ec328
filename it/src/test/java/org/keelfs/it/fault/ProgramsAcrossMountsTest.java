package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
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

/** Habits of everyday programs that work on a local disk, and have failed on a mount. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class ProgramsAcrossMountsTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
    }

    private String shell(String script) {
        String names =
                "export LC_ALL=C A='%s' B='%s' T='%s'%n"
                        .formatted(cluster.mount(1), cluster.mount(2), directory);
        return cluster.shell(names + script, Duration.ofMinutes(2)).orThrow();
    }

    /** A container with `-v FILE:FILE` has no open handle, but still reads the old file. */
    @Test
    void aBindMountedFileOutlivesItsName() {
        String script =
                """
                mkdir $A/bound; echo old >$A/bound/conf; sync $A/bound/conf; : >$T/conf
                unshare --mount sh -ec 'mount --bind $A/bound/conf $T/conf; sed -i s/old/new/ $A/bound/conf
                    sleep 6; cat $T/conf $A/bound/conf'
                """;
        assertEquals("old\nnew\n", shell(script));
    }

    /** Samba opens each file like this. The kernel does not repeat fstat(2) after ESTALE. */
    @Test
    void aPathDescriptorOfAFileThatAnotherMountReplacedStillWorks() {
        String script =
                """
                python3 - $A $B <<'END'
                import os, sys
                here, there = sys.argv[1:]
                for name in "old", "new":
                    with open(f"{there}/{name}", "w") as file:
                        file.write(name)
                path = os.open(f"{here}/old", os.O_PATH)
                os.fstat(path)
                os.rename(f"{there}/new", f"{there}/old")
                print([os.fstat(path).st_nlink for _ in range(3)], open(f"/proc/self/fd/{path}").read())
                END
                """;
        assertEquals("[0, 0, 0] old\n", shell(script));
    }

    /** The kernel keeps the expired name, and with it the inode. */
    @Test
    void aRemovedFileThatTheKernelKnowsOnlyByAnOldNameFreesItsSpace() {
        String script =
                """
                usage() { getfattr --only-values --absolute-names -n system.keelfs.usage $A | cut -d' ' -f1; }
                mkdir $A/moved; truncate -s 1T $A/moved/first; sync $A/moved/first; stat $A/moved/first >/dev/null
                mv $B/moved/first $B/moved/second; rm $A/moved/second
                for i in $(seq 150); do [ $(usage) -gt 1000000000000 ] || { echo freed; break; }; sleep 0.1; done
                """;
        assertEquals("freed\n", shell(script));
    }

    @Test
    void aWorkingDirectoryThatAnotherMountRemovedGivesEnoent() {
        String script =
                """
                mkdir $A/removed; cd $A/removed; ls; rmdir $B/removed
                { ls . || true; touch f || true; mkdir d || true; } 2>&1 | sed 's/.*: //'
                """;
        assertEquals("No such file or directory\n".repeat(3), shell(script));
    }

    /** HDF5 locks its files like this. The kernel reports the last close only afterwards. */
    @Test
    void aFlockEndsWithTheCloseAlsoForAnotherMount() {
        String script =
                """
                python3 - $A/closed $B/closed <<'END'
                import fcntl, os, sys
                paths = sys.argv[1:]
                open(paths[0], "w").close()
                for turn in range(200):
                    with open(paths[turn % 2]) as file:
                        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                with open(paths[0]) as held, open(paths[1]) as other:
                    fcntl.flock(held, fcntl.LOCK_EX)
                    try:
                        fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    except BlockingIOError:
                        print("a lock that is held is refused")
                END
                """;
        assertEquals("a lock that is held is refused\n", shell(script));
    }

    @Test
    void aFlockConversionWithoutWaitingLetsNoWriterIn() {
        String script =
                """
                python3 - $A/converted $B/converted <<'END'
                import fcntl, os, sys, threading, time
                here, there = (os.open(path, os.O_RDWR | os.O_CREAT) for path in sys.argv[1:])
                written = []
                def write():
                    time.sleep(0.05)
                    fcntl.flock(there, fcntl.LOCK_EX)
                    written.append("a writer came between")
                    fcntl.flock(there, fcntl.LOCK_UN)
                fcntl.flock(here, fcntl.LOCK_SH)
                fcntl.flock(there, fcntl.LOCK_SH)
                threading.Thread(target=write).start()
                try:
                    fcntl.flock(here, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    print(*written, end="")
                except BlockingIOError:
                    pass
                os.close(here)
                END
                """;
        assertEquals("", shell(script));
    }

    /** RWF_NOAPPEND needs Linux 6.9. */
    @Test
    void theAppendFlagsOfPwritev2Count() {
        String script =
                """
                python3 - $A/flags $B/flags <<'END'
                import errno, os, sys
                files = [os.open(path, os.O_WRONLY | os.O_CREAT) for path in sys.argv[1:]]
                for turn in range(10):
                    os.pwritev(files[turn % 2], [b"%d" % turn], 0, os.RWF_APPEND)
                appender = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
                try:
                    os.pwritev(appender, [b"ab"], 0, 0x20)
                except OSError as error:
                    if error.errno != errno.EOPNOTSUPP:
                        raise
                    os.pwrite(files[0], b"ab", 0)
                os.write(appender, b"!")
                os.write(os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND), b"??")
                try:
                    os.pwritev(appender, [b"c"], 11, 0x20)
                except OSError:
                    os.pwrite(files[0], b"c", 11)
                print(open(sys.argv[2]).read())
                END
                """;
        assertEquals("ab23456789!c?\n", shell(script));
    }
}
