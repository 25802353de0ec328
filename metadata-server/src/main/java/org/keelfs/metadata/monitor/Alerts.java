package org.keelfs.metadata.monitor;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.report.Concern;
import org.keelfs.schema.MonitorTables.Alert;

/**
 * Decides when to send alerts, so that each problem is reported only twice: once when it has lasted
 * for its threshold time, and once when it is resolved. Used by one thread.
 */
final class Alerts {
    /** A problem that returns within this time is treated as never having been resolved. */
    private static final long CALM_MS = Duration.ofMinutes(1).toMillis();

    /**
     * A known problem.
     *
     * @param sinceMs when it began, in milliseconds since 1970
     * @param lastMs when it was last seen
     * @param told whether its alert was sent
     */
    private record Known(String text, long sinceMs, long lastMs, boolean told) {}

    private final Map<String, Known> known = new TreeMap<>();

    /**
     * @param told alerts that were sent before this term began
     * @param nowMs the start of this term, milliseconds since 1970
     */
    Alerts(List<Alert> told, long nowMs) {
        // The nodes have not reported yet, so a problem that is absent now may not be resolved.
        told.forEach(
                was -> known.put(was.key(), new Known(was.text(), was.sinceMs(), nowMs, true)));
    }

    /** Returns what to send now. */
    List<Alert> onConcerns(List<Concern> concerns, long nowMs) {
        var alerts = new ArrayList<Alert>();
        for (Concern concern : concerns) {
            Duration after = concern.alertAfter();

            Known before = known.get(concern.key());
            long sinceMs = before == null ? nowMs : before.sinceMs;
            boolean told = before != null && before.told;
            if (!told && nowMs - sinceMs >= after.toMillis()) {
                told = true;
                alerts.add(new Alert(concern.key(), concern.text(), sinceMs, false));
            }
            known.put(concern.key(), new Known(concern.text(), sinceMs, nowMs, told));
        }
        known.entrySet()
                .removeIf(
                        entry -> {
                            Known matter = entry.getValue();
                            boolean over =
                                    matter.told
                                            ? nowMs - matter.lastMs >= CALM_MS
                                            : nowMs != matter.lastMs;
                            if (over && matter.told) {
                                alerts.add(
                                        new Alert(
                                                entry.getKey(), matter.text, matter.sinceMs, true));
                            }
                            return over;
                        });
        return alerts;
    }

    /** The unresolved problems whose alerts have been sent. */
    List<Alert> told() {
        return known.entrySet().stream()
                .filter(each -> each.getValue().told)
                .map(
                        each ->
                                new Alert(
                                        each.getKey(),
                                        each.getValue().text,
                                        each.getValue().sinceMs,
                                        false))
                .toList();
    }
}
