/**
 * Emulates a large cluster on one host, for scripts/scale. The metadata servers are real, while the
 * storage nodes and client sessions are lightweight stand-ins.
 */
@NullMarked
package org.keelfs.it.scale;

import org.jspecify.annotations.NullMarked;
