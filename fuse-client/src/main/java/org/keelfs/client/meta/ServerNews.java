package org.keelfs.client.meta;

import org.keelfs.base.FsException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.QuotaProto.QuotaNoticeReply;

/** The metadata server's last report on its disk and on quotas. Thread-safe. */
public final class ServerNews {
    private volatile boolean diskFull;
    private volatile boolean hasQuotas;
    private volatile Runnable onQuotaChange = () -> {};
    private volatile long quotaNotices;

    /**
     * An answer without quotas may be older than a notice. So only {@link #onNoQuotas} ends them.
     */
    void learn(boolean nowDiskFull, boolean nowHasQuotas) {
        diskFull = nowDiskFull;
        if (nowHasQuotas) {
            hasQuotas = true;
        }
    }

    /** Whether the server's disk has only its reserve left, as of the last renewal. */
    public boolean isDiskFull() {
        return diskFull;
    }

    /** Whether the volume may have a quota. */
    public boolean hasQuotas() {
        return hasQuotas;
    }

    /** Number of quota notices so far. */
    public long quotaNotices() {
        return quotaNotices;
    }

    /**
     * The server has answered that the volume has no quota.
     *
     * @param noticesBefore {@link #quotaNotices} before the question
     */
    public synchronized void onNoQuotas(long noticesBefore) {
        if (quotaNotices == noticesBefore) {
            hasQuotas = false;
        }
    }

    /**
     * @param action runs after each change of a quota, and may wait
     */
    public void onQuotaChange(Runnable action) {
        onQuotaChange = action;
    }

    /** Answers a QUOTA_NOTICE. Waits. */
    void onQuotaNotice(RpcRequest notice) {
        synchronized (this) {
            quotaNotices++;
            hasQuotas = true;
        }
        try {
            onQuotaChange.run();
            notice.reply(QuotaNoticeReply.getDefaultInstance());
        } catch (FsException e) {
            notice.fail(RpcStatus.FAILED, "the mount cannot send its changes: " + e.errno());
        }
    }

    /** The mount may have missed a QUOTA_NOTICE. Waits. */
    void onResumed() {
        try {
            if (hasQuotas) {
                onQuotaChange.run();
            }
        } catch (FsException _) {
            // The old answers are forgotten all the same.
        }
    }
}
