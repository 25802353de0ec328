/** Commands for the snapshots of a volume. */
@NullMarked
package org.keelfs.cli.snapshot;

import org.jspecify.annotations.NullMarked;
