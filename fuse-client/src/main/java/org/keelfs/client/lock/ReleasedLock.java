package org.keelfs.client.lock;

import org.keelfs.client.api.Job;

/**
 * A lock that a job has released, while the changes that it made under the lock may still be
 * unsaved. The next holder of the lock on another host must see these changes, or they must never
 * take effect (rule 4 of docs/design/suspension.md).
 *
 * @param sinceNs the {@link System#nanoTime} at which the job got the lock
 * @param untilNs the time at which it released the lock
 * @param exclusive whether the lock was exclusive at any time
 * @param exposed whether another host may have got the lock since. Only leases then keep that host
 *     from missing the changes
 */
public record ReleasedLock(
        Job job, long sinceNs, long untilNs, boolean exclusive, boolean exposed) {
    /** Whether changes of this job between these two times may have been made under the lock. */
    public boolean covers(Job writer, long firstNs, long lastNs) {
        return writer.isWithin(job) && lastNs - sinceNs >= 0 && untilNs - firstNs >= 0;
    }

    ReleasedLock asExposed() {
        return new ReleasedLock(job, sinceNs, untilNs, exclusive, true);
    }

    /** One entry for this release and a later one of the same job. */
    ReleasedLock followedBy(ReleasedLock later) {
        long firstNs = sinceNs - later.sinceNs < 0 ? sinceNs : later.sinceNs;
        return new ReleasedLock(job, firstNs, later.untilNs, exclusive || later.exclusive, exposed);
    }
}
