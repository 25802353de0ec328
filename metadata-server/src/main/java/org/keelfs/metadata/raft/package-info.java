/** The log of a group of metadata servers, on Apache Ratis (DESIGN, "Replicated log"). */
@NullMarked
package org.keelfs.metadata.raft;

import org.jspecify.annotations.NullMarked;
