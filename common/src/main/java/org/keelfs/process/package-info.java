/** Support for long-running processes: startup, signals, logging, heap limits and diagnostics. */
@NullMarked
package org.keelfs.process;

import org.jspecify.annotations.NullMarked;
