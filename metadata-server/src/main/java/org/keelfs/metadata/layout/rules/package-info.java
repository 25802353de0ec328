/** State machines that decide which session uses a chunk in which epoch, and who seals it. */
@CheckReturnValue
@NullMarked
package org.keelfs.metadata.layout.rules;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
