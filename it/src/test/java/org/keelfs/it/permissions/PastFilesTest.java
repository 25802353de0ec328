package org.keelfs.it.permissions;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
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

/**
 * The commands diff, versions, restore and watch: for root, for a person, and in a private volume.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class PastFilesTest {
    private static final String FUNCTIONS =
            """
        cd $M; umask 022
        trap 'echo "failed: $BASH_COMMAND" >&2; kill $(jobs -p) 2>/dev/null' ERR
        # All that a restore brings back.
        state() ( cd $1; find . -printf '%p %y %m %U %G %n %T@ %l\\n' | sort; find . -type f | sort | xargs md5sum; find . | sort | xargs getfattr -hd -m - )
        inodes() { stat -c %i "$@"; }
        await() { until grep -qF -- "$1" $2; do kill -0 $watcher; sleep 0.05; done; }
        """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @TempDir static Path home;
    private Devices devices;

    @BeforeAll
    void start() {
        devices =
                new Devices(
                        Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run")),
                        home);
        devices.cluster().environment().put("M", devices.cluster().mount().toString());
    }

    @AfterAll
    void stop() {
        if (devices != null) {
            devices.close();
        }
    }

    private void logIn(String user, int uid) {
        run("on %1$s login $(admin user add %1$s --uid %2$d --volume main)".formatted(user, uid));
    }

    private void run(String script) {
        devices.run(FUNCTIONS + script);
    }

    @Test
    void rootRestoresATreeAndUndoesThat() {
        run(
                """
        mkdir -p tree/{dir/sub,gone,kind} outside; echo outside >outside/file; cd tree
        for name in same short long hidden a b pair solo dir/sub/file gone/file; do seq 2000 | sed "s|^|$name|" >$name; done
        head -c 3M /dev/urandom >big; truncate -s 70M sparse; ln pair gone/pair; ln -s same symlink; mkfifo fifo
        chown 7:8 gone gone/file; chmod 4750 gone/file; setfacl -m u:9:r gone/file; setfacl -dm u:9:rx gone; setfattr -n user.k -v old long
        kept=$(inodes same short long hidden big a b pair solo dir dir/sub/file); touched=$(stat -c %z same); cd ..
        old=$(state tree); admin snapshot create old
        (
          cd tree; truncate -s 5 short; echo more >>long; setfattr -n user.k -v new long; chmod 600 long; rm -r gone fifo sparse symlink kind
          for name in hidden big; do printf X | dd of=$name conv=notrunc,fsync status=none; touch -r ../.snapshots/old/tree/$name $name; done
          mv a c; mv b a; mv c b; mv dir renamed; ln -s ../outside gone; echo file >kind; mkdir -p symlink/new; ln solo symlink/new/solo; echo more >>solo
        )
        new=$(state tree); admin snapshot create new
        admin snapshot diff old new >$HOME/diff
        for line in 'renamed    /tree/dir/ -> /tree/renamed/' 'contents   /tree/hidden' 'removed    /tree/gone/pair' 'added      /tree/symlink/new/'; do grep -qxF "$line" $HOME/diff; done
        same 0 $(grep -cE 'same|sub' $HOME/diff)

        said=$(admin restore tree --from old)
        same "$old" "$(state tree)"; same outside $(cat outside/*)
        (cd tree; same "$kept" "$(inodes same short long hidden big a b pair solo dir dir/sub/file)"; same "$touched" "$(stat -c %z same)")
        eval "${said#*To undo: }"
        same "$new" "$(state tree)"
        same 'added contents' "$(admin versions /tree/hidden --json | sed -n 's/.*"change" : "\\(.*\\)".*/\\1/p' | head -2 | xargs)"
        before=$(ls .snapshots); admin restore $M/tree --from old --to $M/copy; same "$old" "$(state copy)"; same "$before" "$(ls .snapshots)"
        """);
    }

    @Tag(Tags.WORKLOADS)
    @Test
    void aPersonOverwritesOnlyByForceAndRemovesNothing() {
        logIn("bob", 1500);
        run(
                """
        chmod 755 .; mkdir -m 700 hers; echo old | tee hers/{changed,deleted}; chown -R 1500:1500 hers; echo secret >hers/roots; chmod 600 hers/roots
        admin snapshot create hers; before=$(ls .snapshots)
        echo new | tee hers/{changed,added}; rm hers/{deleted,roots}
        fails 'changed: it exists and differs' device bob restore hers --from hers
        same 'new new old' "$(cat hers/* | xargs)"
        fails 'roots: permission denied' device bob restore hers --from hers --force
        same 'added changed deleted' "$(ls -A hers | xargs)"; same 'new old old' "$(cat hers/* | xargs)"; same "$before" "$(ls .snapshots)"
        """);
    }

    @Tag(Tags.WORKLOADS)
    @Test
    void theOwnerOfAPrivateVolumeSeesPlainNames() {
        logIn("alice", 1501);
        run(
                """
        admin quota set --new-private-volumes --size 100G --files 1000000
        cd $HOME; on alice volume create diary --private --replicas 1
        diary() { device alice "$@" --volume diary; }
        echo dear | diary put - days/monday; diary snapshot create first
        mkfifo pipe; head -1 <pipe >events & reader=$!
        XDG_CONFIG_HOME=$HOME/alice keelfs watch /days --volume diary >pipe 2>ready & watcher=$!
        await watching ready
        printf 'mkdir other\\nunlink days/monday\\n' | diary batch -; wait $reader
        same 'remove /days/monday' "$(cat events)"
        diary snapshot diff first --json | grep -F '"before":["/days/monday"],"after":[]'
        diary restore days --from first; same dear $(diary get days/monday -)
        wait $watcher; same 'keelfs watch: watching /days' "$(cat ready)"

        head -2 <pipe >events & reader=$!
        XDG_CONFIG_HOME=$HOME/alice keelfs watch /other --volume diary >pipe 2>again & watcher=$!
        await watching again
        latin1() { grep -o 'm.xf.' | sort | tr -d '\\n'; }; both='m\\xf6m\\xfc'
        printf 'create other/%s\\n' 'm\\xfc' 'm\\xf6' | diary batch -; wait $reader
        same "$both" "$(latin1 <events)"; same "$both" "$(diary ls other | latin1)"
        same "$both" "$(diary snapshot diff first | latin1)"
        diary ls other --json | grep -F '"m\\\\xfc"'; diary snapshot diff first --json | grep -F '"/other/m\\\\xfc"'
        echo 'mkdir other/last' | diary batch -; wait $watcher
        """);
    }
}
