/** Begins and commits packs, and gives out the capabilities of their fragments. */
@NullMarked
package org.keelfs.metadata.pack;

import org.jspecify.annotations.NullMarked;
