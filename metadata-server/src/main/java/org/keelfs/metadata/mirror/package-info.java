/**
 * The state of a volume's mirror at this site (docs/design/mirrors.md).
 *
 * <p>{@link MirrorTransaction} has each change of that state, and {@link MirrorService} puts it
 * into effect. {@link MirrorPolicies} carries the settings of the volume.
 */
@NullMarked
package org.keelfs.metadata.mirror;

import org.jspecify.annotations.NullMarked;
