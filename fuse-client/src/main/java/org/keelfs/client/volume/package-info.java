/** Accesses the files of a volume by path, without a mount. */
@NullMarked
package org.keelfs.client.volume;

import org.jspecify.annotations.NullMarked;
