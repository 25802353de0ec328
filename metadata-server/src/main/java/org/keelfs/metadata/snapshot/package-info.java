/** Makes, lists and deletes the snapshots of volumes (DESIGN, "Snapshots"). */
@NullMarked
package org.keelfs.metadata.snapshot;

import org.jspecify.annotations.NullMarked;
