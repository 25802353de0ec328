package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Exports, mirrors and fsck with a sector that has no good copy. */
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class LostSectorTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void oneBadFileStopsNothingElse() throws IOException {
        try (var hosts =
                new HostScripts(
                        Cluster.builder()
                                .nodes(1)
                                .replicas(1)
                                .mounts(2)
                                .setting("heartbeat", "500ms"),
                        directory)) {
            hosts.run(
                    """
                    set -o pipefail; admin volume create copy --replicas 1; mkdir copy; cleanup() { umount -l copy; }
                    admin mount copy copy >mount.log 2>&1 & await 'mountpoint -q copy'; T=copy/$N
                    send() { admin snapshot create $1; admin export "$@" | admin import --volume copy ${IMPORT:-}; }
                    mkdir $A/dir; echo old >$A/dir/video; send mon
                    head -c 8M /dev/urandom >bytes; cp bytes $A/dir/video; sync $A/dir/video; ln $A/dir/video $A/link; seq 9 >$A/doc; rot node1 4000000
                    exits 1 timeout 20 md5sum $B/link; says 'Input/output error'
                    exits 1 send tue --since mon; says 'import: .*dir/video: the export could not read'; cmp $A/doc $T/doc; is "$(<$T/dir/video)" old
                    mv $A/dir $A/moved; rm $A/link; seq 8 >$A/doc
                    exits 1 send wed --since tue; says 'moved/video: the export could not read'; says '1 entry is'; cmp $A/doc $T/doc
                    admin export wed >wed.tar || true; exits 2 tar -xf wed.tar ./$N/doc; cmp $N/doc $A/doc

                    up --nodes 3; admin volume set main --replicas 3; admin volume set copy --replicas 1; exits 1 timeout 20 md5sum $B/moved/video; says 'Input/output error'
                    ln $A/moved/video $A/again; sync $A; exits 8 admin fsck --deep
                    for path in /$N/moved/video /$N/again /.snapshots/tue/$N/ /.snapshots/wed/$N/moved/video; do says main:$path; done
                    admin fsck --repair --punch-holes; shows '^healthy'; admin fsck --deep
                    { cmp -l bytes $D/mnt2/.snapshots/tue/$N/link || true; } | awk '$3 != 0 || NR > 8192 { exit 1 } END { if (!NR) exit 1 }'
                    rm $A/again $A/moved/video; send thu --since wed; diff -r $A $T

                    mkdir -p $A/tree/deep; touch $A/tree/deep/f; cp bytes $A/z; mv $A/doc $A/doc2; admin snapshot create fri; admin export fri --since thu >stream
                    truncate -s 4M stream; exits 1 admin import stream --volume copy; admin snapshot remove fri
                    rm -r $A/tree $A/doc2 $A/moved; echo file >$A/tree; ! send sat --since thu 2>said || exit 1; says 'with --delete'
                    IMPORT=--delete send sun; diff -r $A $T; rm $A/z; send next --since sun; diff -r $A $T
                    """);
        }
    }

    @Test
    void replicasWithDifferentBadSectorsGiveAllBytes() throws IOException {
        try (var hosts = new HostScripts(Cluster.builder().nodes(3).mounts(2), directory)) {
            hosts.run(
                    """
                    head -c 200k /dev/urandom >bytes; cp bytes $A/f; sync $A/f; shows '^healthy'
                    for i in 1 2 3; do rot node$i ${i}2000; done; timeout 20 cmp bytes $B/f
                    """);
        }
    }
}
