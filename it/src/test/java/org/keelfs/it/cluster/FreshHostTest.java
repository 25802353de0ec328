package org.keelfs.it.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** scripts/up and scripts/package on a minimal Debian 13. Needs root and a mirror of Debian. */
@Tag(Tags.PACKAGE)
final class FreshHostTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(30);

    /** The host shares Maven's downloads with this one, and trusts the same proxies. */
    private static final String BOOT =
            """
            set -euo pipefail
            debootstrap --variant=minbase trixie host >debootstrap.log
            mkdir -p host/{keelfs,m2,opt/jdk,usr/local/share}
            tar -C "$CHECKOUT" --exclude=target --exclude=./run --exclude=.git -c . | tar -C host/keelfs -x
            [ ! -d /usr/local/share/ca-certificates ] || cp -r /usr/local/share/ca-certificates host/usr/local/share
            cp -rL "$JDK"/{bin,conf,lib,release} host/opt/jdk || true # A distribution's JDK has dangling links.
            cp day host
            mount --bind host host
            mount --bind ~/.m2 host/m2
            mount -t proc proc host/proc
            mount -t sysfs sysfs host/sys
            env -i PATH=/usr/sbin:/usr/bin chroot host bash day
            """;

    private static final String DAY =
            """
            set -euxo pipefail
            export HOME=~root; ln -s /m2 ~/.m2; cd /keelfs

            # The host has no JDK and no /dev/fuse, and is updating itself: that apt waits for an answer.
            apt-get update
            until grep -qs 'waiting for apt' /first; do sleep 1; done | apt-get install fio >/other 2>&1 &
            until grep -qs 'want to continue' /other; do kill -0 $!; sleep 0.1; done
            scripts/up 2>&1 | tee /first
            grep 'waiting for apt.*held by process' /first
            readlink /proc/$(cat run/pid/node1.pid)/exe | grep java-25-openjdk
            grep 'a mount needs /dev/fuse' /first
            sed '1,/^Things to try/d' /first >/suggested
            bash -e /suggested | grep -x hello

            mknod /dev/fuse c 10 229
            scripts/up
            grep -x hello run/mnt/greeting
            scripts/down

            # The runtime of this JDK needs a newer glibc than Temurin does.
            dpkg-deb --field "$(KEELFS_TRAIN=off scripts/package deb)" Depends | tee /depends
            glibc=$(objdump -p /usr/lib/jvm/java-25-openjdk-*/lib/server/libjvm.so | grep -oP 'GLIBC_\\K[0-9.]+' | sort -V | tail -n 1)
            dpkg --compare-versions "$(grep -oP 'libc6 \\(>= \\K[0-9.]+' /depends)" ge "$glibc"

            # A JDK that is there is used.
            apt-get remove -y openjdk-25-jdk-headless
            JAVA_HOME=/opt/jdk scripts/up 2>&1 | tee /second
            if grep -E 'installing|downloading' /second; then exit 1; fi
            readlink /proc/$(cat run/pid/node1.pid)/exe | grep /opt/jdk
            grep -x hello run/mnt/greeting
            JAVA_HOME=/opt/jdk scripts/down
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void upInstallsWhatItNeeds() throws IOException {
        Files.writeString(directory.resolve("boot"), BOOT);
        Files.writeString(directory.resolve("day"), DAY);
        var environment =
                Map.of(
                        "CHECKOUT", System.getProperty("keelfs.root"),
                        "JDK", System.getProperty("java.home"));
        // All processes and mounts of the host end with its namespaces.
        String script =
                "unshare --pid --kill-child --mount-proc bash boot; rm -rf --one-file-system host";
        Shell.bash(directory, environment, script, TIMEOUT).orThrow();
    }
}
