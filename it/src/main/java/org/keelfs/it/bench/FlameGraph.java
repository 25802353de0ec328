package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordedFrame;
import jdk.jfr.consumer.RecordedStackTrace;
import jdk.jfr.consumer.RecordingFile;

/**
 * A flame graph as a static picture (SVG). The usual converters write HTML with scripts, which
 * Markdown cannot show.
 */
final class FlameGraph {
    static final int BYTES_MAX = 150_000;

    /**
     * Unlike the default sampler of JFR, this one counts native code and leaves out waiting threads
     * (JEP 509).
     */
    private static final String EVENT = "jdk.CPUTimeSample";

    private static final int WIDTH_PX = 1200;
    private static final int LINE_PX = 14;
    private static final int LETTER_PX = 6;

    private static final class Box {
        final Map<String, Box> callees = new TreeMap<>();
        int samples;
    }

    private final Box all = new Box();

    /** Flags for a JVM that writes its samples to this file when it ends. */
    static String jvmFlags(Path recording) {
        return "-XX:FlightRecorderOptions:stackdepth=256 -XX:StartFlightRecording:settings=none,filename=%s,+E#enabled=true,+E#stackTrace=true,+E#throttle=2ms"
                .replace("+E#", "+" + EVENT + "#")
                .formatted(recording);
    }

    static FlameGraph read(Path recording) throws IOException {
        var graph = new FlameGraph();
        try (var file = new RecordingFile(recording)) {
            while (file.hasMoreEvents()) {
                RecordedEvent event = file.readEvent();
                RecordedStackTrace stack = event.getStackTrace();
                if (event.getEventType().getName().equals(EVENT) && stack != null) {
                    graph.add(
                            stack.getFrames().reversed().stream()
                                    .filter(frame -> !frame.getMethod().isHidden())
                                    .map(FlameGraph::name)
                                    .toList());
                }
            }
        }
        if (graph.all.samples == 0) {
            throw new IOException(recording + " has no events " + EVENT);
        }
        return graph;
    }

    private static String name(RecordedFrame frame) {
        return frame.getMethod().getType().getName() + "." + frame.getMethod().getName();
    }

    /** Adds one sample. Methods have their full names, and the outermost comes first. */
    void add(List<String> stack) {
        Box box = all;
        box.samples++;
        for (String method : stack) {
            box = box.callees.computeIfAbsent(method, _ -> new Box());
            box.samples++;
        }
    }

    /** The picture. The narrowest boxes are left out until it has at most {@link #BYTES_MAX}. */
    String svg() {
        for (double narrowestPx = 2; ; narrowestPx *= 1.3) {
            var boxes = new StringBuilder();
            int lines =
                    draw(boxes, "all, %d samples".formatted(all.samples), all, 0, 1, narrowestPx);
            String svg =
                    """
          <svg xmlns='http://www.w3.org/2000/svg' width='%1$d' height='%2$d' viewBox='0 -%2$d %1$d %2$d' \
          font-family='monospace' font-size='10'>
          <rect y='-%2$d' width='100%%' height='100%%' fill='white'/>
          %3$s</svg>
          """
                            .formatted(WIDTH_PX, lines * LINE_PX, boxes);
            if (svg.length() <= BYTES_MAX) {
                return svg;
            }
        }
    }

    /** Draws a box and its callees, and returns the highest line. Lines count upwards from 1. */
    private int draw(
            StringBuilder to,
            String method,
            Box box,
            int samplesBefore,
            int line,
            double narrowestPx) {
        double samplePx = (double) WIDTH_PX / all.samples;
        if (box.samples * samplePx < narrowestPx) {
            return 0;
        }
        long x = Math.round(samplesBefore * samplePx);
        long width = Math.round((samplesBefore + box.samples) * samplePx) - x;
        int y = -line * LINE_PX;
        String name = method.replaceFirst("^([a-z0-9_]+\\.)+", "");
        to.append(
                String.format(
                        Locale.ROOT,
                        "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'><title>%s %.1f%%</title></rect>",
                        x,
                        y,
                        width - 1,
                        LINE_PX - 1,
                        colour(method),
                        escape(name),
                        100.0 * box.samples / all.samples));
        int letters = (int) Math.min(name.length(), (width - 3) / LETTER_PX);
        if (letters >= 4) {
            to.append(
                    "<text x='%d' y='%d'>%s</text>"
                            .formatted(x + 1, y + LINE_PX - 4, escape(name.substring(0, letters))));
        }
        to.append('\n');
        int highest = line;
        int before = samplesBefore;
        for (Map.Entry<String, Box> callee : box.callees.entrySet()) {
            highest =
                    Math.max(
                            highest,
                            draw(
                                    to,
                                    callee.getKey(),
                                    callee.getValue(),
                                    before,
                                    line + 1,
                                    narrowestPx));
            before += callee.getValue().samples;
        }
        return highest;
    }

    private static String colour(String method) {
        if (method.startsWith("org.keelfs.")) {
            return "#fb6";
        }
        return method.matches("(javax?|jdk|sun|com\\.sun)\\..*") ? "#ccc" : "#9cf";
    }

    private static String escape(String text) {
        return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;");
    }
}
