/** Hosts that join the cluster: their invitations and certificates. */
@NullMarked
package org.keelfs.metadata.join;

import org.jspecify.annotations.NullMarked;
