package org.keelfs.client.meta;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.QuotaProto.QuotaNoticeReply;

/**
 * What the metadata server last reported about its disk space, the volume's quotas, and the
 * snapshot to show. Thread-safe.
 */
public final class ServerNews {
    private volatile boolean diskFull;
    private volatile boolean hasQuotas;
    private volatile Runnable onQuotaChange = () -> {};
    private volatile long quotaNotices;
    private volatile int shownSnapshot;
    private volatile Runnable onLiveTreeHidden = () -> {};

    /** When the request was sent whose reply has set {@link #shownSnapshot}. */
    private long shownAskedNs = Long.MIN_VALUE;

    /**
     * Applies the flags of a reply. A reply that reports no quotas may be older than a quota
     * notice, so only {@link #onNoQuotas} clears that flag.
     */
    void learn(boolean nowDiskFull, boolean nowHasQuotas) {
        diskFull = nowDiskFull;
        if (nowHasQuotas) {
            hasQuotas = true;
        }
    }

    /** Applies the field shown_root of a reply, unless that of a later request has overtaken it. */
    void learnShownRoot(long askedNs, long root) {
        var inode = new InodeId(root);
        // The names in that directory are not encrypted.
        FsException.require(
                !inode.isSnapshotDirectory(), Errno.EIO, "the server names .snapshots as the root");
        boolean hides;
        synchronized (this) {
            if (askedNs < shownAskedNs) {
                return;
            }
            shownAskedNs = askedNs;
            hides = shownSnapshot == 0 && inode.isInSnapshot();
            shownSnapshot = inode.slot();
        }
        if (hides) {
            onLiveTreeHidden.run();
        }
    }

    /** The slot of the snapshot that replaces the live tree of a mirror's copy, or 0. */
    public int shownSnapshot() {
        return shownSnapshot;
    }

    /** Sets the action that runs when {@link #shownSnapshot} is no longer 0. It must not wait. */
    public void onLiveTreeHidden(Runnable action) {
        onLiveTreeHidden = action;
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
     * Records the server's reply that the volume has no quota.
     *
     * @param noticesBefore the value of {@link #quotaNotices} before the request
     */
    public synchronized void onNoQuotas(long noticesBefore) {
        if (quotaNotices == noticesBefore) {
            hasQuotas = false;
        }
    }

    /**
     * Sets the listener for quota changes.
     *
     * @param action runs after each change of a quota, and may wait
     */
    public void onQuotaChange(Runnable action) {
        onQuotaChange = action;
    }

    /** Handles a QUOTA_NOTICE and replies to it. Waits. */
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

    /**
     * Runs the quota listener after the session has resumed, because the mount may have missed a
     * QUOTA_NOTICE. Waits.
     */
    void onResumed() {
        try {
            if (hasQuotas) {
                onQuotaChange.run();
            }
        } catch (FsException _) {
            // The stale quota replies are discarded even so.
        }
    }
}
