package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The command line against a running cluster: what works, and how failures are told. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class CommandLineTest {
    private static final Duration SHELL = Duration.ofSeconds(30);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
    }

    private Path fresh(String name) throws IOException {
        // The cluster removes the mounts below its directory, also after a failure.
        return Files.createDirectories(cluster.directory().resolve("test").resolve(name));
    }

    /** A copy of a configuration with some settings changed. */
    private Path changed(String process, String... changes) throws IOException {
        var lines = new ArrayList<>(Files.readAllLines(cluster.config(process)));
        for (String change : changes) {
            String key = change.substring(0, change.indexOf(':') + 1);
            lines.removeIf(line -> line.startsWith(key));
            lines.add(change);
        }
        return Files.write(Files.createTempFile(directory, process, ".yaml"), lines);
    }

    /** One line that a person understands, the right code, no stack trace, nothing left. */
    private void assertRefused(int code, Shell.Result result, String... words) {
        assertEquals(code, result.exitCode(), result::toString);
        List<String> told =
                result.errors()
                        .lines()
                        .filter(line -> !line.matches("\\d{4}-\\d\\d-\\d\\dT.*"))
                        .toList();
        assertEquals(1, told.size(), result::toString);
        for (String word : words) {
            assertTrue(told.getFirst().contains(word), result::toString);
        }
        assertEquals(List.of(cluster.mount()), cluster.mounted());
    }

    private Shell.Result mount(Path config, Path at, String volume) {
        return cluster.keelfs("mount", volume, at.toString(), "--config", config.toString());
    }

    private Path mountConfig(String... changes) throws IOException {
        var all = new ArrayList<>(List.of(changes));
        all.add("metrics-port: 0");
        all.add("operation-timeout: 5s");
        all.add("state-dir: \"" + Files.createTempDirectory(directory, "state") + "\"");
        return changed("mount1", all.toArray(String[]::new));
    }

    @Test
    void aPortThatIsTaken() throws IOException {
        try (var taken = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            String port = "port: " + taken.getLocalPort();
            Path node =
                    changed(
                            "node1",
                            port,
                            "metrics-port: 0",
                            "data-dir: \"" + directory.resolve("other-node") + "\"");
            assertRefused(
                    6,
                    cluster.keelfs("storage-node", "--config", node.toString()),
                    Integer.toString(taken.getLocalPort()));
            Path metadata =
                    changed(
                            "metadata1",
                            "name: other",
                            port,
                            "join-port: 0",
                            "metrics-port: 0",
                            "data-dir: \"" + directory.resolve("other-metadata") + "\"");
            assertRefused(
                    6,
                    cluster.keelfs("metadata-server", "--config", metadata.toString()),
                    Integer.toString(taken.getLocalPort()));
        }
    }

    @Test
    void aStoreThatIsInUse() throws IOException {
        Path node = changed("node1", "port: 0", "metrics-port: 0");
        Shell.Result second = cluster.keelfs("storage-node", "--config", node.toString());
        assertRefused(6, second, "data/node1", "in use");
        Path metadata = changed("metadata1", "port: 0", "join-port: 0", "metrics-port: 0");
        second = cluster.keelfs("metadata-server", "--config", metadata.toString());
        assertRefused(6, second, "data/metadata1", "in use");
    }

    @Test
    void aMountPointThatDoesNotExist() throws IOException {
        assertRefused(4, mount(mountConfig(), directory.resolve("no/such"), "main"), "no/such");
        assertRefused(4, mount(mountConfig(), directory.resolve("nosuch"), "main"), "nosuch");
    }

    @Test
    void aMountPointThatIsAFile() throws IOException {
        Path file = Files.writeString(directory.resolve("file"), "");
        assertRefused(2, mount(mountConfig(), file, "main"), "file");
    }

    @Test
    void aMountPointThatIsInUse() throws IOException {
        assertRefused(6, mount(mountConfig(), cluster.mount(), "main"), "mounted");
    }

    @Test
    void aVolumeThatDoesNotExist() throws IOException {
        assertRefused(4, mount(mountConfig(), fresh("m1"), "moon"), "moon");
        assertRefused(4, cluster.admin("volume", "info", "moon"), "moon");
    }

    @Test
    void aWrongPassword() throws IOException {
        Path wrong = Files.writeString(directory.resolve("wrong.pass"), "wrong\n");
        Files.setPosixFilePermissions(wrong, PosixFilePermissions.fromString("rw-------"));
        Path config = mountConfig("password-file: \"" + wrong + "\"");
        assertRefused(5, mount(config, fresh("m2"), "main"), "password");
    }

    @Test
    void aPasswordThatOthersCanRead() throws IOException {
        Path open = Files.writeString(directory.resolve("open.pass"), "x\n");
        Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rw-r--r--"));
        Path config = mountConfig("password-file: \"" + open + "\"");
        assertRefused(2, mount(config, fresh("m8"), "main"), "chmod 600 " + open);
    }

    @Test
    void serversWithUnusableSettingsDoNotStart() throws IOException {
        String foreignKey = "key: \"" + cluster.directory().resolve("pki/client.key") + "\"";
        Map<String, String> processes =
                Map.of("storage-node", "node1", "metadata-server", "metadata1");
        for (var process : processes.entrySet()) {
            Path port = changed(process.getValue(), "port: 99999");
            assertRefused(
                    2,
                    cluster.keelfs(process.getKey(), "--config", port.toString()),
                    port.toString(),
                    "'port'",
                    "65535");
            Path key = changed(process.getValue(), foreignKey);
            assertRefused(
                    2, cluster.keelfs(process.getKey(), "--config", key.toString()), "client.key");
        }
    }

    /** logrotate renames a log; a renewed certificate takes the name of the old one. */
    @Test
    void aHangUpOpensTheLogAnewAndReadsTheCertificateAgain() throws IOException {
        // This node inherits an ignored SIGHUP.
        cluster.stop("node1");
        String up = "nohup '%s/scripts/up' --dir '%s'";
        cluster.shell(up.formatted(System.getProperty("keelfs.root"), cluster.directory()), SHELL)
                .orThrow();
        String pki = cluster.directory().resolve("pki").toString();
        cluster.keelfs("pki", "issue", "--pki", pki, "node1=node", "metadata1=metadata").orThrow();
        for (String process : List.of("node1", "metadata1", "mount1")) {
            long pid = cluster.pid(process).orElseThrow();
            Path log = cluster.directory().resolve("log").resolve(process + ".log");
            Files.move(log, log.resolveSibling(process + ".rotated"));
            cluster.signal(process, "HUP");
            Cluster.await(
                    Duration.ofSeconds(20),
                    "the new log of " + process,
                    () -> Files.exists(log) && cluster.log(process).contains("SIGHUP"));
            assertEquals(pid, cluster.pid(process).orElseThrow());
            if (!process.equals("mount1")) {
                String shown =
                        "{ openssl s_client -connect 127.0.0.1:$(sed -n 's/^port: *//p' '%s') </dev/null"
                                + " 2>/dev/null || true; } | openssl x509 -noout -serial";
                String issued = "openssl x509 -noout -serial -in '%s/%s.crt'";
                assertEquals(
                        cluster.shell(issued.formatted(pki, process), SHELL).orThrow(),
                        cluster.shell(shown.formatted(cluster.config(process)), SHELL).orThrow());
            }
        }
        assertEquals("x\n", cluster.shell("echo x >hup; sync hup; cat hup", SHELL).orThrow());
    }

    @Test
    void theStoreOfANodeStartedByHandIsPrivate() throws IOException {
        Path store = fresh("open store");
        Path config =
                changed(
                        "node1",
                        "port: 0",
                        "metrics-port: 0",
                        "metadata-port: 1",
                        "data-dir: \"" + store + "\"");
        String started =
                "umask 022; chmod 755 '%1$s'; '%2$s/scripts/keelfs' storage-node"
                        + " --config '%3$s' 2>/dev/null & while [ ! -e '%1$s/index/CURRENT' ]; do sleep 0.1; done;"
                        + " kill $!; wait $! || true; find '%1$s' -perm /077";
        String root = System.getProperty("keelfs.root");
        assertEquals("", cluster.shell(started.formatted(store, root, config), SHELL).orThrow());
    }

    @Test
    void theStoreOfAMetadataServerStartedByHandIsPrivate() throws IOException {
        Path store = fresh("open metadata");
        Path config =
                changed(
                        "metadata1",
                        "name: open",
                        "join-port: 0",
                        "port: 0",
                        "metrics-port: 0",
                        "data-dir: \"" + store + "\"");
        String started =
                """
     umask 022; chmod 755 '%1$s'
     '%2$s/scripts/keelfs' metadata-server --config '%3$s' 2>/dev/null &
     while [ ! -e '%1$s/store/CURRENT' ]; do sleep 0.1; done
     kill $! || true; wait $! || true; find '%1$s' -perm /077
     """;
        String root = System.getProperty("keelfs.root");
        assertEquals("", cluster.shell(started.formatted(store, root, config), SHELL).orThrow());
    }

    /** The pipe is slow, so the line must be drawn before the end too. */
    @Test
    void putAndGetShowProgressOnATerminal() {
        String keelfs =
                "'%s/scripts/keelfs' %%s --dir '%s'"
                        .formatted(System.getProperty("keelfs.root"), cluster.directory());
        for (String copy :
                List.of(
                        "(head -c 9M /dev/zero; sleep 1; head -c 9M /dev/zero) | "
                                + keelfs.formatted("put")
                                + " - slow",
                        keelfs.formatted("get")
                                + " slow - | (head -c 1M; sleep 1; cat) >/dev/null")) {
            String shown = cluster.shell("script -qec \"" + copy + "\" /dev/null", SHELL).orThrow();
            assertTrue(shown.matches("(?s).*slow: .*/s.*slow: 18.*/s.*"), shown);
        }
    }

    @Test
    void refusedConnectionsDoNotFillTheLog() {
        String flood =
                """
     port=$(sed -n 's/^port: //p' '%s')
     : 3<>/dev/tcp/127.0.0.1/$port
     for i in {1..300}; do
         { echo no TLS here >&3; cat <&3 >/dev/null || true; } 3<>/dev/tcp/127.0.0.1/$port
     done
     """;
        cluster.shell(flood.formatted(cluster.config("node1")), SHELL).orThrow();
        long lines =
                cluster.log("node1")
                        .lines()
                        .filter(line -> line.contains("refused a conn"))
                        .count();
        assertTrue(lines > 0 && lines < 10, lines + " lines");
        assertFalse(
                cluster.log("node1").contains("1: connection closed\n"),
                "a look at the port is no fault");
    }

    @Test
    void aCertificateOfAnotherAuthority() throws IOException {
        String pki = directory.resolve("foreign").toString();
        cluster.keelfs("pki", "init", "--pki", pki).orThrow();
        cluster.keelfs("pki", "issue", "--pki", pki, "client=client", "admin=admin").orThrow();
        Path config =
                mountConfig("cert: \"" + pki + "/client.crt\"", "key: \"" + pki + "/client.key\"");
        assertRefused(5, mount(config, fresh("m3"), "main"), "certificate");
        Path other =
                mountConfig(
                        "ca: \"" + pki + "/ca.crt\"",
                        "cert: \"" + pki + "/client.crt\"",
                        "key: \"" + pki + "/client.key\"");
        assertRefused(5, mount(other, fresh("m4"), "main"), "certificate");
        Path admin =
                changed(
                        "admin",
                        "cert: \"" + pki + "/admin.crt\"",
                        "key: \"" + pki + "/admin.key\"");
        assertRefused(5, cluster.keelfs("status", "--config", admin.toString()), "certificate");
    }

    @Test
    void aCertificateOfTheWrongRole() throws IOException {
        String pki = cluster.directory().resolve("pki").toString();
        Path node =
                mountConfig("cert: \"" + pki + "/node1.crt\"", "key: \"" + pki + "/node1.key\"");
        assertRefused(5, mount(node, fresh("m5"), "main"));
        Path client =
                changed(
                        "admin",
                        "cert: \"" + pki + "/client.crt\"",
                        "key: \"" + pki + "/client.key\"");
        assertRefused(
                5,
                cluster.admin("volume", "create", "other", "--config", client.toString()),
                "administrator");
    }

    @Test
    void serversThatDoNotAnswer() throws IOException {
        String port = "metadata-port: " + freePort();
        assertRefused(7, mount(mountConfig(port), fresh("m6"), "main"));
        assertRefused(7, cluster.keelfs("status", "--config", changed("admin", port).toString()));
    }

    private static int freePort() throws IOException {
        try (var free = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            return free.getLocalPort();
        }
    }

    @Test
    void umountOfWhatIsNotMounted() throws IOException {
        assertRefused(4, cluster.keelfs("umount", fresh("m7").toString()), "mounted");
    }

    @Test
    void aMountByHandEndsWithUmount() throws IOException {
        Path at = fresh("by hand");
        Path config = mountConfig();
        var mounting =
                cluster.background("mount", "main", at.toString(), "--config", config.toString());
        Cluster.await(
                Duration.ofSeconds(30),
                "the mount",
                () -> cluster.mounted().contains(at) || isMounted(at));
        Files.writeString(at.resolve("by hand.txt"), "by hand");
        assertEquals("by hand", cluster.shell("cat 'by hand.txt'", SHELL).orThrow());
        cluster.keelfs("umount", at.toString()).orThrow();
        assertEquals(0, mounting.join(Duration.ofSeconds(10)).exitCode());
        assertFalse(isMounted(at));
    }

    @Test
    void optionsOfMountAreObeyed() throws IOException {
        String made =
                "mkdir o; cp /bin/true o/run; echo text >o/f; touch -d 2001-01-01 o/f; mknod o/null c 1 3;"
                        + " cp /bin/id o/id; chown 1001 o/id; chmod 4755 o/id; sync o/f; stat -c %X o/f";
        String before = cluster.shell(made, SHELL).orThrow();
        String tries =
                "cd '%s/o'; cat f; ./run && echo runs || echo not; cat null && echo opens || echo not;"
                        + " touch new && echo writes || echo not; stat -c %%X f";
        Path one = fresh("one");
        assertEquals(
                "text\nnot\nnot\nwrites\n" + before,
                onMount(one, "defaults,noatime,nodev,noexec,nosuid", tries.formatted(one)));
        Path two = fresh("two");
        assertEquals(
                "text\nruns\nopens\nnot\n" + before + "0\n",
                onMount(two, "noatime,ro,exec,nosuid", tries.formatted(two) + "; ./id -u"));
        assertEquals("1001\n", cluster.shell("o/id -u", SHELL).orThrow());
        assertRefused(2, cluster.keelfs("mount", "main", two.toString(), "-o", "nonsense"));
    }

    /** As an NFS server needs it: its clients keep handles for years. */
    @Test
    void handlesOutliveTheMount() throws IOException {
        Path source = directory.resolve("handles.c");
        try (var text = CommandLineTest.class.getResourceAsStream("/posix/handles.c")) {
            Files.copy(java.util.Objects.requireNonNull(text), source);
        }
        Path at = fresh("handles");
        Path program = directory.resolve("handles-program");
        String handles = "H='%s'; M='%s'; L='%s'; ".formatted(program, at, directory);
        onMount(
                at,
                "rw",
                handles
                        + "gcc -O1 -o $H '"
                        + source
                        + "'; mkdir -p $M/h/sub/deep; echo content >$M/h/sub/file; echo x >$M/h/gone;"
                        + " for f in sub/deep sub/file sub gone; do"
                        + " $H save $M h/$f $L/handle.${f##*/}; done; mv $M/h/sub/file $M/h/other");
        assertEquals(
                "content\ndeep\nESTALE\n",
                onMount(
                        at,
                        "rw",
                        handles
                                + "rm $M/h/gone; for f in file sub deep gone; do"
                                + " $H show $M $L/handle.$f; done; rm -r $M/h"));
    }

    /** What a script says beside a mount of its own; this process never touches the mount. */
    private String onMount(Path at, String options, String script) throws IOException {
        var mounting =
                cluster.background(
                        "mount",
                        "main",
                        at.toString(),
                        "--config",
                        mountConfig().toString(),
                        "-o",
                        options);
        Cluster.await(Duration.ofSeconds(30), "the mount", () -> isMounted(at));
        String said;
        try {
            said = cluster.shell("exec 2>/dev/null; " + script, SHELL).orThrow();
        } finally {
            cluster.keelfs("umount", at.toString()).orThrow();
        }
        assertEquals(0, mounting.join(Duration.ofSeconds(10)).exitCode());
        return said;
    }

    private static boolean isMounted(Path at) {
        try {
            return Files.readAllLines(Path.of("/proc/self/mountinfo")).stream()
                    .anyMatch(
                            line -> line.split(" ")[4].equals(at.toString().replace(" ", "\\040")));
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    @Test
    void putGetAndLsWorkWithoutTheMountAndBesideIt() throws IOException {
        String dir = cluster.directory().toString();
        Path original = directory.resolve("original");
        Path back = directory.resolve("back");
        byte[] bytes = new byte[3_000_001];
        new SplittableRandom(1).nextBytes(bytes);
        Files.write(original, bytes);
        cluster.admin("put", original.toString(), "iso/of/f").orThrow();
        assertArrayEquals(bytes, Files.readAllBytes(cluster.mount().resolve("iso/of/f")));
        Files.writeString(cluster.mount().resolve("iso/of/g"), "from the mount");
        assertEquals("f\ng\n", cluster.admin("ls", "iso/of").orThrow());
        cluster.admin("get", "iso/of/f", back.toString()).orThrow();
        assertArrayEquals(bytes, Files.readAllBytes(back));
        assertEquals("from the mount", cluster.admin("get", "/iso/of/g", "-").orThrow());
        String onTerminal =
                "script -qec \"'%s/scripts/keelfs' get iso/of/f '%s' --dir '%s'\" /dev/null";
        String root = System.getProperty("keelfs.root");
        String shown = cluster.shell(onTerminal.formatted(root, back, dir), SHELL).orThrow();
        assertTrue(shown.contains("iso/of/f: 2.9 MiB, "), shown);
        Files.move(original, back, StandardCopyOption.REPLACE_EXISTING);
        assertRefused(4, cluster.admin("get", "iso/none", back.toString()), "iso/none");
        assertRefused(4, cluster.admin("ls", "none"), "none");
        assertRefused(4, cluster.admin("put", "/no/such/file", "x"), "/no/such/file");
        assertRefused(2, cluster.admin("put", back.toString(), "iso/of"), "iso/of is a directory");
    }

    /** Runs a script on the mount, with the command line as $K, DIR as $D and a directory $L. */
    private String withKeelfs(String script) {
        String begin =
                "K='%s/scripts/keelfs'; D='--dir=%s'; L='%s'; "
                        .formatted(
                                System.getProperty("keelfs.root"), cluster.directory(), directory);
        return cluster.shell(begin + script, Duration.ofSeconds(120)).orThrow();
    }

    @Test
    void putTakesNamesInEveryLocale() {
        String puts =
                "for n in $'\\xc3\\xa4' $'\\xc3\\xb6'; do echo $n | LC_ALL=C $K put $D - in/$n; done;"
                        + " cat in/* | od -An -tx1;"
                        + " echo x | $K put $D - in/$'\\xe4' 2>/dev/null || echo $?; ls in | wc -l";
        assertEquals(" c3 a4 0a c3 b6 0a\n2\n2\n", withKeelfs(puts));
    }

    @Test
    void getReplacesNoLinkAndNoPipe() {
        String gets =
                "echo new >get; echo old >$L/real; ln -s real $L/link; mkfifo $L/pipe;"
                        + " $K get $D get $L/link; cat $L/real; readlink $L/link;"
                        + " cat $L/pipe & $K get $D get $L/pipe; wait $!; test -p $L/pipe";
        assertEquals("new\nreal\nnew\n", withKeelfs(gets));
    }

    @Test
    void aKilledPutLeavesNothing() {
        String killed =
                "mkdir $L/tmp; export KEELFS_JVM_FLAGS=-Djava.io.tmpdir=$L/tmp; mkfifo $L/slow;"
                        + " $K put $D $L/slow killed/f & exec 3>$L/slow; head -c 8M /dev/urandom >&3;"
                        + " sleep 1; kill $!; wait $! || true;"
                        + " test ! -e killed; ls -A $L/tmp | grep . || echo nothing";
        assertEquals("nothing\n", withKeelfs(killed));
        // A session that is not closed keeps its lease on the root for 35 s.
        cluster.shell("timeout 20 mkdir after-the-put", SHELL).orThrow();
    }

    @Test
    void getRefusesWhatIsNoRegularFile() {
        String gets =
                "mkfifo fifo; ln -s x sym; for n in fifo sym; do $K get $D $n $L/none 2>&1 || echo $?; done";
        assertEquals(
                "keelfs get: fifo is not a regular file\n2\nkeelfs get: sym is not a regular file\n2\n",
                withKeelfs(gets));
    }

    @Test
    void copiesArePrivateLikeTheOriginal() {
        String copies =
                "echo x >$L/private; chmod 600 $L/private; $K put $D $L/private private;"
                        + " $K get $D private $L/copy; stat -c %a private $L/copy";
        assertEquals("600\n600\n", withKeelfs(copies));
    }

    @Test
    void putAndBatchObeyTheUmask() {
        String made =
                "umask 077; echo x | $K put $D - masked/put; echo 'mkdir masked/batch' | $K batch $D - >/dev/null; stat -c %a masked masked/put masked/batch";
        assertEquals("700\n600\n700\n", withKeelfs(made));
    }

    @Test
    void anImportCannotBothKeepAndDiscardChanges() {
        String both =
                "$K import $D --force --rollback </dev/null 2>&1 | grep -c 'choose one' || true";
        assertEquals("1\n", withKeelfs(both));
    }

    @Test
    void putAndGetReplaceNoLink() {
        String copies =
                """
            mkdir linked; echo old >linked/file; ln -s file linked/link; echo first >$L/appended
            echo new | $K put $D - linked/link 2>&1 | grep -c 'links are not followed' || true
            $K get $D linked/file /dev/stdout >>$L/appended; readlink linked/link; cat $L/appended
            """;
        assertEquals("1\nfile\nfirst\nold\n", withKeelfs(copies));
    }

    @Test
    void putAndGetKeepThePermissionsOfTheFileThatTheyReplace() {
        String copies =
                """
            mkdir kept $L/kept; echo new >kept/source; chmod 666 kept/source
            for d in kept $L/kept; do
                echo old | tee $d/plain >$d/listed
                chown 1000:1001 $d/plain $d/listed; chmod 640 $d/plain; setfacl -m u:7:rw,g::-,o::- $d/listed
                setfacl -d -m u:8:rwx $d
            done
            show() { getfacl -np {.,$L}/kept/{plain,listed}; }
            show >$L/before
            for f in plain listed; do $K put $D kept/source kept/$f; $K get $D kept/source $L/kept/$f; done
            show | diff $L/before - || true
            cat {.,$L}/kept/{plain,listed}
            """;
        assertEquals("new\n".repeat(4), withKeelfs(copies));
    }

    @Test
    void putAndGetTakeNoFileAwayFromItsOwner() {
        String copies =
                """
            mkdir -m 777 owned; echo old | tee owned/file >$L/owned; echo new >owned/source
            chown 1000:1000 owned/file $L/owned; chmod 666 owned/file $L/owned
            setpriv --bounding-set -chown $K get $D owned/source $L/owned 2>/dev/null || echo $?
            export XDG_CONFIG_HOME=$L/guest
            token=$($K user add guest --volume main $D 2>/dev/null)
            $K role grant guest main writer $D >/dev/null 2>&1
            echo 'long enough' | $K login $token 2>/dev/null
            $K put owned/source owned/file 2>/dev/null || echo $?
            cat owned/file $L/owned*
            """;
        assertEquals("6\n6\nold\nold\n", withKeelfs(copies));
    }

    @Test
    void aTokenLeavesTheProcessList() {
        String waiting =
                """
            token=$($K user add listed $D 2>/dev/null); mkfifo $L/password
            XDG_CONFIG_HOME=$L/listed $K login $token --password-file $L/password 2>$L/said &
            exec 3>$L/password
            grep -cF -- "${token#*:}" /proc/$!/cmdline || true
            echo 'long enough' >&3; wait $!; grep -o 'logged in as listed' $L/said
            """;
        assertEquals("0\nlogged in as listed\n", withKeelfs(waiting));
    }

    @Test
    void putKeepsHoles() {
        String put =
                "truncate -s 5M $L/holes; printf x | dd of=$L/holes bs=1 seek=2500000 conv=notrunc 2>/dev/null;"
                        + " $K put $D $L/holes holes; cmp $L/holes holes; [ $(stat -c %b holes) -lt 4096 ]";
        assertEquals("", withKeelfs(put));
    }

    @Test
    void statusAndVolumesAreShown() {
        // Other tests restart the node. It is then compared with others for some seconds.
        awaitStatus("(?s)healthy.*node1 .* up .*");
        assertTrue(cluster.admin("volume", "list").orThrow().contains("B  main\n"));
        String info = cluster.admin("volume", "info", "main").orThrow();
        assertTrue(info.contains("replicas: 1"), info);
        assertRefused(6, cluster.admin("volume", "create", "main", "--replicas", "1"), "main");
    }

    /** Administrators wait for "healthy" before they restart the next host. */
    @Test
    void aNodeThatHasJustEndedIsNotHealthy() {
        cluster.shell("echo there > chunk; sync chunk", SHELL).orThrow();
        awaitStatus("(?s)healthy: (1 chunk has|all [1-9]).*");
        cluster.kill9("node1");
        String status = cluster.admin("status").output();
        assertTrue(status.matches("(?s)(?!healthy).*node1 .* down .*"), status);
        cluster.up();
    }

    private void awaitStatus(String pattern) {
        Cluster.await(
                SHELL,
                "a status like " + pattern,
                () -> cluster.admin("status").output().matches(pattern));
    }

    @Test
    void aServerIdlesWithin250MiB() {
        for (String process : List.of("metadata1", "node1")) {
            long mib = cluster.residentMib(process);
            assertTrue(mib < 250, process + " has " + mib + " MiB resident");
        }
    }

    @Test
    void everyProcessServesItsNumbers() throws IOException {
        Files.writeString(cluster.mount().resolve("counted"), "counted");
        assertEquals("counted", Files.readString(cluster.mount().resolve("counted")));
        var expected =
                Map.of(
                        "metadata1", "keelfs_metadata_sessions",
                        "node1", "keelfs_store_chunks",
                        "mount1", "keelfs_quorum_round_seconds_count{kind=\"write\"}");
        for (var entry : expected.entrySet()) {
            String process = entry.getKey();
            Cluster.await(
                    SHELL,
                    "the numbers of " + process,
                    () -> StoreDamage.metric(cluster, process, entry.getValue()) > 0);
            assertTrue(StoreDamage.metric(cluster, process, "keelfs_rpc_connections") > 0, process);
        }
    }
}
