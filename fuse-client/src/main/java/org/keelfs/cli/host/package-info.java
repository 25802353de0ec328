/** Files, processes and mounts of the host on which a command runs. */
@NullMarked
package org.keelfs.cli.host;

import org.jspecify.annotations.NullMarked;
