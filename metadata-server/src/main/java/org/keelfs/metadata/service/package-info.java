/** Handles the incoming calls of mounts, nodes and administrators. */
@NullMarked
package org.keelfs.metadata.service;

import org.jspecify.annotations.NullMarked;
