package org.keelfs.it.block;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** {@code keelfs block serve} with clients that others wrote: libnbd, qemu and fio. */
@Timeout(value = 180, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class NbdClientsTest {
    /** Leaves the contents of the device in the file "image". */
    private static final String CLIENTS =
            """
            nbdinfo "$URI" > info
            for fact in 'export-size: 33554432' base:allocation 'using structured' "block_size_minimum: $unit$" \\
                can_{flush,fua,trim,zero,multi_conn}': true' 'is_read_only: false'; do
                grep -q "$fact" info || { cat info; echo "lacks $fact"; exit 1; }
            done
            nbdinfo --list "$URI" | grep "export=.$name."
            nbdinfo --map --totals "$URI" | grep '100.0% *3 hole,zero'

            head -c 3M /dev/urandom > image; truncate -s 32M image
            nbdcopy --flush image "$URI"
            nbdcopy "$URI" - | cmp - image
            nbdinfo --map "$URI" > map
            head -n 1 map | grep '^ *0 .* data$'

            fio --name=verify --ioengine=nbd --uri="$URI" --rw=randwrite --bsrange=4k-64k --iodepth=16 \\
                --offset=8m --size=4m --verify=crc32c --verify_fatal=1 --verify_state_save=0

            head -c 2M /dev/urandom > image; truncate -s 32M image
            qemu-img convert -n -f raw -O raw image "$URI"
            for target in image "$URI"; do
                qemu-io -f raw -d unmap "$target" -c 'write -P 7 1000 5000' -c 'write -f -P 8 20M 1M' \\
                    -c 'write -z 64k 8k' -c 'write -z -u 128k 64k' -c 'discard 20M 64k' -c flush \\
                    -c 'read -P 7 1000 5000' -c 'read -P 0 20M 64k' -c 'read -P 8 20544k 960k'
            done
            qemu-img compare -f raw -F raw image "$URI"
            """;

    /** nbdcopy sends no flush. */
    private static final String UNFLUSHED =
            """
            head -c 1M /dev/urandom > last
            dd if=last of=image conv=notrunc status=none
            nbdcopy last "$URI"
            """;

    private static final String READ_ONLY =
            """
            nbdinfo --is read-only "$URI"
            if qemu-io -f raw "$URI" -c 'write 0 4k'; then exit 1; fi
            nbdcopy "$URI" - | cmp - image
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private static Cluster cluster;

    @BeforeAll
    static void start() {
        cluster = Cluster.builder().start(directory);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @Test
    void aSingleDevice() throws Exception {
        cluster.admin("block", "create", "single", "--size", "32M").orThrow();
        useAndReadAgain("single", 1);
    }

    @Test
    void aSharedDevice() throws Exception {
        cluster.admin("block", "create", "shared", "--size", "32M", "--shared").orThrow();
        useAndReadAgain("shared", 4096);
    }

    private static void useAndReadAgain(String name, int unit) throws Exception {
        try (var device = new ServedDevice(cluster, name)) {
            device.run("name=%s unit=%d\n".formatted(name, unit) + CLIENTS + UNFLUSHED);
            device.stop();
        }
        try (var device = new ServedDevice(cluster, name, "--read-only")) {
            device.run(READ_ONLY);
            device.stop();
        }
    }

    /** The reason depends on the host: no module, no root, or else no such device. */
    @Test
    void aFailedAttachSaysOneLineAndLeavesNothing() {
        Shell.Result result = cluster.admin("block", "attach", "absent");
        assertNotEquals(0, result.exitCode());
        assertEquals(1, result.errors().lines().count(), result::toString);
        assertTrue(
                Files.exists(Path.of("/dev/nbd0")) || result.errors().contains("no /dev/nbd0"),
                result::toString);
        assertFalse(Files.exists(Path.of("/run/keelfs-block/absent")));
        assertEquals(4, cluster.keelfs("block", "detach", "absent").exitCode());
    }
}
