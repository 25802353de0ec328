/**
 * Starts and stops real Keelfs processes and mounts for tests. {@code Cluster} controls the
 * processes, and {@code MetadataServers} observes the leader and its followers. {@code FarNetwork}
 * and {@code HostNamespaces} use network namespaces to simulate slow links and partitions, and
 * {@code GrayFailure} degrades a server without killing it.
 */
@NullMarked
package org.keelfs.it.cluster;

import org.jspecify.annotations.NullMarked;
