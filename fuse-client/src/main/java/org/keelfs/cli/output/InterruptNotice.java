package org.keelfs.cli.output;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Printable;

/**
 * Tells the user what state an operation leaves behind if Ctrl-C or SIGTERM arrives before {@link
 * #close}.
 */
public final class InterruptNotice implements AutoCloseable {
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();

    /**
     * @param message one line for standard error
     * @param grace how long the process may keep running after the signal while it waits for {@link
     *     #close}
     */
    public InterruptNotice(String message, Duration grace) {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> onExit(message, grace)));
    }

    /**
     * Returns whether the process is shutting down because of a signal. A shutdown hook then closes
     * the session.
     */
    public static boolean isEnding() {
        try {
            return Runtime.getRuntime().removeShutdownHook(Thread.currentThread());
        } catch (IllegalStateException _) {
            return true;
        }
    }

    private void onExit(String message, Duration grace) {
        if (!closed.isDone()) {
            new TerminalLine().show("");
            System.err.println(Printable.of("interrupted: " + message));
            closed.completeOnTimeout(false, grace.toMillis(), TimeUnit.MILLISECONDS).join();
        }
    }

    @Override
    public void close() {
        closed.complete(true);
    }
}
