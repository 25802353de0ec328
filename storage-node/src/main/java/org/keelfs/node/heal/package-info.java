/** Finds damaged sectors, and brings chunks and sectors from other replicas. */
@NullMarked
package org.keelfs.node.heal;

import org.jspecify.annotations.NullMarked;
