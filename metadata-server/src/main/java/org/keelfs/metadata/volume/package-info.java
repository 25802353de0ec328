/** Changes the password of a volume, and removes volumes. */
@NullMarked
package org.keelfs.metadata.volume;

import org.jspecify.annotations.NullMarked;
