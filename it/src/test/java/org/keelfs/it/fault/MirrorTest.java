package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** A mirror between two clusters, with the scripts of {@code applications/mirror.sh}. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 900, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class MirrorTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts source;
    @AutoClose private Cluster second;

    @BeforeAll
    void start() throws IOException {
        Cluster.Builder site = HostScripts.withShortTerm().nodes(1).replicas(1).mounts(2);
        source = new HostScripts(site, directory);
        second = site.start(directory.resolve("second"));
    }

    private void run(String scene) {
        source.run(
                "E=%s; . %s/it/src/test/resources/applications/mirror.sh; %s"
                        .formatted(second.directory(), System.getProperty("keelfs.root"), scene));
    }

    @Test
    void theCopyFollowsItsSourceAndIsGuarded() {
        run("guarded");
    }

    @Test
    void aPlannedSwitchLosesNoWrite() {
        run("planned");
    }

    @Test
    void aForcedSwitchInMidRoundHasTheLastSnapshotAndTheWayBackKeepsUnsentChanges() {
        run("forced");
    }

    @Test
    void theFirstCopyContinuesAfterAKill() {
        run("resumed");
    }

    @Test
    void aRoundWithoutACommitLeavesNoSnapshotAndIsNotSentAgain() {
        run("uncommitted");
    }

    @Test
    void theStatusShowsTheRoundAfterAFailure() {
        run("retried");
    }

    @Test
    void aRepeatedAddKeepsOmittedOptions() {
        run("added_again");
    }

    @Test
    void theCopyAgesWhileAMountCannotStoreItsChanges() {
        run("absent_mount");
    }

    @Test
    void aSuspendedMountThatOnlyReadDoesNotAgeTheCopy() {
        run("absent_reader");
    }

    @Test
    void aPlannedSwitchWaitsForASlowSourceButNotForALostOne() {
        run("slow_source");
    }

    @Test
    void eachFailureIsOneLineAndTheCopyStaysWhole() {
        run("failures");
    }

    @Test
    void eachSnapshotOfTheCopyEqualsItsSourceAcrossKills() {
        run("kills " + Integer.getInteger("keelfs.kills", 8));
    }
}
