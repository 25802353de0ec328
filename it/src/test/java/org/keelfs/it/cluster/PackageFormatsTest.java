package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * The tarball, the rpm and the image, each on a system without Java or a checkout, whose /tmp is
 * noexec. Needs root and a mirror of Debian. {@code -Dkeelfs.package.train=off} saves time by
 * leaving out the start-up caches and their checks.
 */
@Timeout(value = 1800, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.PACKAGE)
final class PackageFormatsTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(900);
    private static final String TRAIN = System.getProperty("keelfs.package.train", "on");

    /** Shell functions for all scripts. They use only programs that the image has. */
    private static final String FUNCTIONS =
            """
            await() { for i in $(seq 90); do if "$@"; then return; fi; sleep 1; done; return 1; }
            # fails TEXT COMMAND...
            fails() { if "${@:2}" >/tmp/failure.$UID 2>&1; then exit 1; fi; grep -F -- "$1" /tmp/failure.$UID; }
            # The JVM maps a cache only if it accepts it.
            use_caches() { for part; do [ %s = off ] || grep -qs "aot/$part.aot$" /proc/[0-9]*/maps; done; }
            """
                    .formatted(TRAIN);

    /** An ordinary user unpacks the tarball twice, and upgrades a mount by changing a link. */
    private static final String TARBALL_OF_USER =
            """
            cd; mkdir 'old one' new bin disk mnt
            tar -xf /keelfs.tar.gz -C 'old one' --strip-components 1
            tar -xf /keelfs.tar.gz -C new --strip-components 1
            ln -s 'old one' current
            ln -s ../current/bin/keelfs bin/kfs
            bin/kfs --help | grep -i '^usage'
            bin/kfs up --dir run | tee said
            use_caches metadata-server storage-node mount
            # Without these libraries, a mount would run, but slowly.
            for library in tcnative native_epoll conscrypt; do grep -q "/native/.*$library" /proc/$(cat run/pid/mount1.pid)/maps; done
            test -z "$(find run/{data,pki,secret} -maxdepth 0 -perm /077)"
            exec 3>run/mnt/file
            echo before >&3
            ln -sfn new current
            bin/kfs mount --restart run/mnt 3>&-
            test "$(readlink /proc/$(cat run/pid/mount1.pid)/exe)" = ~/new/lib/keelfs/runtime/bin/java
            echo after >&3
            exec 3>&-
            test "$(bin/kfs get --dir run file - | xargs)" = 'before after'
            fails 'needs the library ISA-L' bin/kfs put --dir run /etc/os-release packed --parity 2+1
            tar -c -C /etc passwd | zstd | bin/kfs import --dir run
            cmp /etc/passwd run/mnt/passwd
            bin/kfs csi serve --endpoint ~/csi.sock --mount ~/run/mnt & driver=$!
            await test -S csi.sock
            kill $driver
            wait $driver || [ $? = 143 ]
            grep -x 'stop: bin/kfs down --dir run' said
            new/bin/keelfs down --dir run
            if pgrep -u $UID java || findmnt run/mnt; then exit 1; fi

            # The JVM ignores caches without a message if the jars have other modification times.
            cp -r new copy
            touch -d yesterday copy/lib/keelfs/lib/*.jar
            test "$(copy/bin/keelfs --version 2>&1)" = "$(bin/kfs --version)"
            mv copy a:b
            fails colon a:b/bin/keelfs --version

            create='bin/kfs cluster create --dir prod --name prod --host 127.0.0.1 --replicas 1 --node disk'
            fails 'add --foreground' $create
            $create --foreground & servers=$!
            await bin/kfs status --dir prod --wait-nodes 1
            bin/kfs mount --dir prod main mnt & mount=$!
            await mountpoint mnt
            cp /etc/os-release mnt
            bin/kfs umount mnt
            wait $mount
            bin/kfs get --dir prod os-release - | cmp - /etc/os-release
            kill $servers
            wait $servers || [ $? = 143 ]
            """;

    /** After the user, root links the tarball into the system as install.md says. */
    private static final String TARBALL =
            """
            if command -v java; then exit 1; fi
            mount -t tmpfs -o noexec tmp /tmp
            useradd --create-home user
            runuser -u user -- bash -euxo pipefail /user.sh

            mkdir /opt/keelfs /disk /data
            tar -xf /keelfs.tar.gz -C /opt/keelfs --strip-components 1
            ln -s /opt/keelfs/bin/keelfs /usr/bin
            ln -s /opt/keelfs/sbin/* /usr/sbin
            keelfs cluster create --name prod --host 127.0.0.1 --replicas 1 --node /disk --foreground &
            await keelfs status --wait-nodes 1
            mount -t keelfs main /data
            echo hello >/data/file
            umount /data
            keelfs get file - | grep -x hello
            """;

    /** Builds an older rpm from the same spec, with a jar that the new one does not have. */
    private static final String OLDER_RPM =
            """
            mkdir older
            rpm2archive - <keelfs.rpm | tar -xz -C older
            cp older/usr/lib/keelfs/lib/{slf4j-api-*,obsolete}.jar
            rpmbuild -bb --define "_topdir $PWD/rpmbuild" --define "_dbpath $PWD/rpmbuild/db" --define 'keelfs_version 0.0.1' \\
                --define "keelfs_files $PWD/older" --define "keelfs_debian $CHECKOUT/scripts/debian" \\
                --define 'keelfs_libraries libc.so.6()(64bit)' "$CHECKOUT/scripts/rpm/keelfs.spec"
            mv rpmbuild/RPMS/*/*.rpm rpm/older.rpm
            """;

    /** Debian's packages are not in the database of rpm, so the dependencies are only read. */
    private static final String RPM =
            """
            rpm -qp --requires /keelfs.rpm >/requires
            for needed in fuse3 'libc.so.6(GLIBC_2.30)(64bit)' 'libstdc++.so.6()(64bit)'; do grep -xF $needed /requires; done
            rpm -qp --provides /keelfs.rpm >>/requires
            if grep -E 'libjvm|libjava|libjli' /requires; then exit 1; fi

            mount -t tmpfs -o noexec tmp /tmp
            rpm -i --nodeps /older.rpm
            perl -e 'do "/etc/needrestart/conf.d/keelfs.conf"; %rc = %{$nrconf{override_rc}};
                exit !grep { "keelfs-mount\\@data.service" =~ $_ && !$rc{$_} } keys %rc'
            systemctl is-active keelfs-backup.timer
            mkdir /disk /data
            keelfs cluster create --name prod --host 127.0.0.1 --replicas 1 --node /disk
            keelfs status --wait-nodes 1 --timeout 60
            mount -t keelfs main /data
            pgrep -u keelfs java
            pgrep -u keelfs-node java
            with_old_jar() { grep -ls obsolete.jar /proc/[0-9]*/environ || true; }
            test "$(with_old_jar | wc -l)" = 3
            echo '# changed' >>/etc/logrotate.d/keelfs
            exec 3>/data/file
            echo before >&3

            rpm -U --nodeps /keelfs.rpm 3>&- | tee /said
            test "$(rpm -q keelfs)" = "$(rpm -qp /keelfs.rpm)"
            grep '^restarted /data: ' /said
            keelfs status --wait-nodes 1 --heard --timeout 60
            test -z "$(with_old_jar)"
            use_caches metadata-server storage-node mount
            systemctl is-enabled keelfs-metadata keelfs-node@1 keelfs-backup.timer
            grep -x '# changed' /etc/logrotate.d/keelfs
            test -z "$(rpm -V --nodeps --noconfig keelfs)"
            fails 'may not read the data' rpm -U --oldpackage --nodeps /older.rpm
            test "$(rpm -q keelfs)" = "$(rpm -qp /keelfs.rpm)"
            echo after >&3
            # Debian's rpm has the plugin that runs scriptlets in their own mount namespace.
            fails 'unmount all volumes' rpm -e keelfs
            fails 'is in use' rpm -e --noplugins keelfs
            exec 3>&-
            test "$(keelfs get file - | xargs)" = 'before after'

            rpm -e --noplugins keelfs
            if findmnt /data || pgrep java; then exit 1; fi
            test ! -e /usr/lib/keelfs
            test ! -L /etc/systemd/system/timers.target.wants/keelfs-backup.timer
            test -s /disk/keelfs/identity
            test -d /var/lib/keelfs/metadata1
            rpm -i --nodeps /keelfs.rpm
            rpm -e keelfs
            """;

    /** Runs the entry point without privileges, and then a script with those of a mount. */
    private static final String RUNC =
            """
            mkdir layout
            tar -xf keelfs.oci.tar -C layout
            name=$(jq -r '.manifests[0].annotations["org.opencontainers.image.ref.name"]' layout/index.json)
            umoci unpack --image "layout:$name" bundle
            mv bundle/config.json image.json
            cp container.sh bundle/rootfs
            # All processes and mounts of the container end with these namespaces.
            run() {
                jq ".process.terminal = false | $1" image.json >bundle/config.json
                unshare --pid --kill-child --mount-proc runc --root runc run --bundle bundle keelfs-test-$$
            }
            version=$(run '.process.args += ["--version"] | .root.readonly = true | .process.user.uid = 1000' 2>&1)
            test "$name" = "docker.io/library/keelfs:${version#Keelfs }"
            run '.process.args = ["bash", "-euxo", "pipefail", "/container.sh"] | del(.process.rlimits)
                | .process.capabilities[] += ["CAP_SYS_ADMIN", "CAP_SYS_PTRACE", "CAP_DAC_READ_SEARCH"]
                | .mounts += [{destination: "/tmp", type: "tmpfs", source: "tmp", options: ["noexec"]}]
                | .linux.devices = [{path: "/dev/fuse", type: "c", major: 10, minor: 229}]
                | .linux.resources.devices += [{allow: true, type: "c", major: 10, minor: 229, access: "rw"}]'
            rm -rf --one-file-system bundle
            """;

    private static final String CONTAINER =
            """
            keelfs up --dir /cluster
            use_caches metadata-server storage-node mount
            exec 3>/cluster/mnt/file
            echo before >&3
            keelfs mount --restart /cluster/mnt 3>&-
            echo after >&3
            exec 3>&-
            test "$(keelfs get --dir /cluster file - | xargs)" = 'before after'
            head -c 3000000 /dev/urandom >/model
            keelfs put --dir /cluster /model packed --parity 2+1
            cmp /model /cluster/mnt/packed
            keelfs down --dir /cluster
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    /** Builds the packages, and the hosts {@code tar} and {@code rpm}. Neither has ISA-L. */
    @BeforeAll
    static void build() {
        try (var host =
                new Background(() -> DebianHost.create(directory.resolve("tar"), "rpm,zstd"))) {
            bash(
                    """
                    unset KEELFS_CLASSPATH
                    "$CHECKOUT/scripts/package" tar rpm oci >built
                    for suffix in tar.gz rpm oci.tar; do read -r file; cp "$file" keelfs.$suffix; done <built
                    """);
            host.join(TIMEOUT).orThrow();
        }
        bash("cp -a tar rpm; ln keelfs.tar.gz tar; ln keelfs.rpm rpm");
    }

    /** The links of the hosts lead out of the directory, which JUnit would report one by one. */
    @AfterAll
    static void removeLinks() {
        bash("find . -xdev -type l -delete");
    }

    @Test
    void theTarballWorksAnywhereForAnyUser() throws IOException {
        Files.writeString(directory.resolve("tar/user.sh"), FUNCTIONS + TARBALL_OF_USER);
        DebianHost.boot(directory.resolve("tar"), FUNCTIONS + TARBALL);
    }

    @Test
    void theRpmIsInstalledUpgradedUnderAMountAndErased() throws IOException {
        bash(OLDER_RPM);
        DebianHost.boot(directory.resolve("rpm"), FUNCTIONS + RPM);
    }

    @Test
    void theImageRunsAClusterAndMountsIt() throws IOException {
        Files.writeString(directory.resolve("container.sh"), FUNCTIONS + CONTAINER);
        bash(RUNC);
    }

    @Test
    void anUnknownFormatIsRefusedInOneLine() {
        String script = System.getProperty("keelfs.root") + "/scripts/package";
        var result = Shell.run(directory, Map.of(), List.of(script, "tar", "zip"), TIMEOUT);
        assertEquals(2, result.exitCode());
        assertEquals(
                "package: unknown argument 'zip' (see scripts/package --help)\n", result.errors());
    }

    private static void bash(String script) {
        var environment =
                Map.of(
                        "CHECKOUT", System.getProperty("keelfs.root"),
                        "JAVA_HOME", System.getProperty("java.home"),
                        "KEELFS_TRAIN", TRAIN);
        Shell.bash(directory, environment, script, TIMEOUT).orThrow();
    }
}
