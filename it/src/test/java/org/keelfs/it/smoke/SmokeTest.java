package org.keelfs.it.smoke;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.history.HistoryRun;
import org.keelfs.it.permissions.Devices;

/**
 * The promises and features of the README on one cluster: three metadata servers, four nodes and
 * two mounts. The tests need no root. The tests that kill processes run last.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class SmokeTest {
    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String NO_MOUNT = "keelfs.without.mount";
    private static final long HISTORY_SECONDS = 5;

    /**
     * {@code store FILE} syncs a file on one mount, and {@code load FILE} reads it on the other.
     */
    private static final String WITH_MOUNTS =
            """
            one=$RUN/mnt1 two=$RUN/mnt2
            store() { dd if=$1 of="$one/$1" bs=1M conv=fsync status=none; }
            load() { cat "$two/$1"; }
            """;

    private static final String WITHOUT_MOUNTS =
            """
            store() { admin put $1 $1; }
            load() { admin get $1 -; }
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @TempDir static Path home;

    @AutoClose private Cluster cluster;
    private String outputOfUp;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .metadata(3)
                        .nodes(4)
                        .mounts(2)
                        .setting("heal-after", "10s")
                        .prepare(directory.resolve("run"));
        outputOfUp = cluster.up();
        archiveClasses();
    }

    /** With the classes of one command in an archive (JEP 350), the others take half the time. */
    private void archiveClasses() {
        String flags = cluster.environment().get("KEELFS_JVM_FLAGS") + " -Xlog:cds*=off -XX:";
        Path archive = home.resolve("classes.jsa");
        // A JVM refuses an archive beside a cache of scripts/train.
        cluster.environment().put("KEELFS_AOT_DIR", home.toString());
        cluster.environment().put("KEELFS_JVM_FLAGS", flags + "ArchiveClassesAtExit=" + archive);
        run("echo first | admin put - first");
        cluster.environment().put("KEELFS_JVM_FLAGS", flags + "SharedArchiveFile=" + archive);
    }

    private String run(String script) {
        String functions = Boolean.getBoolean(NO_MOUNT) ? WITHOUT_MOUNTS : WITH_MOUNTS;
        return new Devices(cluster, home).run(functions + script);
    }

    private void awaitSuccess(String... command) {
        Cluster.await(
                PATIENCE, String.join(" ", command), () -> cluster.admin(command).exitCode() == 0);
    }

    private static void assertHas(String part, String text) {
        assertTrue(text.contains(part), text);
    }

    @Test
    @Order(0)
    void theThreeCommandsThatUpSuggestsWork() {
        String commands = outputOfUp.split("Things to try:\n", 2)[1];
        assertEquals(3, commands.lines().count(), commands);
        // The status is 8 on a host whose disk is almost full.
        String said = run("cd \"$CHECKOUT\"\n" + commands.replace(" # ", " || [ $? = 8 ] # "));
        assertHas("hello\n", said);
        assertHas("/login?token=", said);
    }

    @Test
    @DisabledIfSystemProperty(named = NO_MOUNT, matches = "true")
    @DisabledIfSystemProperty(named = "keelfs.without.gcc", matches = "true")
    @DisabledIfSystemProperty(named = "keelfs.without.attr", matches = "true")
    @DisabledIfSystemProperty(named = "keelfs.without.root", matches = "true")
    void randomCallsOnTwoMountsAreLinearizable() throws InterruptedException {
        try (var history = new HistoryRun(cluster, 2, directory.resolve("history"))) {
            history.makeObjects("history");
            history.start("history", 2, 1, HISTORY_SECONDS, "mtl");
            history.join();
            history.assertLinearizable(List.of(), false);
        }
    }

    @Test
    @DisabledIfSystemProperty(named = NO_MOUNT, matches = "true")
    void contentsNamesAttributesAndLocksAreCoherent() {
        run(
                """
                test ! -e "$two/old"; echo first >"$one/old"; same first "$(cat "$two/old")"
                echo second >"$one/old"; same second "$(cat "$two/old")"
                chmod 640 "$one/old"; same '640 7' "$(stat -c '%a %s' "$two/old")"
                mv "$one/old" "$one/new"; same second "$(cat "$two/new")"; test ! -e "$two/old"
                exec 3<"$one/new"; flock 3
                same 9 "$(flock -n -E 9 "$two/new" true; echo $?)"
                flock -u 3; flock "$two/new" true
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = NO_MOUNT, matches = "true")
    @DisabledIfSystemProperty(named = "keelfs.without.git", matches = "true")
    void tarAndGitWorkAcrossMounts() {
        run(
                """
                unset ${!GIT_*} XDG_CONFIG_HOME
                git init -q "$one/repo"; cd "$one/repo"
                tar -C "$CHECKOUT" -c scripts | tar -x --no-same-owner
                git add .; git -c user.name=t -c user.email=t@t commit -q -m first
                git clone -q "$two/repo" "$two/clone"; git -C "$one/clone" fsck --strict
                diff -r "$CHECKOUT/scripts" "$one/clone/scripts"
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = NO_MOUNT, matches = "true")
    @DisabledIfSystemProperty(named = "keelfs.without.sqlite3", matches = "true")
    void twoMountsWriteOneSqliteDatabase() {
        run(
                """
                insert() { for i in $(seq 10); do sqlite3 "$1/db" '.timeout 150000' "insert into t values($i)"; done; }
                sqlite3 "$one/db" 'create table t(n)'
                insert "$one" & insert "$two"; wait $!
                same $'ok\\n110' "$(sqlite3 "$two/db" 'pragma integrity_check; select sum(n) from t')"
                """);
    }

    @Test
    void serversStoreNoPlaintext() {
        // The name shows that the search finds what a server stores.
        run(
                """
                seq -f secret-contents-%g 2000 >visible-name; store visible-name
                load visible-name | cmp - visible-name
                grep -rqs visible-name "$RUN/data"
                same '' "$(grep -rls secret-contents "$RUN/data")"
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.openssl", matches = "true")
    void serversDemandTls13AndACertificate() {
        run(
                """
                for server in metadata1 node2; do
                    address=127.0.0.1:$(sed -n 's/^port: //p' "$RUN/conf/$server.yaml")
                    fails 'alert protocol version' openssl s_client -quiet -tls1_2 -connect $address
                    fails 'alert certificate required' openssl s_client -quiet -tls1_3 -connect $address
                done
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.openssl", matches = "true")
    void theLinkOpensTheDashboard() {
        run(
                """
                IFS=/ read -r _ _ address login < <(admin dashboard)
                get() {
                    printf 'GET /%s HTTP/1.1\\r\\nCookie: %s\\r\\n\\r\\n' "$@" |
                        openssl s_client -quiet -connect $address 2>/dev/null || true
                }
                get '' none >page; grep '^HTTP/1.1 401' page
                get "$login" none >page
                cookie=$(grep -o 'keelfs-dashboard=[^;]*' page)$'\\r\\n'"X-Keelfs: $(grep -oP 'data-key=\\K[^>]*' page)"
                get '' "$cookie" >page; grep '^HTTP/1.1 200' page
                get usage "$cookie" >page; grep '"main"' page
                """);
    }

    @Test
    void aPersonHasOnlyHerRightsAndTheAuditLogNamesHer() {
        run(
                """
                echo text | tee open >closed; chmod 644 open; chmod 600 closed; umask 022
                admin put open open; admin put closed closed
                on alice login $(admin user add alice --volume main)
                same text "$(on alice get open -)"
                fails denied on alice get closed -
                until [[ $(admin audit show --user alice) == */open* ]]; do sleep 1; done
                admin audit verify
                """);
    }

    @Test
    void onlyItsMemberReadsAPrivateVolume() {
        run(
                """
                on bob login $(admin user add bob)
                admin quota set --new-private-volumes --size 100G --files 1000000
                on bob volume create diary --private
                echo private-contents >text; on bob put text private-name --volume diary
                same private-contents "$(on bob get private-name - --volume diary)"
                fails diary admin ls --volume diary
                same '' "$(grep -rlsE 'private-(name|contents)' "$RUN/data" "$RUN/log")"
                """);
    }

    @Test
    void aSnapshotKeepsTheOldContents() {
        run(
                """
                echo before >report; store report
                admin snapshot create monday
                echo after >report; store report
                same before "$(load .snapshots/monday/report)"; same after "$(load report)"
                """);
    }

    @Test
    void aQuotaRefusesALargeFile() {
        run(
                """
                mkdir limited; echo small >limited/small; head -c 3M /dev/urandom >limited/large
                admin put limited/small limited/small
                admin quota set /limited --size 1M
                export LC_ALL=C; fails quota store limited/large
                admin quota remove /limited
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.libisal2", matches = "true")
    void aFileIsStoredWithErasureCoding() {
        run(
                """
                head -c 1M /dev/urandom >coded; admin put coded coded --parity 2+1
                admin layout coded >layout; grep -F 2+1 layout
                load coded | cmp - coded
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.libnbd-bin", matches = "true")
    void twoHostsShareABlockDeviceOverNbd() {
        run(
                """
                admin block create disk --size 1M --shared
                trap 'kill $(jobs -p); wait' EXIT
                for host in a b; do
                    keelfs block serve disk --socket $HOME/$host.socket --dir "$RUN" >$host.uri &
                    until [ -s $host.uri ]; do kill -0 $!; sleep 0.1; done
                done
                head -c 1M /dev/urandom >image
                nbdcopy --flush image $(<a.uri); nbdcopy $(<b.uri) - | cmp - image
                """);
    }

    @Test
    @DisabledIfSystemProperty(named = NO_MOUNT, matches = "true")
    void readsStayInTheRackOfTheirMount() throws IOException {
        cluster.stop("mount2");
        Files.writeString(cluster.config("mount2"), "rack: rack2\n", StandardOpenOption.APPEND);
        cluster.up();
        // A chunk may have no replica on node2, or the node may be busy. Then the next file counts.
        String sent = "keelfs_rpc_bytes_total{kind=\"out\"";
        Cluster.await(
                PATIENCE,
                "a read within the rack",
                () -> {
                    run("rm -f \"$one/near\"; head -c 4M /dev/urandom >near; store near");
                    double before = StoreDamage.metric(cluster, "node2", sent);
                    run("load near | cmp - near");
                    return StoreDamage.metric(cluster, "node2", sent) - before > 0.9 * (4 << 20);
                });
    }

    @Test
    @Order(Order.DEFAULT + 1)
    void aProgramOutlivesTheLeaderAndANodeWhoseChunksHeal() {
        run(
                """
                work() { for name in "$@"; do head -c 100K /dev/urandom >$name; store $name; load $name | cmp - $name; done; }
                chunks() { admin node list | awk '$2 == "node1" { print $(NF - 2) }'; }
                work before; until [ "$(chunks)" -gt 0 ]; do work before$RANDOM; done
                work during{1,2,3} &
                kill -9 $(cat "$RUN"/pid/{%s,node1}.pid)
                wait $!; work after
                """
                        .formatted(cluster.servers().leader()));
        Cluster.await(
                PATIENCE,
                "the loss of node1",
                () ->
                        cluster.admin("node", "list")
                                .output()
                                .matches("(?s).* node1 [^\\n]* lost .*"));
        awaitSuccess("heal", "status");
        // fsck asks the nodes for their replicas.
        awaitSuccess("fsck");
        run("for name in before* during*; do load $name | cmp - $name; done");
    }

    @Test
    @Order(Order.DEFAULT + 2)
    void syncedBytesSurviveACrashAndScrubbingRepairsADamagedSector() {
        // With three nodes left, node2 gets a replica of each chunk.
        if (cluster.pid("node1").isPresent()) {
            cluster.admin("node", "drain", "node1").orThrow();
        }
        run("head -c 2M /dev/urandom >damaged; store damaged");
        awaitSuccess("fsck", "--deep");
        run("echo synced >last; store last");
        for (String process : cluster.parts()) {
            if (!process.equals("node2") && cluster.pid(process).isPresent()) {
                cluster.kill9(process);
            }
        }
        // After a crash the node would find the damage in its recovery, before the scrubber.
        cluster.stop("node2");
        StoreDamage.flipBeforeEnd(cluster.data("node2"), 500_000);
        StoreDamage.flipBeforeEnd(cluster.data("node2"), 600_000);
        StoreDamage.scrubSoon(cluster.data("node2"));
        cluster.environment().remove("KEELFS_HEAL_AFTER");
        cluster.up();

        run("load last | cmp - last");
        Cluster.await(
                PATIENCE,
                "a repaired sector",
                () ->
                        StoreDamage.metric(cluster, "node2", "keelfs_store_repaired_sectors_total")
                                > 0);
        run("load damaged | cmp - damaged");
    }
}
