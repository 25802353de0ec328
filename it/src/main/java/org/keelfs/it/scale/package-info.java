/**
 * A large cluster on one host, for scripts/scale: real metadata servers, light nodes and sessions.
 */
@NullMarked
package org.keelfs.it.scale;

import org.jspecify.annotations.NullMarked;
