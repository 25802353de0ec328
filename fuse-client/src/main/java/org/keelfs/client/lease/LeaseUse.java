package org.keelfs.client.lease;

/** The use of a lease. The mount does not return the lease before {@link #close}. */
public interface LeaseUse extends AutoCloseable {
    /** Whether the lease has the mode DIRECT, under which the mount's caches must not be used. */
    default boolean isDirect() {
        return false;
    }

    @Override
    void close();
}
