/** Administrative changes to a volume: its password, its number of replicas, and its removal. */
@NullMarked
package org.keelfs.metadata.volume;

import org.jspecify.annotations.NullMarked;
