/**
 * State machines around the replicated log: the leader turns changed rows into entries, and every
 * server turns committed entries into rows. Consensus is not here, but in Apache Ratis (DESIGN,
 * "Replicated log").
 */
@NullMarked
package org.keelfs.metadata.log.replicated;

import org.jspecify.annotations.NullMarked;
