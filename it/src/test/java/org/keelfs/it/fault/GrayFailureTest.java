package org.keelfs.it.fault;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.GrayFailure;
import org.keelfs.it.cluster.SlowDisks;
import org.keelfs.it.cluster.Tags;
import org.keelfs.report.ClusterHealth;

/** While only a minority is slow or hung, no call fails, and none takes long. Default settings. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class GrayFailureTest {
    private static final Duration SCENE =
            Duration.ofSeconds(Long.getLong("keelfs.gray.seconds", 15));
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;
    private TimedPrograms programs;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .metadata(3)
                        .separateServers()
                        .mounts(2)
                        .prepare(directory.resolve("run"));
        new SlowDisks(cluster).install();
        cluster.up();
        programs = new TimedPrograms(cluster);
    }

    @AfterEach
    void heal() {
        new SlowDisks(cluster).heal();
        programs.awaitCaughtUp();
        Cluster.await(PATIENCE, "quick disks", () -> !problems().contains("the disk of"));
        assertFalse(
                (cluster.log("mount1") + cluster.log("mount2"))
                        .matches("(?s).*(is gone: caches|was suspended).*"),
                "a mount was evicted or suspended");
    }

    private String problems() {
        return new ClusterHealth(cluster.servers().status()).attention().toString();
    }

    private void play(GrayFailure failure, String role, String part) {
        failure.during(
                cluster,
                part,
                () -> {
                    programs.run(role + " with " + failure, SCENE, TimedPrograms.CALL_MAX, true);
                    if (failure == GrayFailure.SYNCS_OF_1200_MS
                            || failure == GrayFailure.HUNG_SYNCS) {
                        String named =
                                ".*(the disk of (metadata server )?%1$s|%1$s is slow).*"
                                        .formatted(part);
                        await().atMost(PATIENCE)
                                .pollInSameThread()
                                .until(this::problems, text -> text.matches(named));
                        assertNotEquals(part, cluster.servers().leader());
                    }
                });
    }

    @ParameterizedTest
    @EnumSource
    void ofANode(GrayFailure failure) {
        play(failure, "a node", "node2");
    }

    @ParameterizedTest
    @EnumSource
    void ofAFollower(GrayFailure failure) {
        play(failure, "a follower", cluster.servers().followers().getFirst());
    }

    @ParameterizedTest
    @EnumSource
    void ofTheLeader(GrayFailure failure) {
        play(failure, "the leader", cluster.servers().leader());
    }

    @Test
    void ifAllDisksAreSlowCallsAreSlowAndElectionsEnd() {
        String leader = cluster.servers().leader();
        List<String> others = cluster.servers().followers();
        LongSupplier terms =
                () ->
                        others.stream()
                                .flatMap(
                                        name ->
                                                cluster.log(name)
                                                        .lines()
                                                        .filter(
                                                                line ->
                                                                        line.endsWith(
                                                                                name + " leads")))
                                .count();
        long before = terms.getAsLong();
        Stream.concat(others.stream(), Stream.of(leader))
                .forEach(name -> new SlowDisks(cluster).delay(name, 1_200, 0));
        programs.run("all servers with syncs of 1.2 s", SCENE, PATIENCE, true);
        assertEquals(before, terms.getAsLong(), "the leader stays");

        cluster.kill9(leader);
        try {
            Cluster.await(
                    PATIENCE.multipliedBy(3), "an election", () -> terms.getAsLong() > before);
        } finally {
            new SlowDisks(cluster).heal();
            cluster.servers().start(leader);
        }
    }
}
