package org.keelfs.it.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * Draws benchmark rates as an SVG bar chart. Each line has one bar for each system, and by default
 * is scaled to its highest rate.
 */
final class BarChart {
    private static final int NAMES_PX = 330;
    private static final int BARS_PX = 330;
    private static final int FIGURES_PX = 90;
    private static final int BAR_PX = 13;
    private static final int GAP_PX = 9;
    private static final int HEAD_PX = 34;
    private static final int LABEL_PX = 120;
    private static final int WIDTH_PX = NAMES_PX + BARS_PX + FIGURES_PX;
    private static final List<String> COLOURS =
            List.of("#1f6feb", "#e3873b", "#8a63c9", "#5a9e6f", "#c94f6d", "#7d8590");

    private final List<String> systems;
    private final List<String> parts = new ArrayList<>();
    private int bottom = HEAD_PX;

    /** Labels of the systems, in the order of the bars. */
    BarChart(List<String> systems) {
        this.systems = systems;
        for (int i = 0; i < systems.size(); i++) {
            int x = Math.min(NAMES_PX, WIDTH_PX - systems.size() * LABEL_PX) + i * LABEL_PX;
            parts.add(bar(x, 8, BAR_PX, colour(i)));
            parts.add(text(x + BAR_PX + 5, 19, "start", systems.get(i)));
        }
    }

    /**
     * Adds a line to the chart. A rate of NaN means that the system returned wrong results. Rates
     * of unknown systems are ignored.
     */
    void add(String name, Map<String, Double> rates) {
        double highest =
                systems.stream()
                        .mapToDouble(system -> rates.getOrDefault(system, Double.NaN))
                        .filter(rate -> !Double.isNaN(rate))
                        .max()
                        .orElse(1);
        add(name, rates, _ -> highest);
    }

    /**
     * A picture whose lines can be compared: the bars of one system have one scale.
     *
     * @param sameUnit whether all systems share this scale
     */
    static String of(
            List<String> systems, Map<String, Map<String, Double>> lines, boolean sameUnit) {
        var chart = new BarChart(systems);
        ToDoubleFunction<String> highest =
                system ->
                        lines.values().stream()
                                .flatMap(line -> line.entrySet().stream())
                                .filter(bar -> sameUnit || bar.getKey().equals(system))
                                .mapToDouble(Map.Entry::getValue)
                                .max()
                                .orElse(1);
        lines.forEach((name, rates) -> chart.add(name, rates, highest));
        return chart.svg();
    }

    private void add(String name, Map<String, Double> rates, ToDoubleFunction<String> highest) {
        int middle = bottom + systems.size() * BAR_PX / 2 + 4;
        parts.add(text(NAMES_PX - 10, middle, "end", name));
        for (int i = 0; i < systems.size(); i++) {
            double rate = rates.getOrDefault(systems.get(i), Double.NaN);
            int length =
                    Double.isNaN(rate)
                            ? 0
                            : (int)
                                    Math.round(
                                            BARS_PX * rate / highest.applyAsDouble(systems.get(i)));
            String figure =
                    Double.isNaN(rate) ? "wrong" : String.format(Locale.ROOT, "%,.0f", rate);
            parts.add(bar(NAMES_PX, bottom, Math.max(1, length), colour(i)));
            parts.add(text(NAMES_PX + length + 5, bottom + BAR_PX - 3, "start", figure));
            bottom += BAR_PX;
        }
        bottom += GAP_PX;
    }

    private static String colour(int system) {
        return COLOURS.get(system % COLOURS.size());
    }

    private static String bar(int x, int y, int length, String colour) {
        return "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'/>"
                .formatted(x, y, length, BAR_PX - 2, colour);
    }

    private static String text(int x, int y, String anchor, String text) {
        return "<text x='%d' y='%d' text-anchor='%s'>%s</text>".formatted(x, y, anchor, text);
    }

    /** The picture so far. */
    String svg() {
        return """
                <svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' \
                font-family='sans-serif' font-size='11' fill='#333'>
                <rect width='100%%' height='100%%' fill='white'/>
                %s
                </svg>
                """
                .formatted(WIDTH_PX, bottom, String.join("\n", parts));
    }
}
