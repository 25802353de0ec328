/** Sets and lists quotas, and tells mounts how much they may still use. */
@NullMarked
package org.keelfs.metadata.quota;

import org.jspecify.annotations.NullMarked;
