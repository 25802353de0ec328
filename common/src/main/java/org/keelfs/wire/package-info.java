/** Framing and codecs. This is the only place that converts between bytes and messages. */
@NullMarked
package org.keelfs.wire;

import org.jspecify.annotations.NullMarked;
