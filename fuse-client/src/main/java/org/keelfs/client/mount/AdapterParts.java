package org.keelfs.client.mount;

import java.util.List;
import java.util.function.BooleanSupplier;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.restart.MountRecord;

/**
 * The objects that the kernel adapter supplies to the {@link ClientStack} below it.
 *
 * @param activity counts the operations of applications
 * @param kernel the kernel's caches
 * @param jobs the jobs of the processes that use the adapter
 * @param record keeps what a successor of this process needs to know
 * @param isSuccessor whether the client is going to take over an existing mount. It then starts
 *     with a trial session, which shows that its settings and keys work. {@link SessionTakeover}
 *     later replaces that session.
 * @param hearsSync whether the client is told when everything has to be stored, as by sync(2)
 * @param cachesOnDisk whether the setting cache-dir applies
 */
public record AdapterParts(
        Activity activity,
        KernelCache kernel,
        Jobs jobs,
        MountRecord record,
        boolean isSuccessor,
        BooleanSupplier hearsSync,
        boolean cachesOnDisk) {

    /** For a client that serves no kernel. */
    static AdapterParts none() {
        return new AdapterParts(
                new Activity(List::of),
                KernelCache.NONE,
                Jobs.none(),
                MountRecord.NONE,
                false,
                () -> true,
                false);
    }
}
