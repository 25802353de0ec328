package org.keelfs.it.system;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.scene.SceneRunner.ROOT;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.host.Choices;

/** Fixed seeds of the simulator. {@code scripts/simulate --minutes N} tries fresh ones. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class SystemSimulatorTest {
    @AutoClose private WorkerJvm worker;

    @BeforeAll
    void weave() throws IOException {
        worker = new WorkerJvm(ROOT, null);
    }

    private static RunReport run(WorkerJvm in, long seed, String... settings) throws IOException {
        String log = in.logFile(Long.toString(seed));
        RunReport report =
                in.run(new RunOrder(seed, RunOrder.parse(List.of(settings)), "", log, false, ""));
        assertTrue(report.passed(), report::toString);
        return report;
    }

    @Test
    void aShortRunOfEachLevelPasses() throws IOException {
        List<String> faults = List.of("faults=NONE", "faults=KILL", "faults=ISOLATE");
        for (int level = 0; level <= 2; level++) {
            RunReport report =
                    run(
                            worker,
                            level,
                            "level=" + level,
                            faults.get(level),
                            level < 2 ? "targets=LEADER" : "targets=MOUNT",
                            "servers=1",
                            "rounds=2",
                            "exact-files=1");
            assertTrue(report.calls() > 400 && report.checks() > 10, report::toString);
            assertEquals(level > 0, report.faults() > 0, report::toString);
        }
    }

    @Test
    void aWrongSettingIsRefusedInOneLine() {
        var refusal = assertThrows(Choices.BadSetting.class, () -> run(worker, 1, "servers=9"));
        assertEquals("servers must be a number from 1 to 5", refusal.getMessage());
        assertThrows(Choices.BadSetting.class, () -> run(worker, 1, "sevrers=3"));
        assertThrows(Choices.BadSetting.class, () -> run(worker, 1, "metadata.foo=1"));
        assertThrows(Choices.BadSetting.class, () -> run(worker, 1, "private=0", "tasks=REKEY"));
    }

    /** Each seed is the first run of one JVM, and a later run of the other. */
    @Test
    @Tag(Tags.EXTENDED)
    void aSeedHasTheSameHashInAnotherJvm() throws IOException {
        String[] settings = {"level=2", "servers=3", "narrow=0", "percent=80", "rounds=2"};
        String first = run(worker, 11, settings).hash();
        String second = run(worker, 12, settings).hash();
        assertNotEquals(first, second);
        try (var other = new WorkerJvm(ROOT, null)) {
            assertEquals(second, run(other, 12, settings).hash());
            assertEquals(first, run(other, 11, settings).hash());
        }
    }

    @Test
    @Tag(Tags.EXTENDED)
    void theFirstSeedsPass() throws IOException {
        for (long seed = 1; seed <= 15; seed++) {
            run(worker, seed);
        }
    }

    @Test
    @Tag(Tags.VARIANTS)
    void manySeedsPass() throws IOException {
        for (long seed = 100; seed < 200; seed++) {
            run(worker, seed);
        }
    }
}
