package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The commands of docs/operations/second-site.md, on two clusters in network namespaces. */
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class SecondSiteTest {
    private static final int FIRST = 1;
    private static final int SECOND = 2;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Hosts hosts;

    private void create(int host, String name) throws IOException {
        Path disk = Files.createDirectories(directory.resolve("disk" + host));
        hosts.start(
                host,
                "cluster",
                "create",
                "--name=" + name,
                "--node=" + disk,
                "--replicas=1",
                "--invite=0",
                "--foreground");
        hosts.await("the cluster", () -> hosts.errors(host).contains("running"));
        hosts.run(host, "status", "--wait-nodes", "1", "--timeout", "50").orThrow();
    }

    private Shell.Result put(int host, String text) {
        return hosts.shell(host, "echo " + text + " >f; keelfs put f file");
    }

    private void awaitStatus(int host, String text) {
        hosts.await(text, () -> hosts.run(host, "mirror", "status").output().contains(text));
    }

    private void awaitFile(int host, String text) {
        hosts.await(
                text, () -> hosts.shell(host, "keelfs get file -").output().equals(text + "\n"));
    }

    @Test
    void twoClustersRehearseSwitchAndReturn() throws Exception {
        hosts = new Hosts(directory, 2);
        var page = new DocumentedCommands(hosts, "second-site.md");
        create(FIRST, "prod");
        create(SECOND, "dr");
        put(FIRST, "original").orThrow();

        String token = hosts.shell(SECOND, page.take("invite") + " 2>/dev/null").orThrow();
        hosts.shell(FIRST, page.take("add") + " <<<" + token).orThrow();
        Process mirror = hosts.start(FIRST, "mirror", "run", "main");
        awaitStatus(FIRST, "holds");
        assertTrue(page.run(FIRST, "status").startsWith("mirror main -> dr/main holds 20"));
        assertTrue(page.run(SECOND, "status").startsWith("mirror main <- prod/main holds 20"));
        page.run(SECOND, "verify");
        assertNotEquals(0, put(SECOND, "refused").exitCode());

        page.run(SECOND, "--rehearse");
        put(SECOND, "rehearsed").orThrow();
        put(FIRST, "meanwhile").orThrow();
        hosts.shell(SECOND, page.takeWhole("keelfs mirror demote main")).orThrow();
        awaitFile(SECOND, "meanwhile");

        put(FIRST, "last").orThrow();
        hosts.shell(SECOND, page.takeWhole("keelfs mirror promote main")).orThrow();
        assertEquals("last\n", hosts.shell(SECOND, "keelfs get file -").orThrow());
        assertNotEquals(0, put(FIRST, "refused").exitCode());
        awaitStatus(FIRST, "<- dr/main holds");

        hosts.stop(mirror);
        put(SECOND, "unsent").orThrow();
        assertTrue(page.run(FIRST, "--force").contains("lacks all later changes of dr/main"));
        hosts.start(FIRST, "mirror", "run", "main");
        awaitStatus(SECOND, "the other site was promoted");
        assertTrue(page.run(SECOND, "--dry-run").contains("file"));
        hosts.run(SECOND, "mirror", "demote", "main").orThrow();
        awaitFile(SECOND, "last");

        page.run(SECOND, "remove");
        put(SECOND, "free").orThrow();
        put(FIRST, "free").orThrow();
        hosts.shell(
                        SECOND,
                        "keelfs cluster certificates >all; grep -q 'mirror.*revoked' all; ! grep 'mirror.*valid' all")
                .orThrow();
        page.assertAllHaveRun();
    }
}
