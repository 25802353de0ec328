package org.keelfs.metadata.lease.table;

import org.keelfs.lease.LeaseMode;

/**
 * The return of a lease by its session.
 *
 * @param generation of the grant
 * @param keep READ to keep a READ lease, else NONE
 * @param inDoubt whether the outcome of some write is unknown
 */
public record LeaseReturn(long generation, LeaseMode keep, boolean inDoubt) {}
