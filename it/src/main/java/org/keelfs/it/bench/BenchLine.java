package org.keelfs.it.bench;

import java.io.IOException;
import java.time.Duration;

/**
 * One line of the table of {@link DirectoryBench}.
 *
 * @param name for {@code scripts/bench --only}
 * @param pause between the preparation and the measurement. All targets share one pause.
 */
record BenchLine(String name, String title, String unit, Duration pause, Preparation preparation) {
    /** Runs once and returns a rate, or NaN if the file system returned a wrong result. */
    interface Measurement {
        double run() throws IOException;
    }

    /** The work before the pause. */
    interface Preparation {
        Measurement prepare(BenchTarget target) throws IOException;
    }
}
