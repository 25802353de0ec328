package org.keelfs.it.scene;

import org.keelfs.it.system.host.VirtualTime;

/** Repeats a step in a thread of its own until it is closed. A step that throws ends the run. */
final class BackgroundLoop implements AutoCloseable {
    private final Thread thread;
    private boolean closed;

    /**
     * @param pauseNs between the end of a step and the start of the next one
     */
    BackgroundLoop(long pauseNs, Runnable step) {
        thread =
                Thread.startVirtualThread(
                        () -> {
                            while (!closed) {
                                step.run();
                                VirtualTime.sleep(pauseNs);
                            }
                        });
    }

    /** Waits for the end of the current step. */
    @Override
    public void close() {
        closed = true;
        VirtualTime.await(Long.MAX_VALUE, () -> !thread.isAlive());
    }
}
