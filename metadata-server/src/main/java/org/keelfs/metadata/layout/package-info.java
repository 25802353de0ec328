/**
 * Serves layouts, which tell a mount where a chunk's replicas are, which epoch to use, and which
 * capabilities to present to the nodes.
 *
 * <p>{@link Layouts} drives the layout table, which decides on epochs, sealers and replicas, and
 * {@link CapabilityIssuer} signs the capabilities. For unprivileged sessions, {@link ServerSeals}
 * performs the seals that they may not perform themselves, and {@link FormerWriters} ends the
 * epochs that they should no longer be able to write.
 */
@NullMarked
package org.keelfs.metadata.layout;

import org.jspecify.annotations.NullMarked;
