package org.keelfs.it.cluster;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;

/** Delays the syncs and reads of the servers of a cluster, by a preloaded library. Needs gcc. */
public record SlowDisks(Cluster cluster) {
    /** The delay of a disk that hangs. */
    public static final int FOR_EVER_MS = Integer.MAX_VALUE;

    private Path directory() {
        return cluster.directory().resolveSibling("slow-disks");
    }

    /** Call it before the cluster starts. */
    public void install() {
        Path source =
                Path.of(System.getProperty("keelfs.root", "."), "it/src/main/resources/slow-disk.c")
                        .toAbsolutePath();
        bash(
                "mkdir -p \"$d\"; gcc -O1 -Wall -Werror -shared -fPIC -o \"$d/slow.so\" '%s'"
                        .formatted(source));
        cluster.environment().put("SLOW_DISKS", directory().toString());
        cluster.environment().put("LD_PRELOAD", directory().resolve("slow.so").toString());
    }

    /** Adds the given delays to every later sync and read of the store of the named process. */
    public void delay(String part, int syncMs, int readMs) {
        bash(
                "echo %2$d >\"$d/%1$s.yaml.sync\"; echo %3$d >\"$d/%1$s.yaml.read\""
                        .formatted(part, syncMs, readMs));
    }

    /** Removes all delays, so that hung calls continue. */
    public void heal() {
        bash("rm -f \"$d\"/*.yaml.*");
    }

    private void bash(String script) {
        Shell.bash(Path.of("/"), Map.of("d", directory().toString()), script, Duration.ofMinutes(1))
                .orThrow();
    }
}
