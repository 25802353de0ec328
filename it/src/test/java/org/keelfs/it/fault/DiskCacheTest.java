package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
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

/** The cache on a client's disk, on real mounts. The third mount has it, and the first writes. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class DiskCacheTest {
    /**
     * {@code fetched} prints the MiB that the mount has read from the nodes since {@code pass}
     * began. A pass compares all files with their originals, after the kernel has dropped their
     * pages. The mount's own memory holds only 8 MiB.
     */
    private static final String FUNCTIONS =
            """
            mkdir disk original; DISK=$PWD/disk
            cached() { remount3 -o "cache-dir=$DISK/cache,clean-cache=4M,write-buffer=4M,cache-size=${1:-1G}"; await "ls $C"; }
            make() { head -c $2 /dev/urandom >"original/$1"; cp "original/$1" $A; sync "$A/$1"; }
            port=$(sed -n 's/^metrics-port: *"*\\([0-9]*\\).*/\\1/p' $D/conf/mount3.yaml)
            total() { curl -sf --retry 9 --retry-all-errors 127.0.0.1:$port/metrics | awk '/^keelfs_mount_fetched/ {s += $2} END {printf "%d", s}'; }
            pass() {
                local f; base=$(total)
                for f in original/*; do dd if="${1:-$C}/${f#*/}" iflag=nocache count=0 status=none; cmp "$f" "${1:-$C}/${f#*/}"; done
            }
            fetched() { echo $((($(total) - base) >> 20)); }
            cache() { exits $1 $KEELFS cache "${@:2}"; }
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts = new HostScripts(Cluster.builder().mounts(3), directory);
    }

    private void run(String script) {
        hosts.run(FUNCTIONS + script);
    }

    @Test
    void laterPassesStayOffTheNetworkThroughARestartACrashAndAKill() {
        run(
                """
                make large 100M; for i in $(seq 30); do make small$i $((i * 9001)); done
                cached; pass; [ $(fetched) -ge 100 ]
                pass; is $(fetched) 0; cache 0 status $D/mnt3; says 'hits  *10[0-9.]* MiB of 20'
                $KEELFS mount --restart $D/mnt3; pass; is $(fetched) 0
                old=$(<$D/pid/mount3.pid); kill -9 $old; await "[ \\$(<$D/pid/mount3.pid) != $old ]"
                pass; is $(fetched) 0
                cached; pass; is $(fetched) 0
                for to in original $A; do echo changed | dd of=$to/large bs=4k seek=20000 conv=notrunc,fsync status=none; done
                pass; is $(fetched) 0
                admin snapshot create $N; cp $A/large $A/copy
                for to in original $A; do echo again | dd of=$to/large bs=4k seek=7 conv=notrunc,fsync status=none; done
                pass; is $(fetched) 0; cache 0 status $C/large; says '(100 %) in 1 file'
                for to in original $A; do truncate -s 5000000 $to/large; truncate -s 90M $to/large; done
                pass; is $(fetched) 0
                """);
    }

    @Test
    void whatAMountHasWrittenItselfIsCachedToo() {
        run(
                """
                cached; head -c 80M /dev/urandom >original/own; cp original/own $C
                cache 0 warm $C; says 'cached 80.0 MiB of 80.0 MiB (100 %) in 1 file'
                sleep 2; pass; is $(fetched) 0
                """);
    }

    @Test
    void packsAndSnapshotsAreCached() {
        run(
                """
                make random 70M; seq 3000000 >original/text; cp original/text $A; sync $A/text
                admin pack run /$N --after 0s --parity 2+1 --lz4
                for to in original $A; do echo changed | dd of=$to/random bs=4k seek=9 conv=notrunc,fsync status=none; done
                admin snapshot create $N
                cached; pass; [ $(fetched) -ge 70 ]
                pass; is $(fetched) 0
                cache 0 drop $C; cache 0 status $C; says '(0 %) in 2 files'
                cache 0 warm $C; says '(100 %) in 2 files'
                rm $A/*; pass $D/mnt3/.snapshots/$N/$N; is $(fetched) 0
                """);
    }

    @Test
    void theCommandsWarmPinAndDrop() {
        run(
                """
                make a 50M; make b 40M; mkdir $A/more $A/odd; head -c 10M /dev/urandom >$A/odd/$'a \\xff+%41'; head -c 60M /dev/urandom >$A/more/c
                truncate -s 1T $A/sparse; for i in 0 1 2; do echo x | dd of=$A/thin bs=64M seek=$i conv=notrunc,fsync status=none; done
                ln -s /etc/passwd $A/link
                cache 2 status $A; says 'has no disk cache: mount it with -o cache-dir=DIR'
                cached 128M
                cache 4 warm $C/missing; cache 4 warm $PWD; says 'is not on a mount of Keelfs'
                cache 1 warm $C; says 'the files need 16[0-9.]* MiB, but the cache has room for 128'
                cache 0 status $C/thin; says '0 B of 12.0 KiB'; cache 0 warm $C/thin; says '12.0 KiB of 12.0 KiB'
                cache 0 status $C/a; says '0 B of 50.0 MiB (0 %) in 1 file'
                cache 0 warm --pin $C/a $C/odd $C/sparse $C/a; says 'pinned 60.0 MiB of 60.0 MiB (100 %) in 3 files'
                cache 1 warm --pin $C/more; says 'room for 4[0-9.]* MiB of pinned files'
                ln $A/more/c $A/more/d; cache 0 warm $C/more; says 'in 1 file'
                began=$SECONDS; cache 0 warm --rate 10M $C/b; [ $((SECONDS - began)) -ge 4 ]
                cached 128M; pass; is $(fetched) 0
                [ $(du -sm $DISK | cut -f1) -le 129 ]
                cache 0 status; says "cache of $D/mnt3 in $DISK/cache"; says '60.[0-9] MiB pinned'; says '(100 %)'
                cache 0 status --json $C/a; says '"pinnedBytes" : 52428800'
                ask() { setpriv --reuid 4242 --regid 4242 --groups 77 getfattr --only-values -n system.keelfs.cache.$1 $2; }
                (cd $C; chmod 600 b; chmod 640 a; chgrp 77 a; chmod 755 .
                ask warm.0.4096 a | grep '"cachedBytes":4096'; ask drop.0.4096 a | grep '"cachedBytes":0'
                ask status.0.4096 b 2>&1 | grep 'Permission denied' || [ ${PIPESTATUS[1]} = 0 ]
                for each in pin.0.4096 empty.0; do ask $each a 2>&1 | grep 'not permitted' || [ ${PIPESTATUS[1]} = 0 ]; done)
                chmod 750 $C; chgrp 77 $C
                (cd $C; setpriv --reuid 4242 --regid 4242 --groups 77 getfattr -n system.keelfs.usage .)
                exits 1 unshare --pid --fork getfattr -n system.keelfs.cache.empty.0 $C; says 'not permitted'
                cache 0 drop $C/a; says 'freed 50.[0-9] MiB'
                rm -r $A/odd; cache 2 drop --all $C; cache 0 drop --all $D/mnt3
                cache 0 status $D/mnt3; says '0 B of 128.0 MiB, 0 B pinned'
                """);
    }

    @Test
    void pinsThatExceedASmallerCacheAreReported() {
        run(
                """
                make file 140M; cached 1G; cache 0 warm --pin $C/file
                cached 128M; cache 8 status $D/mnt3; says 'pinned files take more than its size'
                cache 0 drop $C/file; cache 0 status $D/mnt3
                """);
    }

    @Test
    void aBadDiskCostsOnlySpeed() {
        run(
                """
                cleanup() { fsfreeze -u $DISK; umount -l $DISK; }
                truncate -s 100M image; mkfs.ext4 -q -m0 image; mount -o loop image $DISK
                make small 30M; cached; pass; pass; is $(fetched) 0
                dd if=/dev/urandom of=$(find $DISK -type f -size +1M) bs=1M seek=3 count=2 conv=notrunc status=none
                pass; [ $(fetched) -le 4 ]; pass; is $(fetched) 0
                cache 8 status $D/mnt3; says 'a sector on the disk is damaged'
                is $(grep -c 'chunk.* from node' $D/log/mount3.log || true) 0
                make large 120M; pass; pass
                [ $(df --output=pcent $DISK | tr -dc 0-9) -le 91 ]
                cat /dev/zero >$DISK/filler || true; pass; rm $DISK/filler
                rm -r $DISK/cache; pass; await "$KEELFS cache warm $C/small"
                fsfreeze -f $DISK; pass; pass
                $KEELFS cache warm $C/large 2>/dev/null & sleep 4
                timeout 10 dd if=original/large of=$A/large bs=4k count=1 conv=notrunc,fsync status=none; kill $!
                await "! $KEELFS cache status $D/mnt3 >said && grep -q 'the disk does not respond' said"
                fsfreeze -u $DISK
                rm original/large; await "$KEELFS cache warm $C/small"; await 'pass; [ $(fetched) = 0 ]'
                """);
    }

    @Test
    void aWrongDirectoryIsRefusedOrReported() {
        run(
                """
                mkdir point; try() { exits 2 $KEELFS mount main point --dir $D -o "$1"; says "$2"; }
                try cache-dir=relative 'must be an absolute path'
                try cache-size=1G 'cache-size needs cache-dir'
                try cache-dir=$A/cache 'must be on a local disk'
                try cache-dir=$PWD/point/cache 'must be on a local disk'
                make file 1M; touch $DISK/cache; cached; pass
                cache 8 status $C; says "$DISK/cache is not a directory"
                cache 1 warm $C; says "$DISK/cache is not a directory"
                exits 0 admin doctor || true; says "cache $D/mnt3.*is not a directory"
                rm $DISK/cache; await "$KEELFS cache warm $C"
                """);
    }
}
