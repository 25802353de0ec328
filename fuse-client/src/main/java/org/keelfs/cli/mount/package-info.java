/** Commands that mount a volume, and watch or export a mount. */
@NullMarked
package org.keelfs.cli.mount;

import org.jspecify.annotations.NullMarked;
