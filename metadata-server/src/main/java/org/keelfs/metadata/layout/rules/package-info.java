/**
 * State machines that decide which session uses a chunk in which epoch, and who seals it.
 *
 * <p>A session's {@link ChunkRequest} goes to the {@link LayoutTable}, which replies from the
 * tables or first has its driver record a {@link ChunkChange}. {@link Epochs} allocates the epoch
 * numbers, and {@link Fences} selects the chunks that must be fenced against evicted sessions.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.metadata.layout.rules;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
