/** Drives the layout table: epochs, sealers and replicas of chunks. */
@NullMarked
package org.keelfs.metadata.layout;

import org.jspecify.annotations.NullMarked;
