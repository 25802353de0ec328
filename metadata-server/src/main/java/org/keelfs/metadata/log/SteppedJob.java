package org.keelfs.metadata.log;

import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Submits the steps of a long job one at a time, so that other calls are not held up. Confined to
 * the service's executor.
 */
public final class SteppedJob {
    private static final Logger LOG = LoggerFactory.getLogger(SteppedJob.class);

    private final MetadataLog log;
    private final Executor executor;
    private boolean isStepping;

    public SteppedJob(MetadataLog log, Executor executor) {
        this.log = log;
        this.executor = executor;
    }

    /** Whether the last step is still under way. The next one has to wait then. */
    public boolean isStepping() {
        return isStepping;
    }

    /**
     * Submits one step. The log reports a failure, and the job tries again at a later tick.
     *
     * @param onDone gets the result on the executor, unless the step fails
     */
    public <T> void step(Transaction<T> step, Consumer<T> onDone) {
        isStepping = true;
        var _ =
                log.submit(step)
                        .whenCompleteAsync(
                                (done, failure) -> {
                                    isStepping = false;
                                    if (failure == null) {
                                        onDone.accept(done.result());
                                    } else {
                                        LOG.debug("{} failed", step.kind(), failure);
                                    }
                                },
                                executor);
    }
}
