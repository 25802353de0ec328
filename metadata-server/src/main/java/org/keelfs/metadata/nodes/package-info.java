/** Registration and state of the storage nodes, and counts of their replicas. */
@NullMarked
package org.keelfs.metadata.nodes;

import org.jspecify.annotations.NullMarked;
