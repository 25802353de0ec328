/** Duties of a long-running process: start, signals, log, heap and diagnosis. */
@NullMarked
package org.keelfs.process;

import org.jspecify.annotations.NullMarked;
