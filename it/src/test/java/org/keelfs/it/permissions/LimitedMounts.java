package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * A cluster with the mounts of root, of a squashed host and of the person alice. Scripts run in a
 * directory that has these mounts as {@code root}, {@code host} and {@code person}.
 *
 * <p>The host speaks for the ids 1000 to 1999. Alice has the uid 1500 in the cluster, and is in the
 * group team, 1600. Her local user is daemon, 1: fusermount3 needs a user with a name.
 */
final class LimitedMounts implements AutoCloseable {
    private static final Duration SHELL = Duration.ofSeconds(200);

    /** Functions for all scripts. */
    private static final String FUNCTIONS =
            """
   PATH=$HOME/scripts:$PATH
   as() { setpriv --reuid $1 --regid $1 --clear-groups "${@:2}"; }
   alice() { as 1 "$@"; }
   as_host() { as $1 keelfs "${@:3}" --config $HOME/$2.yaml; }
   fails() { if said=$("${@:2}" 2>&1) || [[ $said != *"$1"* ]]; then echo "${*:2}: $said" >&2; exit 1; fi; }
   start() {
     mkdir -p $1; "${@:2}" $HOME/$1 >$1.log 2>&1 </dev/null &
     until grep -q " $HOME/$1 " /proc/mounts; do kill -0 $! || { cat $1.log; exit 1; }; sleep 0.1; done
   }
   """;

    private final Cluster cluster;
    private final Path home;
    private String classPath = "";

    LimitedMounts(Path directory, Path home) {
        this.home = home;
        this.cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
        cluster.admin("quota", "set", "--new-private-volumes", "--size", "100G").orThrow();
    }

    /** Makes the host and the person, and starts their mounts. */
    void start() {
        classPath = ProgramCopy.install(cluster, home);
        run("chmod 755 .; install -d -o 1 -g 1 person .config");
        addHost("host", "writer");
        String token =
                cluster.admin("user", "add", "alice", "--uid", "1500", "--volume", "main")
                        .orThrow()
                        .strip();
        cluster.admin("group", "add", "team", "--gid", "1600").orThrow();
        cluster.admin("group", "join", "team", "alice").orThrow();
        run(
                """
    ln -s '%s' root; chmod 755 root/
    echo her-password | alice keelfs login '%s' --password-file -
    start host keelfs mount --config host.yaml main
    start person alice keelfs mount main
    """
                        .formatted(cluster.mount(), token));
    }

    /** Writes NAME.yaml, the settings of a new host with the ids 1000 to 1999. */
    void addHost(String name, String role) {
        cluster.keelfs(
                        "pki",
                        "issue",
                        name + "=client",
                        "--pki",
                        cluster.directory().resolve("pki").toString())
                .orThrow();
        cluster.admin("host", "set", name, "--role", role, "--uids", "1000-1999").orThrow();
        run(
                """
    name=%s; mkdir $name.files; cp "$RUN"/pki/{ca.crt,$name.crt,$name.key} "$RUN"/secret/volume.pass $name.files
    sed -E -e "s|$RUN/[a-z]+/|$HOME/$name.files/|" -e "s|/client[.]|/$name.|" -e '/^metrics-port/d' "$RUN"/conf/mount1.yaml >$name.yaml
    chown -R 1001 $name.files
    """
                        .formatted(name));
    }

    Cluster cluster() {
        return cluster;
    }

    /**
     * Runs bash as root, and returns its output. {@code $RUN} is the cluster's directory, on a
     * local disk.
     */
    String run(String script) {
        Map<String, String> environment = new TreeMap<>(cluster.environment());
        environment.put("HOME", home.toString());
        environment.put("RUN", cluster.directory().toString());
        environment.put("XDG_CONFIG_HOME", "");
        environment.put("LC_ALL", "C.UTF-8");
        environment.put("KEELFS_CLASSPATH", classPath);
        return Shell.bash(home, environment, FUNCTIONS + script, SHELL).named(script).orThrow();
    }

    /** Compiles a C program of the resources, and names it after its file. */
    void compile(String resource) throws IOException {
        try (InputStream source = LimitedMounts.class.getResourceAsStream(resource + ".c")) {
            Path file = home.resolve(Path.of(resource + ".c").getFileName());
            Files.copy(source, file, StandardCopyOption.REPLACE_EXISTING);
            run("f='%s'; gcc -O1 -w -o ${f%%.c} $f".formatted(file));
        }
    }

    /**
     * Unmounts. A mount warns of each change that the server has refused late, so a warning fails
     * the test.
     */
    @Override
    public void close() {
        try (cluster) {
            String warnings =
                    run(
                            """
     for point in $(awk -v below=$HOME/ 'index($2, below) == 1 { print $2 }' /proc/mounts); do
       umount $point || umount -l $point
       for i in $(seq 300); do grep -qsa "[a-z].$point" /proc/[0-9]*/cmdline || break; sleep 0.1; done
     done
     touch expected-warnings; grep -shE 'WARN|ERROR|Exception' *.log | grep -vxFf expected-warnings || true
     """);
            assertEquals("", warnings);
        }
    }

    /**
     * Plays the random calls of tree.c on a mount and on a local disk, and compares the answers.
     * Root's mount then shows what the server has.
     *
     * @param mount host or person
     */
    void compareWithLocalDisk(String mount, int seed) {
        run(
                """
    mount=%s; seed=%d; name=tree-$mount-$seed
    mkdir -m 755 "$RUN/$name" root/$name
    for top in "$RUN" root; do ./tree make $seed "$top/$name" 0 1001 1002 1500 1600 2500; done
    # Calls, then the uid and the group on the disk, then those on the mount.
    same() {
      (cd "$RUN/$name"; setpriv --reuid $2 --regid $2 --groups $3 $HOME/tree try $seed . $1) >wanted
      setpriv --reuid $4 --regid $4 --groups $5 ./tree try $seed $mount/$name $1 >got
      grep -q EACCES wanted; diff -U 2 wanted got | head -40 >&2
    }
    if [ $mount = person ]; then
      same raw 1500 1600 1 1
    else
      same raw 1001 1600 1001 1600
      same raw 1002 1002 1002 1002
      same raw 1500 1001 1500 1001
      same r 65534 65534 0 0
    fi
    ./tree show $seed "$RUN/$name" >wanted; ./tree show $seed root/$name >got
    diff -U 2 wanted got | head -40 >&2
    """
                        .formatted(mount, seed));
    }
}
