/**
 * The mount's communication with the metadata server. {@link MetadataSession} retries calls, sends
 * commands exactly once and renews the session, whose state is kept in an {@link OpenSession}. It
 * reports recalls and other events to a {@link SessionListener}, which reclaims leases and locks
 * through a {@link RestartedServer} after a restart or a suspension. {@link NamespaceClient}
 * provides the read-only namespace calls on top of the session.
 */
@NullMarked
package org.keelfs.client.meta;

import org.jspecify.annotations.NullMarked;
