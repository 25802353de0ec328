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

/** GNU tar and restic, and the commands that bring files back. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.WORKLOADS)
final class BackupToolsTest {
    private static final String FUNCTIONS =
            """
            mkdir m; cleanup() { umount -l m; }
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
    void backupsFromSnapshotsAreIncremental() {
        run(
                """
                export RESTIC_REPOSITORY=$PWD/repository RESTIC_PASSWORD=secret RESTIC_CACHE_DIR=$PWD/cache; restic init -q
                mkdir $A/d; for f in a b c; do echo $f >$A/d/$f; done; sleep 1
                for day in 1 2; do
                    began=$(date +%s); admin snapshot create $N-$day
                    echo later >>$A/d/b
                    admin mount main:/$N $PWD/m -o snapshot=$N-$day >>log 2>&1 & await '[ -e m/d ]'
                    findmnt -no OPTIONS $PWD/m | grep -q '^ro,nosuid,nodev'
                    is $(stat -c %i m/d/a) $(stat -c %i $A/d/a); exits 1 touch m/new; says Read-only
                    touch state; cp state next; tar -c -g next --no-check-device -f $day.tar -C m .
                    sed -zi "1s/[0-9]*$/$began/; 2s/.*/0/" next; mv next state
                    exits 0 restic backup m; $KEELFS umount m
                done
                says 'Files: *0 new, *1 changed, *2 unmodified'
                is "$(tar -tf 2.tar | grep -v /$)" ./d/b
                admin import 1.tar --to $N/back; zstd <2.tar | admin import --to $N/back
                diff -r $D/mnt1/.snapshots/$N-2/$N/d $B/back/d
                exits 4 admin snapshot remove $N-1 none; admin snapshot remove $N-1 $N-2
                [ ! -e $D/mnt1/.snapshots/$N-2 ]
                """);
    }

    @Test
    void restoreTellsWhatItRemoves() {
        run(
                """
                for f in same changed gone; do seq 200000 >$A/$f; done; admin snapshot create $N
                echo more >>$A/changed; rm $A/gone; mkdir $A/new; touch $A/new/f
                is "$(admin restore $A --from $N --dry-run | xargs)" "overwrite $A/changed create $A/gone remove $A/new remove $A/new/f"
                is "$(ls $B | xargs)" 'changed new same'
                exits 0 script -qec "$KEELFS restore $A --from $N --dir $D" /dev/null; says 'Removed 2 entries'; says '4 of 4 entries'
                exits 0 admin restore $A --from $N --dry-run; says 'Nothing differs'
                ln -f $A/same $A/twin; admin snapshot create $N-2; rm $A/twin; cp -a $A/same $A/twin; setfacl -dm u:5:r $A
                is "$(admin restore $A --from $N-2 -n | xargs)" "overwrite $A overwrite $A/twin"
                """);
    }

    @Test
    void restoreLeavesABlockDeviceInUse() {
        run(
                """
                admin block create $N --size 1M; admin snapshot create $N
                serve $N; qemu-io -f raw -c 'write -P 7 0 64k' $(<uri)
                exits 1 admin restore block-devices/$N --from $N; says 'is in use by .*left as it is'
                qemu-io -f raw -c 'read -P 7 0 64k' $(<uri); kill $server; wait $server || true
                admin block create newer --size 1M; serve newer
                exits 1 admin restore block-devices --from $N; says 'newer: .*is in use by'
                cmp -n 1M $D/mnt1/block-devices/$N /dev/zero; [ -e $D/mnt1/block-devices/newer ]
                kill $server; wait $server || true
                """);
    }

    @Test
    void anInterruptedRestoreEndsWithItsAdvice() {
        run(
                """
                for f in $(seq 1000 1999); do echo $f >$A/$f; done
                hash=$(printf 1999 | sha256sum | head -c 32); mkdir $A/.keelfs-restore-$hash
                created=$(admin snapshot create $N --json | grep -o '[0-9-]*T[0-9:]*Z'); rm $A/*
                $KEELFS restore $A --from $N --dir $D >printed 2>said & restore=$!
                await '[ -n "$(ls $B)" ]'; kill $restore; wait $restore || true
                is "$(<said)" "interrupted: run the command again to finish the restore; the undo above is for both runs"
                touch $A/.keelfs-restore-$(date -d $created +%s)-$hash
                exits 0 admin restore $A --from $N; is "$(grep Removed said)" ''
                diff -r $D/mnt1/.snapshots/$N/$N $A
                """);
    }

    @Test
    void aQuotaKeepsItsOtherLimitAndAFailedPutLeavesNothing() {
        run(
                """
                admin quota set /$N --size 1M; admin quota set /$N --files 50
                limits() { df -BM --output=size,itotal $B | tail -1 | xargs; }; is "$(limits)" '1M 50'
                mkdir tree; head -c 3M /dev/urandom >tree/large
                exits 1 admin put tree/large $N/x/y/large; is "$(ls -A $B)" ''
                exits 1 admin import tree --to $N; says "the quota of /$N is exceeded"
                admin quota set /$N --no-size; admin put tree/large $N/x/y/large; cmp tree/large $B/x/y/large
                is "$(limits | cut -d' ' -f2)" 50
                """);
    }
}
