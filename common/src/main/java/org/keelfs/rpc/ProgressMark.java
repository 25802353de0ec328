package org.keelfs.rpc;

import org.keelfs.base.TransferProgress;

/** The time of the last progress. Thread-safe. */
final class ProgressMark implements TransferProgress {
    /** 0 before the first progress. */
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
