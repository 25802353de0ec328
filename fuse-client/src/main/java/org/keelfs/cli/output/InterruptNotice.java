package org.keelfs.cli.output;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Printable;

/** Tells the user what Ctrl-C or SIGTERM leaves behind, if it comes before {@link #close}. */
public final class InterruptNotice implements AutoCloseable {
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();

    /**
     * @param message one line for standard error
     * @param grace the process goes on until {@link #close}, for this time at most
     */
    public InterruptNotice(String message, Duration grace) {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> onExit(message, grace)));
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
