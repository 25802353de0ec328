package org.keelfs.it.cluster;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code scripts/mount-supervisor} with a shell script as its child, and without FUSE. */
final class MountSupervisorTest {
    @TempDir Path directory;

    private void run(String script) {
        Shell.bash(
                        directory,
                        Map.of("ROOT", System.getProperty("keelfs.root")),
                        ". \"$ROOT/it/src/test/resources/supervisor/lib.sh\"\n" + script,
                        Duration.ofMinutes(1))
                .orThrow();
    }

    @Test
    void aCleanExitEndsTheMountWithoutAWord() {
        run(
"""
mounted restartable; child 'tell stopping ending; exit 3'
ends 3; [ ! -s log ]
""");
    }

    @Test
    void aCrashedChildGetsASuccessor() {
        run(
"""
export KEELFS_PID_FILE=$PWD/pid; mounted restartable; echo $pid >pid
crash; next successor; logged 'a new process takes over'; await grep -qx $pid pid; [ ! -s abort ]
""");
    }

    /** A JVM does that to apply the setting heap. Its first thread is a zombie meanwhile. */
    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.gcc", matches = "true")
    void aChildThatExecutesItselfFromAThreadHasNotCrashed() {
        run(
"""
gcc -pthread -o again -x c - <<'END'
#include <pthread.h>
#include <unistd.h>
void *run(void *line) { usleep(500000); execv(*(char **) line, line); return 0; }
int main(int count, char **line) { pthread_t t; pthread_create(&t, 0, run, line + 1); pthread_exit(0); }
END
mounted restartable; crash; next successor; before=$pid
child 'exec ./again "$0"'; next successor; [ $pid = $before ]
""");
    }

    @Test
    void aCrashEndsAMountThatIsNotRestartable() {
        run(
"""
mounted; crash; ends 137; logged 'unsaved changes may be lost'
""");
    }

    @Test
    void fiveCrashesInARowEndTheMount() {
        run(
"""
mounted restartable
for _ in 1 2 3 4; do crash; next successor; done
crash; ends 137; logged '5 processes in a row'
""");
    }

    @Test
    void aSettledProcessResetsTheCountOfCrashes() {
        run(
"""
mounted restartable
for _ in 1 2 3 4; do crash; next successor; done
crash settled; next successor; [ ! -s abort ]
""");
    }

    @Test
    void aFailedTakeoverEndsTheMount() {
        run(
"""
mounted restartable; crash; next successor
child 'tell failed; exit 3'; ends 3; logged 'no process can take it over'
""");
    }

    @Test
    void aFailingStandbyLeavesTheChildInCharge() {
        run(
"""
mounted restartable "'start token'"; first=$pid; next standby
output=/proc/$first/fd/$(tr '\\0' '\\n' </proc/$first/environ | awk '/^KEELFS_SUPERVISOR=/ {print $7}')
child 'echo why; exit 2'; await grep -q exited $output; [ "$(xargs <$output)" = 'token why exited 2' ]
pid=$first; child 'tell ending; exit 0'; ends 0
""");
    }

    @Test
    void aSignalDuringTheHandoverReachesTheNewProcessOnceItRuns() {
        run(
"""
mounted restartable "'start token'"; first=$pid; next standby; standby=$pid
kill $supervisor; next TERM; [ $pid = $first ]; child 'tell released; exit 0'; await is_gone $first
pid=$standby; child 'sleep 0.2; echo "prepared $$" >>events; tell "running $$"'
next prepared; next TERM; [ $pid = $standby ]; child 'tell ending; exit 0'; ends 0
""");
    }

    @Test
    void aHungChildIsReplaced() {
        run(
"""
KEELFS_HANG_SECONDS=1 mounted restartable alive; first=$pid
await logged "process $first does not respond"; next successor; is_gone $first
""");
    }

    @Test
    void aChildThatHangsWhileItStopsIsReplaced() {
        run(
"""
KEELFS_HANG_SECONDS=1 mounted restartable stopping alive; next successor; logged 'does not respond'
""");
    }

    @Test
    void aSuccessorEndsTheMountOfAChildThatDiesWhileItStops() {
        run(
"""
mounted restartable; crash stopping; next successor
child 'tell "running $$"'; next TERM; child 'tell stopping ending; exit 3'; ends 3
""");
    }

    @Test
    void aSuccessorEndsTheMountOfAChildThatDiesAfterASignal() {
        run(
"""
mounted restartable; kill $supervisor; next TERM; crash; next successor
child 'tell "running $$"'; next TERM; child 'tell stopping ending; exit 0'; ends 0
""");
    }

    @Test
    void aMountThatStopsEndsEvenIfEachProcessSettlesAndCrashes() {
        run(
"""
mounted restartable
for _ in 1 2 3 4; do child 'tell stopping settled; exit 1'; next successor; done
child 'tell stopping settled; exit 1'; ends 1
""");
    }
}
