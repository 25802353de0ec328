/** The files of a volume by their paths, without a mount. */
@NullMarked
package org.keelfs.client.volume;

import org.jspecify.annotations.NullMarked;
