package org.keelfs.it.monitor;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Year;
import java.time.ZoneId;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.schema.MonitorTables.SpacePoint;
import org.openqa.selenium.Keys;

/**
 * The dashboard answers four questions within a minute each: which disk is failing, which mount
 * writes most, why a program hangs, and when the cluster will be full. The tests with an order come
 * last, because they leave the cluster changed. Their screenshots in target/screenshots are the
 * pictures of the documents. {@code DashboardAccessTest} checks the login.
 */
@Tag(Tags.WORKLOADS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class DashboardTest {
    private static final Duration SHELL = Duration.ofSeconds(90);
    private static final Path SCREENSHOTS = Path.of("target/screenshots").toAbsolutePath();

    /** For programs that run until the cluster ends. */
    private static final Duration ALL_TESTS = Duration.ofMinutes(20);

    private static final int NODES = 4;
    private static final int DAYS = 30;

    /** At the speed of the last month. */
    private static final int DAYS_LEFT = 50;

    /** Elements that a reader has to scroll to. */
    private static final String BEYOND =
            """
            const width = document.documentElement.clientWidth;
            return document.documentElement.scrollWidth <= width ? []
                : [...document.querySelectorAll('body *')]
                    .filter(element => element.getBoundingClientRect().right > width)
                    .map(element => element.tagName + '.' + element.className + '#' + element.id);
            """;

    /** Times in the audit log that take more than one line. */
    private static final String WRAPPED_TIMES =
            """
            return [...document.querySelectorAll('#entries td:first-child')].filter(cell => {
                const text = document.createRange();
                text.selectNodeContents(cell);
                return text.getClientRects().length > 1;
            }).map(cell => cell.textContent);
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private Browser browser;

    @BeforeAll
    void start() throws IOException {
        cluster =
                Cluster.builder()
                        .setting("quic", "true")
                        .nodes(NODES)
                        .mounts(2)
                        // A paused mount must keep its lease while the test looks.
                        .termMs(30_000)
                        .setting("renew", "1s")
                        .setting("heartbeat", "500ms")
                        .setting("segment", "16M")
                        .prepare(directory.resolve("run"));
        writeHistory();
        cluster.up();
        browser = new Browser(directory.resolve("browser"));
        browser.resize(1280, 1000, false);
        browser.open(link());
        browser.await("#nodes", "node" + NODES);
    }

    /** The use of a month that grows evenly up to now. */
    private void writeHistory() throws IOException {
        // As if up had been here.
        Files.createFile(
                Files.createDirectories(cluster.directory().resolve("conf"))
                        .resolve("cluster.yaml"));
        Path store = Files.createDirectories(cluster.data("metadata1"));
        FileStore disk = Files.getFileStore(store);
        long total = disk.getTotalSpace();
        long used = total - disk.getUsableSpace();
        long daily = (total - used) / DAYS_LEFT;
        long now = System.currentTimeMillis() / 1_000;
        try (var database = RocksStore.open(store.resolve("store"), StoreBudget.SMALL)) {
            for (int day = DAYS; day > 0; day--) {
                long then = Math.max(0, used - day * daily);
                var point = new SpacePoint(now - day * 86_400L, then, total);
                var _ =
                        database.change(
                                tables -> {
                                    tables.monitor().putSpacePoint(point);
                                    return true;
                                });
            }
            database.sync();
        }
    }

    private String link() {
        return cluster.admin("dashboard").orThrow().strip();
    }

    /** For the documentation: without the names of this host. */
    private void screenshot(String name) throws IOException {
        String host = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        String text;
        // An update of the page brings the names back.
        do {
            browser.replace(host + ":" + cluster.directory(), "db1:/srv");
            browser.replace(host + ":", "db1:");
            browser.screenshot(SCREENSHOTS.resolve(name + ".png"));
            text = browser.text("body");
        } while (!host.equals("db1") && text.contains(host + ":"));
        assertFalse(text.contains(directory.toString()));
    }

    /** Takes the whole page. */
    private void screenshotOfPage(String name) throws IOException {
        int height = ((Number) browser.script("return document.body.offsetHeight")).intValue();
        browser.resize(1280, height, false);
        screenshot(name);
        browser.resize(1280, 1000, false);
    }

    /** The command line of this cluster, for a script. */
    private String keelfs(String arguments) {
        return "'%s/scripts/keelfs' %s --dir '%s'"
                .formatted(System.getProperty("keelfs.root"), arguments, cluster.directory());
    }

    private void showCluster() {
        browser.element("nav a[href='/']").click();
        browser.await("#nodes", "node" + NODES);
    }

    @AfterAll
    void stop() {
        if (browser != null) {
            browser.close();
        }
        cluster.close();
    }

    @Test
    void whichMountWritesMost() {
        String mount = cluster.mount(2).toString();
        try (Background _ =
                cluster.inBackground(
                        "while :; do head -c 3000000 /dev/zero > " + mount + "/busy; done",
                        SHELL)) {
            // The busiest is the first.
            browser.await("#mounts tbody tr:first-child td:nth-child(1)", mount);
            browser.await("#mounts tbody tr:first-child td:nth-child(4)", "MiB/s");
            browser.await("#write", "MiB/s");
            // The tile stays idle if the page and the server name the kind differently.
            browser.await("#metadata-latency", "p99");
        }
    }

    @Test
    void whyAProgramHangs() throws IOException {
        Files.writeString(cluster.mount(2).resolve("report"), "there");
        Background hangs;
        cluster.pause("mount2");
        try {
            hangs = cluster.inBackground("cat report", SHELL);
            browser.await("#mounts", "(cat) waits");
            browser.await("#waiting", "for the lease of /report, which is with ");
            browser.resize(1280, 326, false);
            screenshot("waits");
            browser.resize(1280, 1000, false);
        } finally {
            cluster.resume("mount2");
        }
        assertEquals("there", hangs.join(SHELL).orThrow());
    }

    @Test
    void theAuditPageFindsEntriesAndShowsNamesAsText() {
        cluster.shell("mkdir audited 'audited/<img src=x>'; sync .", SHELL).orThrow();
        try {
            browser.element("nav a[href='audit.html']").click();
            browser.await("#entries", "main:/audited");
            browser.element("input[name=path]").sendKeys("/audited", Keys.ENTER);
            browser.await("#found", "2 entries");
            browser.await("#entries tbody tr:first-child", "mkdir ok main:/audited/<img src=x>");
            assertEquals(0L, browser.script("return document.images.length"));
        } finally {
            showCluster();
        }
    }

    @Test
    void aLongPathInTheAuditLogNeitherWrapsTheTimeNorWidensThePage() {
        String name = "long".repeat(60);
        cluster.shell("mkdir " + name + "; sync .", SHELL).orThrow();
        try {
            browser.element("nav a[href='audit.html']").click();
            browser.await("#entries", name);
            for (int width : List.of(1280, 800, 400)) {
                browser.resize(width, 1000, false);
                assertEquals(List.of(), browser.script(WRAPPED_TIMES), "width " + width);
                assertEquals(
                        0L,
                        browser.script(
                                "const box = $('entries').parentNode; return box.scrollWidth - box.clientWidth"));
            }
        } finally {
            browser.resize(1280, 1000, false);
            showCluster();
        }
    }

    /** All nodes of this cluster are on one file system, which also holds other files. */
    @Test
    void theSpaceCardCountsASharedDiskOnceAndOtherFilesApart() throws IOException {
        cluster.shell("head -c 8M /dev/urandom > counted; sync counted", SHELL).orThrow();
        long diskBytes = Files.getFileStore(directory).getTotalSpace();
        String card = browser.text("#space");
        assertEquals(diskBytes, bytesAfter("of ", card), diskBytes * 0.06, card);
        Cluster.await(
                SHELL,
                "three replicas of the file",
                () -> bytesAfter("Keelfs stores ", browser.text("#stored")) >= 24 << 20);
        String stored = browser.text("#stored");
        assertTrue(bytesAfter("Keelfs stores ", stored) < 1 << 30, stored);
        JsonNode space =
                new ObjectMapper()
                        .readTree(cluster.admin("status", "--json").output())
                        .get("space");
        assertEquals(diskBytes, space.get("totalBytes").asLong(), diskBytes * 0.01);
        assertTrue(space.get("storedBytes").asLong() >= 24 << 20, space::toString);
    }

    private static double bytesAfter(String words, String text) {
        Matcher size = Pattern.compile(words + "([0-9.]+)\\h(.)").matcher(text);
        assertTrue(size.find(), text);
        return Double.parseDouble(size.group(1)) * Math.pow(1024, "BKMGTP".indexOf(size.group(2)));
    }

    /** A new cluster has a single point, for which uPlot by itself shows the next 1,000 days. */
    @Test
    void aChartWithOnePointEndsAtThatPoint() {
        long nowS = System.currentTimeMillis() / 1_000;
        browser.script(
                "window.chart = plot('growth', [['used', 'red']], bytes, [[arguments[0]], [0]])",
                nowS);
        try {
            assertEquals(nowS, browser.script("return chart.scales.x.max"));
        } finally {
            browser.script("chart.destroy()");
        }
    }

    @Test
    @Order(Order.DEFAULT + 1)
    void whichMetadataServerLeads() {
        browser.await("#servers tbody td:nth-child(1)", "metadata1");
        browser.await("#servers tbody td:nth-child(3)", "leader");
        cluster.up("--metadata", "3");
        // The new group begins a term, which ends all logins.
        browser.open(link());
        browser.await("#servers tbody tr:nth-child(3)", "metadata3");
        browser.await("#servers", "follower");
        browser.await("#servers", "leader");
    }

    @Test
    @Order(Order.DEFAULT + 2)
    void thePagePacksShowsSavingsRulesAndRuns() throws IOException {
        // Two equal files of 12 MiB, of which a third can be compressed.
        cluster.shell(
                        "mkdir archive '<i>'; { head -c 8M /dev/urandom; head -c 4M <(yes); } | tee archive/a.iso > archive/b.iso; sync archive/* .",
                        SHELL)
                .orThrow();
        cluster.admin(
                        "pack",
                        "rule",
                        "/archive",
                        "--parity",
                        "xor",
                        "--after",
                        "0s",
                        "--lz4",
                        "--dedup",
                        "*.iso")
                .orThrow();
        cluster.admin("pack", "rule", "/<i>", "--parity", "xor").orThrow();
        // One after the other: the second file then finds the pack of the first.
        cluster.admin("pack", "run", "/archive/a.iso").orThrow();
        cluster.admin("pack", "run").orThrow();
        browser.await("#packs", "60 MiB saved by 1 pack");
        try {
            browser.element("nav a[href='packs.html']").click();
            browser.await("#rules", "main /archive at once 2+1 yes *.iso 1.0 MiB");
            browser.await("#rules", "main /<i> 7d 2+1 no - 1.0 MiB");
            // Each compressed block of 64 KiB still takes a sector.
            assertEquals(
                    List.of("24.0 MiB", "12.4 MiB", "36.0 MiB", "11.3 MiB", "12.4 MiB"),
                    Stream.of("#data", "#stored", "#dedup", "#lz4", "#parity")
                            .map(browser::text)
                            .toList());
            String run = browser.text("#runs tbody");
            assertTrue(run.matches("(?s)main \\S+ finished .* 1 12.0 MiB 0 B 0"), run);
            browser.replace("/<i>", "/backups");
            screenshotOfPage("packs");
        } finally {
            showCluster();
        }
    }

    @Test
    @Order(Order.DEFAULT + 3)
    void thePageBlockDevicesNamesTheirUsersAndMountsShowTheirNetwork() throws IOException {
        cluster.admin("block", "create", "vm1", "--size", "10G").orThrow();
        cluster.admin("block", "create", "quorum", "--size", "1G", "--shared").orThrow();
        cluster.shell("head -c 4096 /dev/urandom | " + keelfs("block write vm1 0"), SHELL)
                .orThrow();
        String serve =
                keelfs(
                        "block serve vm1 --transport quic --socket '"
                                + directory.resolve("vm1")
                                + "'");
        var _ =
                cluster.inBackground(
                        "cd /; KEELFS_RELAY=on KEELFS_RACK=rack2 exec " + serve, ALL_TESTS);
        browser.await("#mounts", "QUIC, relay on rack2");
        browser.await("#mounts", "TCP, relay auto -");
        try {
            Cluster.await(
                    SHELL,
                    "the user of vm1",
                    () -> {
                        browser.element("nav a[href='devices.html']").click();
                        browser.await("#devices", "main quorum shared 1.0 GiB - -");
                        return browser.text("#devices").contains(":block device vm1 (pid ");
                    });
            browser.await("#devices", "main vm1 single 10.0 GiB 4.0 KiB");
            screenshotOfPage("devices");
        } finally {
            showCluster();
        }
    }

    @Test
    void whenTheClusterWillBeFull() {
        String full = browser.text("#full");
        assertTrue(full.matches("Full in about [0-9]+ days"), full);
        int days = Integer.parseInt(full.replaceAll("[^0-9]", ""));
        assertTrue(days > DAYS_LEFT / 2 && days < 2 * DAYS_LEFT, full);
    }

    @Test
    @Order(Order.DEFAULT + 4)
    void whichDiskIsFailing() throws IOException {
        cluster.shell("head -c 40000000 /dev/urandom > big; sync big", SHELL).orThrow();
        String node =
                Stream.of("node1", "node2", "node3", "node4")
                        .filter(each -> StoreDamage.logBytes(cluster.data(each)) > 40_000_000)
                        .findFirst()
                        .orElseThrow();
        cluster.stop(node);
        StoreDamage.makeUnreadable(cluster.data(node));
        StoreDamage.scrubSoon(cluster.data(node));
        cluster.up();
        browser.await("#attention", node + " has a bad disk");
        assertFalse(browser.text("#health").contains("healthy"), browser.text("#health"));
        browser.await("#nodes", "failing: replace it");
        browser.await("#events", "alert: " + node + " ");
        // The metadata server logs the bad disk as an error.
        browser.await("#events", "alert: metadata server metadata1 logged an error");
        browser.await("#servers tbody td:nth-child(6)", ":");
        browser.await("#nodes", "127.0.0.1:" + ConfigFiles.setting(cluster.config(node), "port"));
        browser.await("#nodes", "sectors ");
        browser.await("#nodes", "/" + Year.now(ZoneId.systemDefault())); // The date of a scrub.
        String work =
                "while :; do head -c 4M /dev/urandom > log; sync log; cat '%s/log' > /dev/null; sleep 0.3; done";
        try (Background _ = cluster.inBackground(work.formatted(cluster.mount(2)), SHELL)) {
            browser.await("#read", "MiB/s");
            browser.await("#fsync-latency", "p99");
            browser.resize(1280, 760, false);
            screenshot("dashboard");
            browser.resize(1280, 1000, false);
        }
        assertTrue(cluster.log("metadata1").contains("ALERT: " + node + " "));
    }

    @Test
    void buttonsWorkWithTheKeyboardAndAskFirst() {
        browser.await("#pause", "Pause healing");
        browser.element("#pause").sendKeys(Keys.ENTER);
        browser.await("#question", "Pause healing?");
        browser.focused().sendKeys(Keys.ESCAPE);
        assertFalse(browser.element("#confirm").isDisplayed());

        browser.element("#pause").sendKeys(Keys.ENTER);
        browser.await("#question", "Pause healing?");
        browser.focused().sendKeys(Keys.TAB);
        browser.focused().sendKeys(Keys.ENTER);
        browser.await("#healing", "Healing is paused.");
        browser.await("#events", "admin: pause-healing");
        cluster.admin("heal", "resume").orThrow();
        browser.await("#healing", "Pause healing");
    }

    @Test
    void fitsASmallScreenAndADarkRoom() throws IOException {
        browser.resize(400, 900, true);
        try {
            // The page is drawn anew in other colors.
            browser.await("#nodes", "node" + NODES);
            browser.await("#throughput", "read");
            // The diagrams get their size a moment after the page.
            Cluster.await(
                    SHELL,
                    "nothing is beyond the right edge",
                    () -> List.of().equals(browser.script(BEYOND)));
            screenshot("small-dark");
        } finally {
            browser.resize(1280, 1000, false);
        }
    }

    @Test
    void theDebugBundleHasAllProcessesAndNoSecrets() throws IOException {
        Path file = directory.resolve("bundle.zip");
        cluster.admin("debug", "collect", file.toString()).orThrow();
        long size = Files.size(file);
        assertEquals(
                "rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
        assertEquals(6, cluster.admin("debug", "collect", file.toString()).exitCode());
        assertEquals(size, Files.size(file), "a file that exists stays");
        var texts = new TreeMap<String, String>();
        try (var zip = new ZipFile(file.toFile())) {
            for (ZipEntry entry : java.util.Collections.list(zip.entries())) {
                byte[] bytes = zip.getInputStream(entry).readAllBytes();
                texts.put(entry.getName(), new String(bytes, StandardCharsets.UTF_8));
            }
        }
        assertEquals("", texts.get("missing.txt"));
        long processes =
                texts.keySet().stream().filter(name -> name.endsWith("/threads.txt")).count();
        assertEquals(1 + NODES + 2, processes);
        String mount = texts.keySet().stream().filter(n -> n.startsWith("mount-")).findAny().get();
        String process = mount.substring(0, mount.indexOf('/'));
        assertTrue(texts.get(process + "/log.txt").contains("mounted on "));
        assertTrue(texts.get(process + "/threads.txt").contains("virtual"));
        assertTrue(texts.get(process + "/metrics.txt").contains("keelfs_mount_operation_seconds"));
        assertTrue(texts.get(process + "/config.txt").contains("dirtyAgeMs="));
        Path secrets = cluster.directory().resolve("secret/volume.pass");
        String password = Files.readString(secrets).strip();
        texts.forEach((name, text) -> assertFalse(text.contains(password), name));
    }

    private void submit(String form, String... fieldsAndValues) {
        for (int i = 0; i < fieldsAndValues.length; i += 2) {
            browser.element("#%s [name=%s]".formatted(form, fieldsAndValues[i]))
                    .sendKeys(fieldsAndValues[i + 1]);
        }
        browser.element("#" + form + " button").click();
    }

    @Test
    void thePageUsageShowsQuotasAndTheLargestDirectoriesAndUsers() {
        cluster.shell(
                        "cd '%s'; mkdir '<b>big'; truncate -s 50G '<b>big/f'; chown 4321 '<b>big/f'; sync '<b>big/f'"
                                .formatted(cluster.mount()),
                        SHELL)
                .orThrow();
        cluster.admin("quota", "set", "--user", "4321", "--size", "100G").orThrow();
        browser.element("nav a[href='usage.html']").click();
        try {
            browser.await("#volumes", "main ordinary 3 64.0 MiB active");
            browser.await("#quotas", "50.0 GiB of 100.0 GiB");
            browser.await("#directories", "/<b>big");
            browser.await("#users", "4321");
        } finally {
            cluster.admin("quota", "remove", "--user", "4321").orThrow();
            showCluster();
        }
    }

    @Test
    void thePageSnapshotsShowsTheScheduleAndItsSnapshots() {
        cluster.admin("snapshot", "schedule", "--keep", "9999d:1").orThrow();
        try {
            await().atMost(SHELL)
                    .pollInterval(Duration.ofSeconds(1))
                    .until(() -> cluster.admin("snapshot", "list").orThrow().contains("schedule"));
            browser.element("nav a[href='snapshots.html']").click();
            browser.await("#volumes", "9999d:1");
            browser.await("#snapshots", "schedule");
            assertEquals("collapse", browser.element("#snapshots").getCssValue("border-collapse"));
        } finally {
            cluster.admin("snapshot", "schedule", "--off").orThrow();
            showCluster();
        }
    }

    @Test
    void usersGroupsAndRolesAreManagedWithoutAPassword() {
        browser.element("nav a[href='people.html']").click();
        try {
            browser.await("#hosts", "client");
            browser.await("#certificates", "node1 node valid");
            submit("user-add", "name", "alice");
            browser.await("#outcome", "alice:keelfs-");
            String token = browser.text("#outcome").strip().replaceAll(".* ", "");
            submit("group-add", "name", "<b>");
            browser.await("#outcome", "a name has");
            browser.element("#group-add input").clear();
            submit("group-add", "name", "staff");
            browser.await("#outcome", "group add staff");
            submit("group-join", "name", "alice", "group", "staff");
            browser.await("#outcome", "group join staff alice");
            submit("role-grant", "name", "staff", "role", "writer");
            browser.await("#roles", "writer");
            cluster.admin("quota", "set", "--new-private-volumes", "--size", "100G").orThrow();
            String script =
                    "export XDG_CONFIG_HOME='%s'; keelfs='%s/scripts/keelfs'; echo her-password | $keelfs login %s; $keelfs whoami; echo her-password | $keelfs volume create diary --private --password-file -; $keelfs block create secret-disk --size 1M --volume diary; $keelfs pack rule /block-devices --parity xor --dedup secret-pattern --volume diary";
            String self =
                    cluster.shell(
                                    script.formatted(
                                            directory.resolve("alice"),
                                            System.getProperty("keelfs.root"),
                                            token),
                                    SHELL)
                            .orThrow();
            assertTrue(self.contains("volume main: writer"), self);
            browser.element("[data-order='user-disable alice']").click();
            browser.await("#question", "Disable alice?");
            browser.element("#confirm .main").click();
            browser.await("#users", "disabled");
            assertEquals(
                    0L,
                    browser.script("return document.querySelectorAll('[type=password]').length"));
            browser.element("nav a[href='usage.html']").click();
            browser.await("#volumes", "diary private, owner alice");
            for (String page : List.of("devices", "packs")) {
                browser.element("nav a[href='" + page + ".html']").click();
                browser.await("#private", "encrypted (diary)");
                assertFalse(browser.text("main").contains("secret"), browser.text("main"));
            }
        } finally {
            showCluster();
        }
    }
}
