package org.keelfs.client.restart;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.restart.Fact.OfRequest;
import org.keelfs.client.restart.MountRecord.Cell;

/**
 * What one request of the kernel has done so far. The {@link MountRecord} has it until the reply is
 * written, so that a successor, to which the kernel resends the request, does not do it again.
 * Guarded by the record.
 */
public final class Receipt {
    static final ScopedValue<Receipt> CURRENT = ScopedValue.newInstance();

    private static final Receipt NONE = new Receipt(MountRecord.NONE, 0, false);

    private final MountRecord record;
    private final long request;
    private final boolean isResent;
    private final List<OfRequest> facts = new ArrayList<>(2);
    private final List<Cell> cells = new ArrayList<>(2);
    private volatile boolean isClosed;

    /** Whether the kernel has resent the request to this process. */
    volatile boolean isClaimed;

    Receipt(MountRecord record, long request, boolean isResent) {
        this.record = record;
        this.request = request;
        this.isResent = isResent;
    }

    /** The receipt of the request that this thread serves, or one that keeps nothing. */
    public static Receipt current() {
        return CURRENT.orElse(NONE);
    }

    /** The kernel's number for the request, or 0. */
    public long request() {
        return request;
    }

    /** Records a step, given the number of the request. Does nothing after the reply. */
    public void add(LongFunction<OfRequest> step) {
        if (request != 0) {
            record.change(() -> keep(step.apply(request)));
        }
    }

    private void keep(OfRequest fact) {
        if (!isClosed) {
            Cell cell = record.cell();
            cell.set(fact);
            cells.add(cell);
            facts.add(fact);
        }
    }

    /**
     * The steps of this kind that an earlier process has taken for the request.
     *
     * @throws FsException EIO if nobody knows whether the request has taken effect
     */
    public <T extends OfRequest> List<T> earlier(Class<T> kind) {
        if (!isResent) {
            return List.of();
        }
        synchronized (record) {
            FsException.require(
                    facts.stream().noneMatch(Fact.InDoubt.class::isInstance),
                    Errno.EIO,
                    "the session has ended during the call");
            return facts.stream().filter(kind::isInstance).map(kind::cast).toList();
        }
    }

    boolean isClosed() {
        return isClosed;
    }

    void closeUnlessClaimed() {
        if (!isClaimed) {
            close();
        }
    }

    void close() {
        synchronized (record) {
            isClosed = true;
            if (!cells.isEmpty()) {
                record.change(() -> cells.forEach(Cell::clear));
            }
        }
    }
}
