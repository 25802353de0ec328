package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** A person from her token to her last day, with the real commands and without root. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class UsersTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final int REFUSED = 5;

    /** Her uid on this host, not in the cluster. fusermount3 needs one with a name: daemon. */
    private static final int LOCAL_UID = 1;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @TempDir Path home;

    private String classPath = "";

    private Shell.Result asAlice(Cluster cluster, String script) {
        Map<String, String> environment = new TreeMap<>(cluster.environment());
        environment.put("HOME", home.toString());
        environment.put("XDG_CONFIG_HOME", "");
        environment.put("KEELFS_CLASSPATH", classPath);
        String id = Integer.toString(LOCAL_UID);
        return Shell.run(
                home,
                environment,
                List.of(
                        "setpriv",
                        "--reuid",
                        id,
                        "--regid",
                        id,
                        "--clear-groups",
                        "bash",
                        "-euc",
                        "umask 077; PATH=$PWD/scripts:$PATH\n" + script),
                SHELL);
    }

    private static void assertRefused(String reason, Shell.Result result) {
        assertEquals(REFUSED, result.exitCode(), result::toString);
        assertTrue(result.errors().contains(reason), result::toString);
    }

    @Test
    void aPersonLogsInWorksAndIsDisabled() {
        try (Cluster cluster =
                Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"))) {
            classPath = ProgramCopy.install(cluster, home);
            Shell.bash(home, Map.of(), "mkdir mnt; chown -R %d .".formatted(LOCAL_UID), SHELL)
                    .orThrow();
            cluster.shell("mkdir alice; chown 70000:70000 alice; sync .", SHELL).orThrow();
            assertFalse(cluster.admin("status").output().contains("role root"));
            String status = cluster.admin("status", "--json").output().replaceAll("\\s", "");
            assertTrue(status.contains("\"rootHosts\":[\"client\""), status);
            logsInAndCopies(cluster);
            acceptsASecondVolume(cluster);
            try {
                mountsUntilSheIsDisabled(cluster);
            } finally {
                asAlice(cluster, "fusermount3 -uz mnt; kill $(cat pid)");
            }
            assertRefused("disabled", asAlice(cluster, "keelfs whoami"));
            assertRefused("disabled", asAlice(cluster, "echo second-password | keelfs login"));
            Cluster.await(
                    SHELL,
                    "wrong passwords to be slowed down",
                    () ->
                            asAlice(cluster, "echo a-wrong-guess | keelfs login")
                                    .errors()
                                    .contains("too many wrong passwords"));
            assertRefused(
                    "not logged in",
                    asAlice(
                            cluster,
                            "keelfs logout; test -z \"$(find .config -name '*.key' -o -name main)\"; keelfs whoami"));
        }
    }

    private void logsInAndCopies(Cluster cluster) {
        String token = cluster.admin("user", "add", "alice", "--volume", "main").orThrow().strip();
        String script =
                """
    printf '%%s\\n' '%s' first-password | keelfs login --token-file - --password-file -
    echo hello | keelfs put - /alice/file
    keelfs get /alice/file -
    """;
        assertEquals("hello\n", asAlice(cluster, script.formatted(token)).orThrow());
        assertEquals("70000 600\n", cluster.shell("stat -c '%u %a' alice/file", SHELL).orThrow());
        assertRefused("/file: permission denied", asAlice(cluster, "echo x | keelfs put - /file"));
    }

    private void acceptsASecondVolume(Cluster cluster) {
        cluster.admin("volume", "create", "second", "--replicas", "1").orThrow();
        String token =
                cluster.admin("volume", "grant", "second", "alice", "--role", "reader")
                        .orThrow()
                        .strip();
        String script =
                """
    printf '\\xef\\xbb\\xbffirst-password\\r\\n' > old; printf '\\xef\\xbb\\xbfsecond-password' > new
    keelfs volume accept '%s' --password-file old
    keelfs user passwd --password-file old --new-password-file new
    address=$(keelfs whoami | sed -n 's/^address: //p')
    export XDG_CONFIG_HOME=$PWD/other-device
    echo second-password | keelfs login "$address" --password-file -
    keelfs ls --volume second
    """;
        Shell.Result result = asAlice(cluster, script.formatted(token));
        assertEquals("", result.orThrow());
        assertTrue(result.errors().contains("the keys of main, second"), result::toString);
    }

    private void mountsUntilSheIsDisabled(Cluster cluster) {
        String script =
                """
    keelfs mount main mnt >mount.log 2>&1 </dev/null & echo $! > pid
    until [ -e mnt/alice ]; do kill -0 $! || { cat mount.log; exit 1; }; sleep 0.2; done
    exec 7>>mnt/alice/file; keelfs mount --restart mnt >&2
    exec 8<>mnt/alice/nameless; echo stored >&8; sync mnt/alice/nameless; rm mnt/alice/nameless
    echo more >&7; echo dirty >&8; kill -9 $(</proc/$!/task/$!/children)
    cat /dev/fd/8; exec 7>&- 8>&-; keelfs sync mnt >&2; cat mnt/alice/file
    """;
        assertEquals("stored\ndirty\nhello\nmore\n", asAlice(cluster, script).orThrow());
        assertTrue(cluster.admin("user", "disable", "alice").errors().contains("1 session has"));
        // The exit code 1 is an error of the call. A call that hangs ends with another one.
        Shell.Result write =
                asAlice(cluster, "timeout -s KILL 10 dd if=old of=mnt/alice/late conv=fsync");
        assertEquals(1, write.exitCode(), write::toString);
        Cluster.await(
                Duration.ofSeconds(10),
                "her cached file to be unreadable",
                () -> asAlice(cluster, "timeout -s KILL 10 cat mnt/alice/file").exitCode() == 1);
        assertEquals("file\n", cluster.shell("ls alice", SHELL).orThrow());
    }
}
