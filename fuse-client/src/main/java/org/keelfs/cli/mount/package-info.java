/** Commands that mount a volume, monitor a mount, or export it over NFS. */
@NullMarked
package org.keelfs.cli.mount;

import org.jspecify.annotations.NullMarked;
