package org.keelfs.report;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * Puts the concerns of one cause into one line: the cause, its remedy, and then its effects. An
 * effect keeps its text, because it may have a second cause. Alerts use the single concerns: each
 * has its own delay and its own end. Lives for one call.
 */
final class ProblemLines {
    /** More names do not fit into a line. The table of the nodes has all. */
    private static final int NAMES_MAX = 5;

    private final List<Concern> lines;

    private ProblemLines(List<Concern> concerns) {
        lines = new ArrayList<>(concerns);
    }

    /** The lines in the order of {@link ClusterHealth#concerns}. Empty only without concerns. */
    static List<String> of(ClusterHealth health) {
        var all = new ProblemLines(health.concerns());
        all.joinSpace(health);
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
        return all.lines.stream().map(Concern::text).toList();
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
        String where =
                names.size() > NAMES_MAX ? names.size() + " nodes" : String.join(", ", names);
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

    /** The other causes keep their lines: each needs its own remedy. */
    private void joinFirst(List<Concern> causes, List<Concern> effects) {
        if (!causes.isEmpty()) {
            join(List.of(causes.getFirst()), causes.getFirst().text(), effects);
        }
    }

    /** The line takes the place of its most urgent part. */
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
