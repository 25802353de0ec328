package org.keelfs.client.vfs;

import org.jspecify.annotations.Nullable;

/**
 * Decides for one file whether an append without the WRITE lease goes to the metadata server, or
 * gets the lease. A <em>turn</em> is the time under one WRITE lease. A wrong guess costs speed
 * only. Pure; guarded by itself.
 */
final class AppendTurns {
    /** A move of the lease costs about as much as this many appends at the server. */
    static final int APPENDS_MIN = 8;

    /** The mount then takes a turn again: the other writers may be gone, or this one got busy. */
    static final long AT_SERVER_NS = 1_000_000_000L;

    /** A writer that comes back sooner is busy, even if its turn had few appends. */
    static final long PAUSE_NS = 300_000;

    private @Nullable OwnedFile turn;
    private int appends;
    private long lastNs;
    private boolean turnBeforeWasShort;
    private long lastAnswerNs;
    private int hurriedInARow;

    /** A program has appended under this lease. */
    synchronized void onAppend(OwnedFile lease, long nowNs) {
        if (!lease.equals(turn)) {
            turnBeforeWasShort = isShort();
            turn = lease;
            appends = 0;
        }
        appends = Math.min(appends + 1, APPENDS_MIN);
        lastNs = nowNs;
    }

    /**
     * A writer that spends most of its time waiting for the server is faster with the lease. A long
     * wait alone does not tell that: of two mounts that append in turn, only one waits for the
     * server's disk.
     */
    synchronized void onAppendAtServer(long sentNs, long answerNs) {
        boolean hurried = sentNs - lastAnswerNs < Math.min(PAUSE_NS, (answerNs - sentNs) / 2);
        lastAnswerNs = answerNs;
        hurriedInARow = hurried ? hurriedInARow + 1 : 0;
        if (hurriedInARow == APPENDS_MIN) {
            hurriedInARow = 0;
            appends = APPENDS_MIN;
        }
    }

    /** fsync(2) needs the lease in any case. So this turn was worth its move. */
    synchronized void onSync() {
        appends = APPENDS_MIN;
    }

    /** Whether the last two turns were short, and the writer has paused for a moment since. */
    synchronized boolean prefersServer(long nowNs) {
        boolean offered = turn != null && turn.takesAppends;
        boolean paused = nowNs - lastNs >= PAUSE_NS && nowNs - lastNs < AT_SERVER_NS;
        return offered && paused && turnBeforeWasShort && isShort();
    }

    private boolean isShort() {
        return turn != null && appends < APPENDS_MIN;
    }
}
