package org.keelfs.rpc;

import org.keelfs.base.TransferProgress;

/** Records when a transfer last made progress. Thread-safe. */
final class ProgressMark implements TransferProgress {
    /** Time of the last progress, or 0 if there has been none. */
    private volatile long lastNs;

    void note() {
        lastNs = System.nanoTime() | 1;
    }

    @Override
    public long idleNs() {
        long last = lastNs;
        return last == 0 ? Long.MAX_VALUE : Math.max(0, System.nanoTime() - last);
    }
}
