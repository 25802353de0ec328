/** Brings chunks back to full replication. */
@CheckReturnValue
@NullMarked
package org.keelfs.metadata.heal;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
