package org.keelfs.client.inode;

import org.jspecify.annotations.Nullable;

/**
 * Remembers when this mount gave up a file's lease, in order to tell whether another host may have
 * changed the file since a given {@link System#nanoTime}. A version is null if it is unknown.
 * Thread-safe.
 */
public final class Absences {
    private @Nullable Long returnedNs;
    private @Nullable Long returnedVersion;

    /** The latest earlier return after which the version has changed. */
    private @Nullable Long changedNs;

    public synchronized void onReturn(@Nullable Long version) {
        if (differs(version)) {
            changedNs = returnedNs;
        }
        returnedNs = System.nanoTime();
        returnedVersion = version;
    }

    public synchronized boolean hasReturnedSince(long sinceNs) {
        return isAfter(returnedNs, sinceNs);
    }

    public synchronized boolean hasChangedSince(long sinceNs, @Nullable Long versionNow) {
        return isAfter(changedNs, sinceNs) || (hasReturnedSince(sinceNs) && differs(versionNow));
    }

    private boolean differs(@Nullable Long version) {
        return version == null || !version.equals(returnedVersion);
    }

    private static boolean isAfter(@Nullable Long timeNs, long sinceNs) {
        return timeNs != null && timeNs - sinceNs > 0;
    }
}
