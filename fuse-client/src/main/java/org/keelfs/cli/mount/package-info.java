/** Commands that mount a volume, or use it without a mount. */
@NullMarked
package org.keelfs.cli.mount;

import org.jspecify.annotations.NullMarked;
