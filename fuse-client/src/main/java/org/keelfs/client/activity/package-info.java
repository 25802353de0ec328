/**
 * Observes what applications do on a mount, and explains why an application is blocked. {@link
 * Activity} counts operations and their latencies, and {@link WaitReasons} works out what a blocked
 * operation is waiting for. {@link MountInspector} publishes both to local commands, to the log and
 * to the metadata server. {@link AuditedFileSystem} records opens and denied operations in the
 * {@link AccessLog}, for the server's audit log.
 */
@NullMarked
package org.keelfs.client.activity;

import org.jspecify.annotations.NullMarked;
