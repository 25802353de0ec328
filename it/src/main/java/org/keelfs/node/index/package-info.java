/** A tool for scripts/scale that needs access to the internals of a storage node's index. */
@NullMarked
package org.keelfs.node.index;

import org.jspecify.annotations.NullMarked;
