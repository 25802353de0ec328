package org.keelfs.client.quorum;

import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.keelfs.metrics.Latencies;
import org.keelfs.metrics.LatencyHistogram;

/** Counts rounds and their time. Thread-safe. */
public final class RoundStatistics {
    /** Kind of a round. */
    public enum Kind {
        SEAL,
        WRITE,
        READ
    }

    private final Map<Kind, LatencyHistogram> times =
            Map.of(
                    Kind.SEAL, new LatencyHistogram(),
                    Kind.WRITE, new LatencyHistogram(),
                    Kind.READ, new LatencyHistogram());

    /** Measures a round from now until its end. */
    <T> CompletableFuture<T> timed(Kind kind, CompletableFuture<T> round) {
        long startNs = System.nanoTime();
        return round.whenComplete((_, _) -> of(kind).add(System.nanoTime() - startNs));
    }

    private LatencyHistogram of(Kind kind) {
        return Objects.requireNonNull(times.get(kind));
    }

    /** Times of ended rounds, successful or not. */
    public Latencies times(Kind kind) {
        return of(kind).read();
    }
}
