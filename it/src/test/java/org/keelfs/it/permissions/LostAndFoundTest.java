package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Limited mounts lose a right, and with it their sessions, while they have unsynced bytes. */
@Tag(Tags.FAULTS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class LostAndFoundTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path home;

    @Test
    void eachUserFindsTheBytesInADirectoryOfTheirOwn() {
        try (var mounts = new LimitedMounts(directory, home)) {
            mounts.cluster().environment().put(ConfigFile.environmentName("dirty-age"), "600s");
            mounts.start();
            String found =
                    mounts.run(
                            """
    await() { for i in $(seq 1200); do eval "$1" &>/dev/null && return; sleep 0.05; done; echo "never: $1" >&2; exit 1; }
    # The writer keeps the file open: a close would store the bytes if the disk is nearly full.
    hold() {
      setpriv --reuid $1 --regid $1 --clear-groups perl -e \\
        'open F, "+<", $ARGV[0] or die; syswrite F, "new" or die; syswrite STDOUT, "held"; sleep 300' $2 >held.$3 &
      writers+=" $!"; await "[ -s held.$3 ]"
    }
    writers=; trap 'kill $writers || true' EXIT
    alice keelfs volume create diary --private --replicas 1 --password-file - <<<her-password >/dev/null
    install -d -o 1 -g 1 private; start private alice keelfs mount diary
    alice sh -c 'echo old >private/secret-name; sync private/secret-name'
    mkdir -m 755 root/home; install -d -o 1001 root/home/{own,own/deep}; install -d -m 1777 root/shared
    echo old | tee root/home/own/deep/a root/shared/{b,foreign} >/dev/null
    chown 1001 root/home/own/deep/a; chown 2500 root/shared/foreign; chmod 666 root/shared/*
    # Other users have taken the names in advance.
    install -d -m 777 -o 2500 root/shared/lost+found-1500; install -d -m 777 -o 1001 root/home/own/lost+found
    sync root/home/own/deep/a root/shared/*
    hold 1001 host/home/own/deep/a 1; hold 1001 host/shared/foreign 2; hold 1 person/shared/b 3; hold 1 private/secret-name 4

    paused=$(pgrep -f "java .* $HOME/(host|person|private)$"); kill -STOP $paused
    keelfs session list --dir "$RUN" | awk -v own="$RUN/" 'NR > 1 && !index($0, own) { print $1 }' |
      xargs -P 3 -n 1 keelfs session evict --dir "$RUN" &>evictions || cat evictions
    kill -CONT $paused
    await '[ $(cat host.log person.log private.log | grep -cE "are kept in|for the next mount") = 4 ]'
    grep '/shared/foreign wait in .*spool' host.log | grep -o 'lost+found does not.*'
    (cd root; find . -path '*lost+found*' -printf '%p %m %U\\n' | sed -E 's|/[^/]*Z|/TIME|; s|/[0-9]+-|/N-|; s|-[0-9a-f]{8}|-X|' | LC_ALL=C sort)
    as 1001 sh -c 'cat host/home/own/lost+found-*/*/*'
    alice sh -c '! cat private/secret-name' 2>&1 | grep -o 'Input/output error'
    alice sh -c 'cat person/shared/lost+found-1500-*/*/* private/lost+found/*/*-secret-name private/secret-name'
    alice sh -c 'getfattr -d private/lost+found/*/*' | grep ^user
    if grep -rla secret-name "$RUN"/data/metadata1 "$RUN"/log; then exit 1; fi
    # These logs have warnings.
    for log in *.log; do mv $log $log.evicted; done
    """);
            assertEquals(
                    """
    lost+found does not take them: this host may not act as the owner of the file
    ./home/own/lost+found 777 1001
    ./home/own/lost+found-X 700 1001
    ./home/own/lost+found-X/TIME 700 1001
    ./home/own/lost+found-X/TIME/N-a 600 1001
    ./shared/lost+found-1500 777 2500
    ./shared/lost+found-1500-X 700 1500
    ./shared/lost+found-1500-X/TIME 700 1500
    ./shared/lost+found-1500-X/TIME/N-b 600 1500
    new
    Input/output error
    new
    new
    old
    user.keelfs.path="/secret-name"
    user.keelfs.ranges="0+4"
    """,
                    found);
        }
    }
}
