package org.keelfs.cli.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.cli.mount.TopCommand.ProcessRate;
import org.keelfs.client.activity.MountInspector.ProcessActivity;

final class TopCommandTest {
    private static ProcessActivity use(int pid, long operations) {
        return new ProcessActivity(
                pid, pid == 0 ? "(ended)" : "p" + pid, operations, 0, 10 * operations);
    }

    @Test
    void whatEndedProcessesDidBeforeIsNotCountedAgain() {
        List<ProcessRate> rates =
                TopCommand.rates(
                        List.of(use(0, 100), use(1, 1_000), use(2, 50), use(3, 7)),
                        List.of(use(0, 1_140), use(2, 90), use(3, 7), use(4, 20)),
                        2);
        assertEquals(
                List.of(
                        new ProcessRate(0, "(ended)", 20, 0, 200),
                        new ProcessRate(2, "p2", 20, 0, 200),
                        new ProcessRate(4, "p4", 10, 0, 100)),
                rates);
    }
}
