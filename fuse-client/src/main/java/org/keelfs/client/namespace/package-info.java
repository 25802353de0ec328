/**
 * Write-back for metadata operations. While the mount holds the necessary WRITE leases, a command
 * runs locally and reaches the metadata server later.
 *
 * <p>{@link NamespaceWriter} decides whether a command can run locally. {@link LocalCommands} runs
 * it against a {@link NamespaceView} of the cache and queues it, and {@link CommandSender} sends
 * the queue in batches and checks that the server reaches the same outcome. Any other command is
 * sent to the server as a {@link DirectBatch}.
 */
@NullMarked
package org.keelfs.client.namespace;

import org.jspecify.annotations.NullMarked;
