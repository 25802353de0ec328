package org.keelfs.it.permissions;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * The devices of people, for bash scripts. {@code on DEVICE COMMAND} runs keelfs with the login of
 * a device, and with the password on its standard input.
 */
public record Devices(Cluster cluster, Path home) implements AutoCloseable {
    private static final Duration SHELL = Duration.ofSeconds(200);

    private static final String FUNCTIONS =
            """
        set -o pipefail; PATH=$CHECKOUT/scripts:$PATH
        device() { XDG_CONFIG_HOME=$HOME/$1 keelfs "${@:2}"; }
        on() { device "$@" <<<"${PASSWORD:-her-password}"; }
        admin() { keelfs "$@" --dir "$RUN"; }
        fails() {
          if said=$("${@:2}" 2>&1) || [[ $said != *"$1"* ]]; then echo "${*:2}: $said" >&2; exit 1; fi
        }
        same() { [[ $1 == "$2" ]] || { echo "wanted '$1', got '$2'" >&2; exit 1; }; }
        start() {
          mkdir -p $1.mnt
          device $1 mount $2 $HOME/$1.mnt >>$1.log 2>&1 </dev/null &
          until grep -q " $HOME/$1.mnt " /proc/mounts; do kill -0 $! || { cat $1.log >&2; exit 1; }; sleep 0.1; done
        }
        stop() {
          umount $1 || umount -l $1
          for i in $(seq 600); do grep -qsa "[m]ount.*$1" /proc/[0-9]*/cmdline || break; sleep 0.1; done
        }
        """;

    /** Runs a script, and returns its output. {@code $RUN} is the cluster's directory. */
    public String run(String script) {
        Map<String, String> environment = new TreeMap<>(cluster.environment());
        environment.put("HOME", home.toString());
        environment.put("RUN", cluster.directory().toString());
        environment.put("CHECKOUT", System.getProperty("keelfs.root", "."));
        return Shell.bash(home, environment, FUNCTIONS + script, SHELL).named(script).orThrow();
    }

    /** The files of a device's login. */
    LoginFiles login(String device) {
        return new LoginFiles(home.resolve(device).resolve("keelfs"));
    }

    /** Unmounts, and stops the cluster. */
    @Override
    public void close() {
        try (cluster) {
            run(
                    "for point in $(awk -v below=$HOME/ 'index($2, below) == 1 { print $2 }' /proc/mounts); do stop $point; done");
        }
    }
}
