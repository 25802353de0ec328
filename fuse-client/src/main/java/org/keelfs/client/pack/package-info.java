/**
 * Makes and reads packs: compression, encryption, stripes, and degraded reads. Calls wait, so they
 * belong on virtual threads.
 */
@NullMarked
package org.keelfs.client.pack;

import org.jspecify.annotations.NullMarked;
