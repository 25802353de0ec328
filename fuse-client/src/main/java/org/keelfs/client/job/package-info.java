/**
 * Tracks the jobs that use a mount, where a job is the set of processes in one POSIX session. A job
 * that has lost a change or a lock is stopped, meaning that its further changes fail, so that it
 * does not continue on false assumptions (docs/design/suspension.md). {@link Jobs} decides which
 * jobs are stopped, and {@link JobTable} maps processes to jobs using a {@link ProcessTable}.
 */
@NullMarked
package org.keelfs.client.job;

import org.jspecify.annotations.NullMarked;
