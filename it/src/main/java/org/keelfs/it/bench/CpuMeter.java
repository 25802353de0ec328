package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Measures how many cores the daemons of a file system keep busy during the timed part of a job.
 * The JVMs' compilers are left out. Confined to the thread of the job.
 */
final class CpuMeter {
    private static final ScopedValue<CpuMeter> CURRENT = ScopedValue.newInstance();

    private final List<Long> processes;
    private double usedNs = Double.NaN;
    private long elapsedNs;

    CpuMeter(List<Long> processes) {
        this.processes = processes;
    }

    /** Runs a job, whose timed part calls {@link #timed}. */
    double run(BenchLine.Measurement job) throws IOException {
        return ScopedValue.where(CURRENT, this).call(job::run);
    }

    /** NaN if there are no processes, or if the job has timed nothing on its own thread. */
    double cores() {
        return usedNs / elapsedNs;
    }

    static double timed(BenchLine.Measurement part) throws IOException {
        if (!CURRENT.isBound() || CURRENT.get().processes.isEmpty()) {
            return part.run();
        }
        CpuMeter meter = CURRENT.get();
        long beforeNs = meter.cpuNs();
        long beganNs = System.nanoTime();
        double rate = part.run();
        meter.elapsedNs = System.nanoTime() - beganNs;
        meter.usedNs = (double) (meter.cpuNs() - beforeNs);
        return rate;
    }

    /** Leaves out the time that the program of the timed part took to start and to end. */
    static void onlyBusyFor(Duration time) {
        if (CURRENT.isBound()) {
            CURRENT.get().elapsedNs = time.toNanos();
        }
    }

    private long cpuNs() throws IOException {
        long ns = 0;
        for (long process : processes) {
            ns +=
                    ProcessHandle.of(process)
                            .flatMap(handle -> handle.info().totalCpuDuration())
                            .orElse(Duration.ZERO)
                            .toNanos();
            ns -= compilerNs(Path.of("/proc/" + process + "/task"));
        }
        return ns;
    }

    private static long compilerNs(Path tasks) throws IOException {
        long ns = 0;
        if (Files.exists(tasks)) {
            try (var threads = Files.newDirectoryStream(tasks)) {
                for (Path thread : threads) {
                    ns += nsIfCompiler(thread);
                }
            }
        }
        return ns;
    }

    private static long nsIfCompiler(Path thread) {
        try {
            return Files.readString(thread.resolve("comm")).matches("(?s)C[12] Compiler.*")
                    ? Long.parseLong(Files.readString(thread.resolve("schedstat")).split(" ", 2)[0])
                    : 0;
        } catch (IOException _) {
            return 0; // The thread has ended.
        }
    }
}
