/**
 * Begins and commits erasure-coded chunks (packs), and issues the capabilities for their fragments.
 */
@NullMarked
package org.keelfs.metadata.pack;

import org.jspecify.annotations.NullMarked;
