/** A tool of scripts/scale that needs the inside of the index of a node. */
@NullMarked
package org.keelfs.node.index;

import org.jspecify.annotations.NullMarked;
