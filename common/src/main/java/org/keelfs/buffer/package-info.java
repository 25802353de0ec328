/** Reference-counted off-heap buffers, allocated within a memory budget. */
@NullMarked
package org.keelfs.buffer;

import org.jspecify.annotations.NullMarked;
