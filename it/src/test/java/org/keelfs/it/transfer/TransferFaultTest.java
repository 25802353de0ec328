package org.keelfs.it.transfer;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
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

/** Imports that are killed, evicted or out of quota, and those of a person. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class TransferFaultTest {
    private static final Duration SHELL = Duration.ofSeconds(300);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
        cluster.environment().putAll(TransferTest.environment(cluster, directory));
        run(
                "mkdir -p $LOCAL/tree/{1..10}; for file in $LOCAL/tree/{1..10}/{1..100}; do echo $file >$file; done");
    }

    private void run(String script) {
        cluster.shell(TransferTest.FUNCTIONS + script, SHELL).orThrow();
    }

    /** A signal may come too late. The tree must be right in any case. */
    @Test
    void anImportThatHasLostItsSessionDoesNotSucceedWithMissingFiles() {
        run(
                """
        begin() { "$CHECKOUT/scripts/keelfs" import $LOCAL/tree --to $1 --dir $RUN & until [ -e $1 ]; do sleep 0.05; done; sleep 0.4; }
        begin killed; killed=$!; kill -KILL $killed || true
        begin stopped; stopped=$!; kill -STOP $stopped || true
        find killed stopped -type f -exec cat {} + >/dev/null
        kill -CONT $stopped || true
        wait $stopped || k import $LOCAL/tree --to stopped
        k import $LOCAL/tree --to killed
        equal $LOCAL/tree killed; equal $LOCAL/tree stopped
        """);
    }

    @Test
    void aFullQuotaEndsTheImport() {
        run(
                """
        mkdir limited; sync limited; k quota set /limited --files 150
        if k import $LOCAL/tree --to limited 2>$LOCAL/said; then false; fi
        [ $(wc -l <$LOCAL/said) = 1 ]; grep -qi quota $LOCAL/said
        """);
    }

    @Test
    void aPersonCopiesHerPrivateVolume() {
        run(
                """
        her() { "$CHECKOUT/scripts/keelfs" "$@"; }
        cd $LOCAL; mkdir -p own/dir; echo text >own/dir/file; ln own/dir/file own/hard; ln -s dir own/link
        setfattr -n user.note -v secret own/hard; chmod 4755 own/hard; chmod 555 own/dir
        her login $(k user add alice) <<<her-password >/dev/null
        k quota set --new-private-volumes --size 100G --files 1000000
        for volume in diary copy; do her volume create $volume --private --replicas 1 <<<her-password; done
        her import own --volume diary; her snapshot create a --volume diary
        her export a --volume diary | her import --volume copy
        printf 'rename dir moved\\nexchange hard link\\n' | her batch - --volume diary
        her snapshot create b --volume diary
        her export b --since a --volume diary | her import --volume copy
        her snapshot create b --volume copy
        for volume in diary copy; do
            mkdir $volume; her export b --volume $volume | tar -C $volume -xp --xattrs --numeric-owner
        done
        equal diary copy
        [ "$(cat copy/link) $(stat -c '%a %h' copy/moved/file) $(getfattr --only-values -n user.note copy/link)" = "text 755 2 secret" ]

        her volume create parts --private --replicas 1 <<<her-password
        mkdir mounted; trap 'umount -l $LOCAL/mounted || true; wait' EXIT
        her mount diary mounted >mount.log 2>&1 & timeout 60 sh -c 'until mountpoint -q mounted; do sleep 0.1; done'
        head -c 1M /dev/urandom >mounted/image; chmod 444 mounted/image; her snapshot create c --volume diary
        chmod 644 mounted/image; echo more >>mounted/image; her snapshot create d --volume diary
        her export c --since b --volume diary | her import --volume copy
        her export c --volume diary | her import --volume parts --to part
        her export d --since c --volume diary >patch; [ $(stat -c %s patch) -lt 30000 ]
        her import patch --volume copy; her import patch --volume parts --to part
        her get image whole --volume copy; her get part/image part --volume parts
        cmp mounted/image whole; cmp mounted/image part
        """);
    }
}
