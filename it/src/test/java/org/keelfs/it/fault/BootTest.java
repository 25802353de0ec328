package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;

/** Hosts that boot in any order, with a late address, a wrong clock, or IPv6 only. */
@Tag(Tags.FAULTS)
@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class BootTest {
    private static final Duration SHELL = Duration.ofSeconds(240);

    /** All processes, mounts and addresses of a script end with its namespaces. */
    private static final String START =
            """
            set -euxo pipefail
            ip link set lo up
            ip link add net type veth peer name other
            ip link set net up
            ip link set other up
            await() { for i in $(seq 300); do if "$@"; then return 0; fi; sleep 0.2; done; tail -n 5 *.log /var/log/keelfs/*.log; return 1; }
            keelfs() { "$ROOT/scripts/keelfs" "$@"; }
            cat >common.yaml <<END
            ca: $PWD/pki/ca.crt
            metrics-port: 0
            END
            configure() { # PROCESS SETTING...
                { cat common.yaml; printf '%s\\n' "cert: $PWD/pki/$1.crt" "key: $PWD/pki/$1.key" "${@:2}"; } >$1.yaml
            }
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private void run(String script) throws IOException {
        Files.writeString(directory.resolve("script"), START + script);
        var environment =
                Map.of(
                        "ROOT", System.getProperty("keelfs.root"),
                        "JAVA_HOME", System.getProperty("java.home"));
        String command = "unshare --net --mount --pid --fork --kill-child --mount-proc bash script";
        Shell.bash(directory, environment, command, SHELL).orThrow();
    }

    @Test
    void serversWaitForTheirClockAndTheirAddress() throws IOException {
        var authority = CertificateAuthority.create(directory.resolve("pki"));
        Instant from = Instant.now().plusSeconds(20);
        Instant to = from.plus(Duration.ofDays(300));
        authority.issue("metadata1", Role.METADATA, List.of(), List.of(), from, to);
        authority.issue("node1", Role.NODE, List.of());
        run(
                """
                configure metadata1 'name: metadata1' 'host: 10.9.0.1' 'port: 7400' "data-dir: $PWD/m"
                configure node1 'name: node1' 'host: 10.9.0.1' 'metadata-host: 10.9.0.1' 'metadata-port: 7400' "data-dir: $PWD/n"
                keelfs metadata-server --config metadata1.yaml >m.log 2>&1 &
                keelfs storage-node --config node1.yaml >n.log 2>&1 &
                await grep -q 'the clock is behind' m.log
                await grep -q 'has no address 10.9.0.1' m.log
                await grep -q 'has no address 10.9.0.1' n.log
                ip address add 10.9.0.1/24 dev net
                await grep -q 'registered with ID 1' n.log
                """);
    }

    @Test
    void aClusterOnIpv6FindsItsAddressAndAnFstabLineWaitsForIt() throws IOException {
        run(
                """
                ip address add fd00:9::1/64 dev net nodad
                mkdir disk mnt upper
                create() { exec "$ROOT/scripts/keelfs" cluster create --foreground --name six --replicas 1 --node disk --dir $PWD/run; }
                (create) >first.log 2>&1 & first=$!
                await grep -q 'cluster join' first.log
                keelfs dashboard --dir run | grep -F 'https://[fd00:9:0:0:0:0:0:1]:7442/login'
                keelfs status --wait-nodes 1 --timeout 60 --dir run | tee status || true
                grep -F '[fd00:9:0:0:0:0:0:1]:7450' status
                kill $first
                wait $first || true

                mount -t tmpfs none /run
                mount -t tmpfs none /var/log
                mount -t tmpfs none upper
                mkdir -p upper/usr/bin upper/usr/sbin
                cp "$ROOT/scripts/debian/mount.keelfs" upper/usr/sbin
                printf '#!/bin/sh\\nexec %s "$@" --config %s\\n' "$ROOT/scripts/keelfs" $PWD/run/conf/client.yaml >upper/usr/bin/keelfs
                chmod +x upper/usr/*/*
                mount -t overlay -o lowerdir=$PWD/upper/usr:/usr none /usr
                echo "main $PWD/mnt keelfs _netdev,operation_timeout=3s 0 0" >fstab
                mount --bind fstab /etc/fstab
                if mount -a 2>said; then exit 1; fi
                grep 'trying again in the background' said
                # An attempt also fails while the server waits for its node: for two heartbeats at most.
                KEELFS_HEARTBEAT=30s keelfs metadata-server --config run/conf/metadata1.yaml >server.log 2>&1 &
                await grep -q '^keelfs.*waits for the storage nodes' /var/log/keelfs/*.log
                keelfs storage-node --config run/conf/node1.yaml >node.log 2>&1 &
                await findmnt --types fuse.keelfs,fuseblk.keelfs $PWD/mnt
                written() { echo six | dd of=mnt/file conv=fsync; }
                await written
                """);
    }
}
