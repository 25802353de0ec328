package org.keelfs.report;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.VolumesProto.ClassStatus;

/**
 * Condenses the cluster's problems for display, so that one root cause does not appear as many
 * separate problems. Related concerns are merged into one line that gives the cause, its remedy,
 * and then its effects. Each effect keeps its own text, because it may have a second cause. Alerts
 * use the individual concerns instead, because each has its own delay and is resolved separately.
 * An instance lives for one call.
 */
final class ProblemLines {
    /** The most names that fit into one line. The node table lists all of them. */
    private static final int NAMES_MAX = 5;

    private static final int SHOWN_OF_MANY = 3;

    /**
     * The kinds of concern that can occur once per node or mount, each with the text that
     * summarizes many of them.
     */
    private static final Map<String, String> MANY =
            Map.ofEntries(
                    Map.entry("silent", "nodes are down: see keelfs node list"),
                    Map.entry("port", "nodes cannot be reached from all hosts"),
                    Map.entry("full", "nodes are almost full: see keelfs node list"),
                    Map.entry("errors", "nodes had disk errors: see keelfs status --json"),
                    Map.entry("slow", "nodes are slow: see keelfs status --json"),
                    Map.entry("clock", "clocks are wrong: see keelfs status --json"),
                    Map.entry(
                            "certificate",
                            "certificates expire soon: see keelfs cluster certificates"),
                    Map.entry("suspended", "mounts are suspended: see keelfs session list"),
                    Map.entry("recall", "mounts have not returned recalled leases"),
                    Map.entry("conflict", "mounts had conflicts: see keelfs status --json"),
                    Map.entry(
                            "crash", "mounts have crashed and recovered: see keelfs status --json"),
                    Map.entry("restart", "mounts were restarted in the last hour"));

    private final List<Concern> lines;

    private ProblemLines(List<Concern> concerns) {
        lines = new ArrayList<>(concerns);
    }

    /**
     * Returns the lines in the order of {@link ClusterHealth#concerns}. The result is empty only if
     * there are no concerns.
     */
    static List<String> of(ClusterHealth health) {
        var all = new ProblemLines(health.concerns());
        all.joinSpace(health);
        for (ClassStatus each : health.status().getClassesList()) {
            List<Concern> levels = all.find("class:" + ClassReport.name(each.getName()) + ":");
            if (!levels.isEmpty()) {
                all.join(levels, levels.getLast().text(), List.of());
            }
        }
        if (all.find("replicas").stream()
                .anyMatch(line -> line.text().endsWith("healing is paused"))) {
            all.join(
                    all.find("replicas", "paused"),
                    all.find("replicas").getFirst().text() + ": keelfs heal resume",
                    List.of());
        }
        all.joinFirst(all.find("metadata:"), all.find("space:snapshots"));
        all.joinFirst(all.find("silent:"), all.find("unwritable", "replicas", "fragments"));
        all.joinFirst(all.find("port:"), all.find("replicas", "fragments"));
        return summedUp(all.lines);
    }

    /**
     * Returns one line per concern. If there are many concerns of one kind, only the first few get
     * their own line, and one more line counts the rest.
     */
    static List<String> summedUp(List<Concern> concerns) {
        Map<String, Long> counts =
                concerns.stream()
                        .collect(
                                Collectors.groupingBy(ProblemLines::kindOf, Collectors.counting()));
        Map<String, Integer> seen = new HashMap<>();
        List<String> lines = new ArrayList<>();
        for (Concern concern : concerns) {
            String kind = kindOf(concern);
            long count = counts.getOrDefault(kind, 0L);
            int number = seen.merge(kind, 1, Integer::sum);
            if (count <= NAMES_MAX || number <= SHOWN_OF_MANY || !MANY.containsKey(kind)) {
                lines.add(concern.text());
            } else if (number == SHOWN_OF_MANY + 1) {
                lines.add("%d more %s".formatted(count - SHOWN_OF_MANY, MANY.get(kind)));
            }
        }
        return lines;
    }

    private static String kindOf(Concern concern) {
        return concern.key().split(":", 2)[0];
    }

    /** Lists the nodes by name if there are few, and otherwise gives their number. */
    static String nodes(List<String> names) {
        return names.size() > NAMES_MAX ? names.size() + " nodes" : String.join(", ", names);
    }

    private void joinSpace(ClusterHealth health) {
        StatusReply status = health.status();
        List<Concern> causes = find("space:80", "space:90", "full:");
        boolean full = status.getFreeBytes() == 0 && !status.getUnwritable().isEmpty();
        if (causes.isEmpty() || (!full && find("space:80").isEmpty())) {
            return;
        }
        List<String> names =
                status.getNodesList().stream()
                        .filter(ClusterHealth::isAlmostFull)
                        .map(health::name)
                        .toList();
        String where = nodes(names);
        String level =
                find("space:90").isEmpty()
                        ? "less than 20 % of all space is free"
                        : "less than 10 % of all space is free"
                                + (status.getUnwritable().isEmpty()
                                        ? ", and writes will fail soon"
                                        : "");
        String text =
                (full ? "the cluster is full" : level)
                        + (names.isEmpty() ? "" : " (short of space: " + where + ")")
                        + ": add nodes or delete files";
        join(
                causes,
                text,
                full
                        ? find("unwritable", "replicas", "stuck", "space:snapshots")
                        : find("space:snapshots"));
    }

    /**
     * Merges the effects into the first cause. The other causes keep their own lines, because each
     * needs its own remedy.
     */
    private void joinFirst(List<Concern> causes, List<Concern> effects) {
        if (!causes.isEmpty()) {
            join(List.of(causes.getFirst()), causes.getFirst().text(), effects);
        }
    }

    /**
     * Replaces the causes and effects with one line, at the position of the most urgent of them.
     */
    private void join(List<Concern> causes, String text, List<Concern> effects) {
        List<Concern> parts = Stream.concat(causes.stream(), effects.stream()).toList();
        int place = parts.stream().mapToInt(lines::indexOf).min().orElseThrow();
        String meanwhile = effects.stream().map(Concern::text).collect(Collectors.joining("; "));
        String line = effects.isEmpty() ? text : text + ". Meanwhile " + meanwhile;
        lines.removeAll(parts);
        lines.add(
                place, new Concern(causes.getFirst().key(), line, causes.getFirst().alertAfter()));
    }

    private List<Concern> find(String... keyPrefixes) {
        return lines.stream()
                .filter(line -> Stream.of(keyPrefixes).anyMatch(line.key()::startsWith))
                .toList();
    }
}
