package org.keelfs.process;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.keelfs.base.Plural;
import org.keelfs.base.Release;

/** Collects the state of this process into an archive for a bug report. Stateless. */
public final class Diagnosis {
    /** The stacks of ten thousand threads exceed this limit. */
    private static final int THREADS_BYTES_MAX = 8 << 20;

    private Diagnosis() {}

    /**
     * Packs log, threads, configuration and more into a ZIP file. Takes up to a second.
     *
     * @param config record of settings. It names the files with passwords and keys, and not what is
     *     in them.
     * @param more other texts by name of their file, such as metrics. A text "log.txt" replaces the
     *     log.
     */
    public static byte[] zip(Record config, Map<String, String> more) throws IOException {
        var texts = new TreeMap<String, byte[]>();
        more.forEach((name, text) -> texts.put(name, text.getBytes(StandardCharsets.UTF_8)));
        texts.put("config.txt", settings(config).getBytes(StandardCharsets.UTF_8));
        texts.put("process.txt", process().getBytes(StandardCharsets.UTF_8));
        texts.put("threads.txt", threads());
        texts.putIfAbsent("log.txt", RecentLog.read().getBytes(StandardCharsets.UTF_8));
        var bytes = new ByteArrayOutputStream();
        try (var zip = new ZipOutputStream(bytes)) {
            for (Map.Entry<String, byte[]> text : texts.entrySet()) {
                zip.putNextEntry(new ZipEntry(text.getKey()));
                zip.write(text.getValue());
                zip.closeEntry();
            }
        }
        return bytes.toByteArray();
    }

    /**
     * Formats the settings, hiding the alert webhook because its URL may contain a secret. The URL
     * can contain commas, but no spaces.
     */
    private static String settings(Record config) {
        return config.toString()
                .replaceAll("(alertWebhook=)\\S+(?=, |]$)", "$1(hidden)")
                .replace(", ", "\n");
    }

    private static String process() {
        var runtime = ManagementFactory.getRuntimeMXBean();
        return """
        keelfs %s
        java %s, %s
        running for %d s, %s
        heap %d of %d MiB
        """
                .formatted(
                        Release.VERSION,
                        runtime.getVmVersion(),
                        runtime.getInputArguments(),
                        runtime.getUptime() / 1_000,
                        Plural.of(Runtime.getRuntime().availableProcessors(), "processor"),
                        Runtime.getRuntime().totalMemory() >> 20,
                        Runtime.getRuntime().maxMemory() >> 20);
    }

    /** The stacks of all threads, the virtual ones too. */
    private static byte[] threads() throws IOException {
        Path directory = Files.createTempDirectory("keelfs-threads-");
        Path file = directory.resolve("threads");
        try {
            ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                    .dumpThreads(
                            file.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.TEXT_PLAIN);
            byte[] all = Files.readAllBytes(file);
            return Arrays.copyOf(all, Math.min(all.length, THREADS_BYTES_MAX));
        } finally {
            Files.deleteIfExists(file);
            Files.delete(directory);
        }
    }
}
