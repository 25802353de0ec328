package org.keelfs.it.smoke;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;

/** The features of the README that need a second host. Both hosts are network namespaces. */
@DisabledIfSystemProperty(named = "keelfs.without.namespaces", matches = "true")
final class NetworkSmokeTest {
    private static final String SCRIPT =
            """
            set -euxo pipefail
            PATH=$CHECKOUT/scripts:$PATH:/usr/sbin:/sbin
            unshare --net --uts sh -c 'hostname far; touch booted; exec sleep infinity' & host=$!
            until [ -e booted ]; do kill -0 $host; sleep 0.1; done
            far() { nsenter --net --uts --target $host "$@"; }
            ip link add near type veth peer name far netns $host
            ip link set lo up; ip addr add 198.18.0.1/24 dev near; ip link set near up
            far sh -ec 'ip link set lo up; ip addr add 198.18.0.2/24 dev far; ip link set far up'

            mkdir disk{1,2,3}
            keelfs cluster create --dir servers --name prod --host 198.18.0.1 --node="$PWD"/disk{1,2,3} \\
                --invite 0 --invite-clients 1 --foreground >create.log 2>&1 &
            until token=$(grep -oP 'join \\Kkeelfs-\\S+' create.log); do kill -0 $!; sleep 1; done
            far keelfs cluster join $token --client --dir client

            # A write goes direct when its relay stalls on a busy host. Then the next write counts.
            sent() { awk '$1 == "far:" { print $10 }' /proc/$host/net/dev; }
            head -c 4M /dev/urandom >large
            for attempt in $(seq 10); do
                before=$(sent)
                KEELFS_RELAY=on far keelfs put large large --dir client
                bytes=$(($(sent) - before))
                [ $bytes -gt 6000000 ] || break
            done
            test $bytes -gt 4000000 -a $bytes -le 6000000

            far keelfs get large - --transport quic --dir client | cmp - large
            test "$(awk '/^Udp: [0-9]/ { print $2 }' /proc/$host/net/snmp)" -gt 50
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void aHostJoinsByTokenWritesThroughARelayAndReadsOverQuic() throws IOException {
        Files.writeString(directory.resolve("script"), SCRIPT);
        // All processes and addresses of the script end with its namespaces.
        String command =
                """
                [ $EUID = 0 ] || user=--map-root-user
                exec unshare ${user:-} --net --pid --kill-child --mount-proc bash script
                """;
        // This cluster does not start. It has the environment for the classes of this build.
        try (Cluster unused =
                Cluster.builder().setting("quic", "true").prepare(directory.resolve("run"))) {
            unused.environment().put("CHECKOUT", System.getProperty("keelfs.root"));
            Shell.bash(directory, unused.environment(), command, Duration.ofMinutes(10)).orThrow();
        }
    }
}
