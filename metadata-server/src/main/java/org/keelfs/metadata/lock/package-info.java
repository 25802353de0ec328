/** Connects the table of file locks, a state machine without I/O, to the calls of mounts. */
@NullMarked
package org.keelfs.metadata.lock;

import org.jspecify.annotations.NullMarked;
